// Tells complete PEM content from what a file holds while it is being replaced.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { certificatesIn } from './certificates.js';

/** Node reads a bundle up to its first fault, and takes an empty one for "trust the public authorities". */
export function caFault(pem: string | Buffer): string | undefined {
  const text = pem.toString();
  const count = (marker: RegExp): number => text.match(marker)?.length ?? 0;
  if (count(/-----BEGIN/g) > count(/-----END [A-Z0-9 ]+-----/g)) return 'it is truncated';
  return certificatesIn(text).length === 0 ? 'it holds no certificate in PEM format' : undefined;
}

export function pairFault(pair: { cert: string | Buffer; key: string | Buffer }): string | undefined {
  if (pair.cert.length === 0 || pair.key.length === 0) return 'the certificate or the key is empty';
  try {
    createSecureContext(pair);
    // A context accepts a key of another algorithm than the certificate's.
    const matches = new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key));
    return matches ? undefined : 'the key does not belong to the certificate';
  } catch (error) {
    return (error as Error).message;
  }
}
