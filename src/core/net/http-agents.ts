// The agents of node:http that open and keep the connections of every request.
import type { Agent, AgentOptions, ClientRequest, RequestOptions } from 'node:http';
import { connect, type Socket } from 'node:net';
import { resolver } from './resolver.js';
import { connectTls, type ClientTls, type TlsContext } from './tls-connect.js';

export type { ClientTls };

export interface AgentRequestOptions extends RequestOptions {
  tlsContext?: TlsContext;
}

/** What an agent passes to its own methods, after it has completed the options of a request. */
interface ConnectOptions extends Pick<AgentRequestOptions, 'tlsContext'> {
  host: string;
  port: number;
  servername?: string;
}

/** The methods that node:http lets a subclass of Agent override. */
interface AgentHooks {
  getName(options: ConnectOptions): string;
  createConnection(options: ConnectOptions): Socket;
  keepSocketAlive(socket: Socket): boolean;
  reuseSocket(socket: Socket, request: ClientRequest): void;
}

/** The sockets whose connection, and TLS handshake if there is one, is complete. */
export const establishedSockets = new WeakSet<Socket>();

/** The sockets that an agent of this file has opened. Any other belongs to an application's HTTP mock. */
export const ownSockets = new WeakSet<Socket>();

const unpooledAgents = new Map<boolean, Agent>();

/** An `import` of node:http also loads undici, whose WebAssembly fails under `ulimit -v`. */
export function httpModule(isSecure: boolean): Pick<typeof import('node:http'), 'Agent' | 'request'> {
  return isSecure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
}

/** Opens a connection for each request. */
export function unpooledAgent(isSecure: boolean): Agent {
  return unpooledAgents.getOrInsertComputed(isSecure, () => createAgent(isSecure, { keepAlive: false }));
}

export function createAgent(isSecure: boolean, options: AgentOptions): Agent {
  const Base = httpModule(isSecure).Agent as unknown as new (options: AgentOptions) => AgentHooks;
  class SequencerAgent extends Base {
    /** A connection serves only requests with the certificates that opened it. */
    override getName({ host, port, tlsContext }: ConnectOptions): string {
      return `${host}:${port}:${tlsContext?.digest ?? ''}`;
    }

    /** The session cache of https.Agent would resume a session after the server's certificate has expired. */
    override createConnection({ host, port, servername, tlsContext }: ConnectOptions): Socket {
      const target = { host, port, lookup: resolver.lookup };
      const socket = tlsContext ? connectTls({ ...target, servername }, tlsContext) : connect(target);
      ownSockets.add(socket);
      // A socket whose request was cancelled may finish connecting in the pool.
      socket.once(tlsContext ? 'secureConnect' : 'connect', () => establishedSockets.add(socket));
      // node:http writes a head with `Expect` in the socket's default encoding, and every other head in Latin-1. In
      // UTF-8, an idempotency key would differ between the two, and a retry would be committed again.
      return socket.setNoDelay(true).setDefaultEncoding('latin1');
    }

    override keepSocketAlive(socket: Socket): boolean {
      return super.keepSocketAlive(socket.on('data', closeIdleSocket));
    }

    override reuseSocket(socket: Socket, request: ClientRequest): void {
      super.reuseSocket(socket.off('data', closeIdleSocket), request);
    }
  }
  return new SequencerAgent(options) as unknown as Agent;
}

/** Some proxies send 408 on an idle connection before they close it. */
function closeIdleSocket(this: Socket): void {
  this.destroy();
}
