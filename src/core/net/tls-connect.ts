// Opens TLS connections cheaply. Parsed certificates and sessions are cached by the content of the certificates, so a
// connection after a rotation starts with a full handshake.
import { createHash } from 'node:crypto';
import { connect, createSecureContext, type ConnectionOptions, type SecureContext, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';

/** How a server over TLS is trusted, and what is shown to one that asks for a certificate. All of it is PEM. */
export interface ClientTls {
  /** The authority of a server whose certificate no known authority has signed. */
  ca?: string | Buffer;
  cert?: string | Buffer;
  key?: string | Buffer;
}

export interface TlsContext {
  /** Identifies the certificates by their content. */
  digest: string;
  secureContext: SecureContext;
  /** By host and port, because a resumed session skips the check of the server's name. */
  sessions: Map<string, { session: Buffer; expiresAtMs: number }>;
}

const MAX_CONTEXTS = 16;
const MAX_SESSIONS = 256;

const contexts = new Map<string, TlsContext>();

export function connectTls(options: ConnectionOptions, { secureContext, sessions }: TlsContext): TLSSocket {
  const address = `${options.host} ${options.port}`;
  const cached = sessions.get(address);
  // A resumed session also skips the check of the certificate's expiry.
  const resumed = cached && Date.now() < cached.expiresAtMs ? cached.session : undefined;
  const socket = connect({ ...options, secureContext, session: resumed });
  socket.on('session', (session: Buffer) => {
    // Renewing a ticket from a resumed session would postpone the next check of the certificates for ever.
    if (!socket.authorized || socket.isSessionReused()) return;
    if (sessions.size >= MAX_SESSIONS) sessions.clear();
    sessions.set(address, { session, expiresAtMs: Date.parse(socket.getPeerCertificate()?.valid_to) });
  });
  socket.once('error', () => sessions.delete(address));
  return socket;
}

export function isSameTls(a: ClientTls = {}, b: ClientTls = {}): boolean {
  return isSamePem(a.ca, b.ca) && isSamePem(a.cert, b.cert) && isSamePem(a.key, b.key);
}

function isSamePem(a: ClientTls['ca'], b: ClientTls['ca']): boolean {
  return a === b || isDeepStrictEqual(a, b);
}

/** Throws for a certificate or key that cannot be used. */
export function tlsContextOf({ ca, cert, key }: ClientTls = {}): TlsContext {
  const hash = createHash('sha256');
  for (const pem of [ca, cert, key]) hash.update(`${pem?.length}:`).update(pem ?? '');
  const digest = hash.digest('base64');
  const cached = contexts.get(digest);
  if (cached) return cached;
  const context: TlsContext = { digest, secureContext: createSecureContext({ ca, cert, key }), sessions: new Map() };
  if (contexts.size >= MAX_CONTEXTS) contexts.clear();
  contexts.set(digest, context);
  return context;
}
