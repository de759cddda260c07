// The files of the HTTP server that are replaced while it runs: tokens, its certificate and key, the authority that
// signed the other sequencers' certificates, and the authority of callers' certificates. The last valid content of a
// file that cannot be used stays in effect, except for the tokens and callers' authorities that the file has lost.
import type { X509Certificate } from 'node:crypto';
import { advice } from '../../../core/errors/steps.js';
import {
  authorityIn,
  certificatesIn,
  neededCertificates,
  validityOf,
  type CertificateSource,
} from '../../../core/net/certificates.js';
import { SeqError } from '../../../core/errors/errors.js';
import type { ClientTls } from '../../../core/net/http-call.js';
import { caFault, pairFault } from '../../../core/net/pem.js';
import type { SecretFiles } from '../../../core/ports/secret-files.js';
import { readCaFile } from '../listener/listen.js';
import { directFiles } from './direct-files.js';
import { isFileGone, Revocations } from './revocations.js';
import { TokenFile } from './tokens.js';

/** '' for a file that is not in use. */
export interface HttpFilePaths {
  tokens: string;
  certificate: string;
  key: string;
  authority: string;
  clientAuthority: string;
}

interface Certificate {
  cert: Buffer;
  key: Buffer;
  /** '' trusts no caller. */
  clientCa?: string;
}

export class HttpFiles {
  readonly tokens: TokenFile | undefined;
  private pair: Certificate | undefined;
  private clientCa: string | undefined;
  private readonly revocations = new Revocations<X509Certificate>(({ fingerprint256 }) => fingerprint256);
  private trusted: string | undefined;

  /** The `tlsVersion` that was last read, whether it could be used or not. */
  readTlsVersion: string;
  /** What was wrong with those files then. */
  tlsProblems: readonly SeqError[] = [];

  /** Throws SeqError 78. */
  static async open(paths: HttpFilePaths, source: SecretFiles = directFiles): Promise<HttpFiles> {
    await source.open(Object.values(paths).filter((path) => path !== ''));
    return new HttpFiles(paths, source);
  }

  /** Throws SeqError 78. */
  constructor(
    private readonly paths: HttpFilePaths,
    readonly source: SecretFiles = directFiles,
  ) {
    this.readTlsVersion = this.tlsVersion;
    this.tokens = paths.tokens === '' ? undefined : new TokenFile(paths.tokens, source);
    this.pair = this.readPair();
    this.loadClientCa();
    this.trusted = this.paths.authority === '' ? undefined : readCaFile(paths.authority, source);
  }

  /** Changes whenever one of the certificate, key or authority files does. */
  get tlsVersion(): string {
    const { certificate, key, authority, clientAuthority } = this.paths;
    return [certificate, key, authority, clientAuthority].map((path) => path && this.source.version(path)).join();
  }

  /** The certificates that are in force. */
  certificates(): CertificateSource[] {
    const { paths, certificate: certified, trusted } = this;
    const own = neededCertificates(certified?.cert, trusted);
    return [
      { use: 'http', source: paths.certificate, chain: own.map(validityOf) },
      { use: 'http-ca', source: paths.authority, chain: authorityIn(trusted, own) },
      { use: 'http-client-ca', source: paths.clientAuthority, chain: authorityIn(certified?.clientCa, own) },
    ];
  }

  get certificate(): Certificate | undefined {
    return this.pair && this.clientCa !== undefined ? { ...this.pair, clientCa: this.clientCa } : this.pair;
  }

  /** For calls to other sequencers. One that asks for a certificate is shown the one of this server. */
  get outgoing(): ClientTls {
    return { cert: this.pair?.cert, key: this.pair?.key, ca: this.trusted };
  }

  /** The token for calls to other sequencers. */
  get token(): string | undefined {
    return this.tokens?.peerToken();
  }

  /** The current token and TLS settings for calls to other sequencers. */
  access(): { token: string | undefined; tls: ClientTls } {
    return { token: this.token, tls: this.outgoing };
  }

