// Recognises the formats in which other systems export certificates. Node.js reads only PEM, and silently trusts
// nothing from a file in any other format.
import { X509Certificate } from 'node:crypto';
import { advice, shellLine, type NextStep } from '../errors/steps.js';
import { shellWord } from '../errors/step-lines.js';

const PKCS7_SIGNED_DATA_OID = '2a864886f70d010702';

export interface ForeignFormat {
  why: string;
  /** Prints the certificates as PEM, so it overwrites no file. */
  next: NextStep[];
}

/** Undefined for PEM certificates, and for content that is not recognised, such as a half-written file. */
export function foreignCertificateFormat(bytes: Buffer, path: string): ForeignFormat | undefined {
  const found = (format: string, converter: string): ForeignFormat => ({
    why: `it is in ${format} format, not PEM`,
    next: [shellLine(`${converter} ${shellWord(path)}`), advice('save that output in a file, and use that file')],
  });
  const start = bytes.toString('hex', 0, 16);
  if (bytes.includes('CERTIFICATE-----')) return undefined;
  if (bytes.includes('-----BEGIN PKCS7')) return found('PKCS #7', 'openssl pkcs7 -print_certs -in');
  if (start.startsWith('feedfeed')) return found('Java KeyStore', 'keytool -list -rfc -keystore');
  if (!start.startsWith('308')) return undefined;
  if (start.includes(PKCS7_SIGNED_DATA_OID)) return found('PKCS #7', 'openssl pkcs7 -print_certs -inform der -in');
  if (/^30(80|82....)020103/.test(start)) return found('PKCS #12', 'openssl pkcs12 -nokeys -in');
  return isDerCertificate(bytes) ? found('DER', 'openssl x509 -inform der -in') : undefined;
}

function isDerCertificate(bytes: Buffer): boolean {
  try {
    return new X509Certificate(bytes).raw.length > 0;
  } catch {
    return false;
  }
}
