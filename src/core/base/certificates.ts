// Reads the validity of certificates, from PEM text and from servers, and decides when to warn of their expiry.
import { X509Certificate } from 'node:crypto';
import { connect, type ConnectionOptions, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import { resolver } from './resolver.js';

const DAY_MS = 86_400_000;
const MAX_WARNING_MS = 30 * DAY_MS;
/** Common issuers renew when a third or a half of the lifetime is left, so a fifth means that a renewal has failed. */
const WARNING_SHARE = 1 / 5;
const HANDSHAKE_TIMEOUT_MS = 5000;

export interface Validity {
  /** The common name, or else the alternative names. */
  subject: string;
  notBeforeMs: number;
  notAfterMs: number;
}

export interface CertificateSource {
  /** The label `use` of the metrics (docs/SECURITY.md). */
  use: 'node' | 'node-client' | 'sentinel' | 'http' | 'http-ca' | 'http-client-ca' | 'backup';
  /** The node, the server or the file that has the certificates. */
  source: string;
  /** Undefined: the server did not answer. */
  chain: Validity[] | undefined;
}

export type CertificateInUse = Omit<CertificateSource, 'chain'> & Validity;

export function warningTimeMs({ notBeforeMs, notAfterMs }: Validity): number {
  return notAfterMs - Math.min(MAX_WARNING_MS, WARNING_SHARE * (notAfterMs - notBeforeMs));
}

export function validityOf({ subject = '', subjectAltName, validFrom, validTo }: X509Certificate): Validity {
  const name = /^CN=(.*)$/m.exec(subject)?.[1] ?? subjectAltName ?? subject;
  return { subject: name.slice(0, 100), notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
}

/** Skips whatever is not a certificate. */
export function certificatesIn(pem: string | Buffer = ''): X509Certificate[] {
  const blocks = pem.toString().match(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/g) ?? [];
  return blocks.flatMap((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return [];
    }
  });
}

/**
 * The authority of a bundle that matters: the one that signed `chain`, or else the one that lasts longest. Others may
 * be left over from a rotation, and their expiry does no harm.
 */
export function authorityIn(bundle: string | Buffer | undefined, chain: readonly X509Certificate[]): Validity[] {
  const all = certificatesIn(bundle);
  const issuers = all.filter((ca) => chain.some((one) => one.checkIssued(ca) && one.verify(ca.publicKey)));
  const candidates = (issuers.length > 0 ? issuers : all).map(validityOf);
  return candidates.sort((a, b) => b.notAfterMs - a.notAfterMs).slice(0, 1);
}

/** The server's certificate and its issuers, up to the trusted authority. */
export function chainOf(socket: TLSSocket): Validity[] {
  const seen = new Set<DetailedPeerCertificate>();
  let one: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  for (; one?.raw !== undefined && !seen.has(one); one = one.issuerCertificate) seen.add(one);
  const chain = [...seen].map(({ raw }) => validityOf(new X509Certificate(raw)));
  // A server may send an expired cross-signed certificate that the verification did not need.
  return socket.authorized ? chain.filter(({ notAfterMs }) => notAfterMs > Date.now()) : chain;
}

/**
 * Makes a new handshake, because an open connection still shows the certificate of its own handshake. Nothing is sent
 * after it, so an expired certificate can be read without trusting it. Undefined: the server did not answer.
 */
export function fetchChain(options: ConnectionOptions): Promise<Validity[] | undefined> {
  return new Promise<Validity[] | undefined>((resolve) => {
    const socket = connect({ ...options, lookup: resolver.lookup, rejectUnauthorized: false }, () => {
      resolve(chainOf(socket));
      // A close with unread data would be a reset, which the server logs as an error.
      socket.resume().end();
    });
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS).unref();
    socket.unref().on('error', () => undefined);
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(undefined);
    });
  }).catch(() => undefined);
}
