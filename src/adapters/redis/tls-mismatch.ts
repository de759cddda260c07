// Finds out why a connection with the wrong protocol fails. A TLS port closes a plain connection without a word, and a
// plain port waits for the rest of a TLS hello for ever. A second connection tries the other protocol. It carries no
// password and no client certificate, and its result only names the cause of a failure.
import { connect, type Socket } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { tlsCause } from '../../core/net/tls-causes.js';
import { recogniseServer, wrongServerCause, type WrongServer } from '../../core/errors/wrong-server.js';
import type { Unknown } from '../../core/protocol/types.js';

const PROBE_TIMEOUT_MS = 500;
/** A TLS port answers plain text with at most one alert record. */
const TLS_ALERT_BYTES = 7;
/** A healthy TLS handshake ends within this part of the caller's limit, and so causes no second connection. */
const HANDSHAKE_SHARE = 1 / 3;
const HANDSHAKE_WAIT_MS = { min: 25, max: 500 };
const PING = Buffer.from('*1\r\n$4\r\nPING\r\n');
/** Other errors do not count, because a TLS proxy may refuse a plain connection in the Redis protocol. */
const PLAIN_REPLY = /^(\+PONG|-(NOAUTH|NOPERM|DENIED|LOADING|BUSY|MISCONF|MASTERDOWN))\b/;
/** PostgreSQL closes a connection silently too. It replies to this request for TLS with S or N. */
const POSTGRES_TLS_REQUEST = Buffer.from('0000000804d2162f', 'hex');

interface Peer {
  host: string;
  port: number;
}

/** Watches the sockets of one attempt to connect. */
export class TlsMismatch {
  /** The reply for this attempt if it fails. Undefined while no mismatch is proven. */
  reply: Unknown | undefined;
  /** The latest socket without TLS that has connected. */
  private plain: { peer: Peer; socket: Socket } | undefined;
  private timer: NodeJS.Timeout | undefined;
  private readonly probes = new Set<Socket>();
  private isClosed = false;

  constructor(private readonly limitMs: number) {}

  track(socket: Socket): void {
    // Unlike `once`, this does not start the flow of data before the client listens.
    socket.prependOnceListener('data', (bytes: Buffer) => {
      const server = recogniseServer(bytes);
      if (server !== undefined) this.reply = wrongServer(server);
    });
    socket.once('connect', () => {
      const { remoteAddress: host, remotePort: port } = socket;
      if (host === undefined || port === undefined || this.isClosed) return;
      if (socket instanceof TLSSocket) this.watchHandshake(socket, { host, port });
      else this.plain = { peer: { host, port }, socket };
    });
  }

  /** Call it when the attempt has failed. Resolves within PROBE_TIMEOUT_MS. */
  async explainFailure(): Promise<Unknown | undefined> {
    if (this.reply || this.plain === undefined || this.plain.socket.bytesRead > TLS_ALERT_BYTES) return this.reply;
    const isPostgres = this.answers(this.plain.peer, POSTGRES_TLS_REQUEST, /^[SN]$/);
    // Nothing is sent after the handshake, so the certificate needs no trust. An empty `ca` saves loading the roots.
    const socket = connectTls({ ...this.plain.peer, ca: [], rejectUnauthorized: false });
    const speaksTls = await this.probe(socket, (answer) => {
      socket.once('secureConnect', () => answer(true));
      socket.once('error', ({ code = '' }: NodeJS.ErrnoException) => answer(/^ERR_SSL_.*ALERT/.test(code)));
    });
    if (speaksTls) this.reply = mismatch('SERVER_REQUIRES_TLS');
    else if (await isPostgres) this.reply = wrongServer('SERVER_IS_POSTGRES');
    return this.reply;
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
    for (const socket of this.probes) socket.destroy();
  }

  private watchHandshake(socket: TLSSocket, peer: Peer): void {
    const { min, max } = HANDSHAKE_WAIT_MS;
    const waitMs = Math.min(max, Math.max(min, this.limitMs * HANDSHAKE_SHARE));
    let isSecure = false;
    socket.once('secureConnect', () => {
      isSecure = true;
      this.reply = undefined;
    });
    const ask = async (): Promise<void> => {
      if (isSecure || this.isClosed) return;
      if ((await this.answers(peer, PING, PLAIN_REPLY)) && !isSecure) this.reply = mismatch('SERVER_WITHOUT_TLS');
    };
    clearTimeout(this.timer);
    // After a busy moment, timers run before the reply that is already waiting has been read.
    this.timer = setTimeout(() => setImmediate(() => void ask()), waitMs);
  }

  private answers(peer: Peer, request: Buffer, reply: RegExp): Promise<boolean> {
    const socket = connect(peer);
    socket.write(request);
    return this.probe(socket, (answer) => {
      socket.once('data', (bytes: Buffer) => answer(reply.test(bytes.toString('latin1', 0, 16))));
    });
  }

  private probe(socket: Socket, listen: (answer: (isProven: boolean) => void) => void): Promise<boolean> {
    this.probes.add(socket);
    const timer = setTimeout(() => socket.destroy(), PROBE_TIMEOUT_MS);
    return new Promise<boolean>((resolve) => {
      listen(resolve);
      socket.on('error', () => undefined).once('close', () => resolve(false));
    }).finally(() => {
      clearTimeout(timer);
      socket.destroy();
    });
  }
}

function mismatch(code: 'SERVER_REQUIRES_TLS' | 'SERVER_WITHOUT_TLS'): Unknown {
  return { outcome: 'unknown', step: 'connect', cause: tlsCause(code) ?? code };
}

function wrongServer(server: WrongServer): Unknown {
  return { outcome: 'unknown', step: 'handshake', cause: wrongServerCause(server) };
}