  /** Reads the files again. Returns what is wrong with those that could not be used. */
  reload(which: 'all' | 'tls' = 'all'): SeqError[] {
    const problems: SeqError[] = [];
    this.readTlsVersion = this.tlsVersion;
    const attempt = (read: () => void): void => {
      try {
        read();
      } catch (error) {
        if (!(error instanceof SeqError)) throw error;
        problems.push(error);
      }
    };
    attempt(() => (this.pair = this.readPair()));
    attempt(() => this.loadClientCa());
    attempt(() => (this.trusted = this.readAuthority()));
    this.tlsProblems = [...problems];
    if (which === 'all') attempt(() => this.tokens?.reload());
    return problems;
  }

  private readPair(): Certificate | undefined {
    const { certificate, key } = this.paths;
    return certificate === '' ? undefined : pemPair(certificate, key, this.source);
  }

  /** Throws SeqError 78 for an invalid file, which only revokes. */
  private loadClientCa(): void {
    const { certificate, clientAuthority } = this.paths;
    if (certificate === '' || clientAuthority === '') return;
    try {
      this.clientCa = readAuthorities(clientAuthority, this.clientCa, this.source);
      this.revocations.clear();
    } catch (error) {
      if (this.clientCa === undefined || !(error instanceof SeqError)) throw error;
      this.revokeClientCas();
      const { message, steps, why } = error;
      throw new SeqError({
        code: 'CERTIFICATE_UNREADABLE',
        message,
        why: `${why}; the CAs that it has lost are revoked`,
        changed: 'nothing',
        next: [...steps],
      });
    }
  }

  private revokeClientCas(): void {
    const loaded = certificatesIn(this.clientCa);
    try {
      const inFile = certificatesIn(this.source.read(this.paths.clientAuthority));
      this.revocations.compare(
        loaded,
        inFile.map(({ fingerprint256 }) => fingerprint256),
      );
    } catch (error) {
      if (isFileGone(error)) this.revocations.compare(loaded, []);
    }
    const kept = this.revocations.withoutRevoked(loaded);
    if (kept !== loaded) this.clientCa = kept.map((one) => one.toString()).join('');
  }

  private readAuthority(): string | undefined {
    const { authority } = this.paths;
    return authority === '' ? undefined : readAuthorities(authority, this.trusted, this.source);
  }
}

/** A file with a usable beginning is good enough to start with, but does not replace `inForce`. Throws SeqError 78. */
export function readAuthorities(path: string, inForce: string | undefined, files: SecretFiles = directFiles): string {
  const pem = readCaFile(path, files);
  const why = caFault(pem);
  if (why === undefined || (certificatesIn(pem).length > 0 && (inForce ?? pem) === pem)) return pem;
  throw new SeqError({
    code: 'CERTIFICATE_UNREADABLE',
    message: `the CA file ${path} cannot be used`,
    why,
    changed: 'nothing',
    next: [advice("write the CA's certificate into the file, in PEM format")],
  });
}

/** Throws SeqError 78. */
export function pemPair(
  certificate: string,
  key: string,
  files: SecretFiles = directFiles,
): { cert: Buffer; key: Buffer } {
  const pair = { cert: pem(certificate, '--http-cert', files), key: pem(key, '--http-key', files) };
  const why = pairFault(pair);
  if (why === undefined) return pair;
  throw unusable(`--http-cert ${certificate} and --http-key ${key} are not a usable certificate and key pair`, why);
}

function pem(path: string, flag: string, files: SecretFiles): Buffer {
  try {
    return files.read(path);
  } catch (error) {
    throw unusable(`${flag}: ${path} cannot be read`, (error as Error).message, error);
  }
}

function unusable(message: string, why: string, cause?: unknown): SeqError {
  return new SeqError({
    code: 'CERTIFICATE_UNREADABLE',
    message,
    why,
    changed: 'nothing',
    next: [advice('check that both are PEM files, and that the key is the key of that certificate')],
    cause,
  });
}
