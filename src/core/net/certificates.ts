// Reads the validity of certificates, from PEM text and from servers, and decides when to warn of their expiry.
import { X509Certificate } from 'node:crypto';
import {
  connect,
  rootCertificates,
  type ConnectionOptions,
  type DetailedPeerCertificate,
  type TLSSocket,
} from 'node:tls';
import { resolver } from './resolver.js';
import { tlsCause } from './tls-causes.js';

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
  /** The label `use` of the metrics (docs/MONITORING.md). */
  use: 'node' | 'node-client' | 'sentinel' | 'http' | 'http-ca' | 'http-client-ca' | 'backup';
  /** The node, the server or the file that has the certificates. */
  source: string;
  /** Undefined: the server did not answer. */
  chain: Validity[] | undefined;
  /** Why a new connection fails its TLS handshake. Absent when it succeeds, or when the server did not answer. */
  failure?: string | undefined;
}

export type Handshake = Pick<CertificateSource, 'chain' | 'failure'>;

export type CertificateInUse = Omit<CertificateSource, keyof Handshake> & Validity;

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
  const issuers = all.filter((ca) => chain.some((one) => isIssuedBy(one, ca)));
  const candidates = (issuers.length > 0 ? issuers : all).map(validityOf);
  return candidates.sort((a, b) => b.notAfterMs - a.notAfterMs).slice(0, 1);
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * The path from the server's certificate to its authority. Like OpenSSL, it prefers issuers from the bundle `ca` to
 * those that the server has sent, so the expiry of a leftover or cross-signed certificate raises no alarm.
 */
export function chainOf(socket: TLSSocket, ca: ConnectionOptions['ca']): Validity[] {
  const [leaf, ...sent] = presentedBy(socket).map(({ raw }) => new X509Certificate(raw));
  const trusted = [ca ?? []].flat().flatMap((pem) => certificatesIn(pem));
  const chain = pathOf(leaf, trusted, sent).map(validityOf);
  // The system's authorities are not in `trusted`, and one of them may have made an expired issuer unnecessary.
  return socket.authorized ? chain.filter(({ notAfterMs }) => notAfterMs > Date.now()) : chain;
}

let publicRoots: X509Certificate[] | undefined;

/**
 * The certificates of a chain file that a peer needs if it trusts the roots in `ca`, or else the public roots. An
 * intermediate in `ca` replaces none of them, because the peer may have only the root.
 */
export function neededCertificates(
  pem: string | Buffer | undefined,
  ca: string | Buffer | undefined,
): X509Certificate[] {
  const own = certificatesIn(pem);
  if (own.length < 2) return own;
  const roots =
    ca === undefined
      ? (publicRoots ??= certificatesIn(rootCertificates.join('\n')))
      : certificatesIn(ca).filter((one) => isIssuedBy(one, one));
  return pathOf(own[0], roots, own).filter((one) => own.some(({ raw }) => raw.equals(one.raw)));
}

/** The leaf and its issuers, as far as they are known. */
export function pathOf(
  leaf: X509Certificate | undefined,
  trusted: readonly X509Certificate[],
  sent: readonly X509Certificate[],
): X509Certificate[] {
  const path: X509Certificate[] = [];
  for (let next = leaf; next !== undefined && !path.includes(next);) {
    path.push(next);
    next = isIssuedBy(next, next) ? undefined : (findIssuer(next, trusted) ?? findIssuer(next, sent));
  }
  return path;
}

/** Of several issuers, the one that lasts longest. */
function findIssuer(certificate: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate | undefined {
  const issuers = candidates.filter((candidate) => isIssuedBy(certificate, candidate));
  return issuers.sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))[0];
}

/** The peer's own certificate comes first. */
export function presentedBy(socket: TLSSocket): DetailedPeerCertificate[] {
  const linked = new Set<DetailedPeerCertificate>();
  let one: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  for (; one?.raw !== undefined && !linked.has(one); one = one.issuerCertificate) linked.add(one);
  return [...linked];
}

/**
 * Makes a new handshake, because an open connection still shows the certificate of its own handshake. Nothing is sent
 * after it, so a certificate can be read without trusting it.
 */
export function tryHandshake(options: ConnectionOptions): Promise<Handshake> {
  const result: Handshake = { chain: undefined };
  return new Promise<Handshake>((resolve) => {
    const socket = connect({ ...options, lookup: resolver.lookup, rejectUnauthorized: false }, () => {
      result.chain = chainOf(socket, options.ca);
      const code = String(socket.authorizationError);
      if (!socket.authorized && options.rejectUnauthorized !== false) result.failure = tlsCause(code) ?? code;
      // A close with unread data would be a reset, which the server logs as an error.
      socket.resume().end();
    });
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS).unref();
    // In TLS 1.3, a server rejects the client's certificate only after the client has finished its handshake.
    socket.unref().on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      result.failure ??= tlsCause(code) ?? undefined;
      socket.destroy();
    });
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(result);
    });
  }).catch(() => result);
}
