// Asks the Sentinels of a node which server is its master. Each Sentinel is reached through an ordinary connection, so
// it has the same timeouts, and its failures have the same causes, as a plain node.
import { wrongServerCause, wrongServerIn, type WrongServer } from '../../core/errors/wrong-server.js';
import { isTlsFailure } from '../../core/net/tls-causes.js';
import { withPeer } from '../../core/protocol/no-answer.js';
import type { Refused, Unknown } from '../../core/protocol/types.js';
import { CONNECT_TIMEOUT_MS } from '../../core/timings/times.js';
import type { Endpoint } from './client-options.js';
import { lacksCommand } from './error-replies.js';
import type { Login } from './handshake.js';
import { list, text } from './replies.js';
import type { Route } from './route.js';
import { sentinelAddresses, type SentinelSettings } from './sentinel.js';
import type { NodeUrl } from './url.js';
import type { Wire } from './wire/wire.js';

/** The next Sentinel is asked as well if one takes longer than this, so that a silent one does not hide the others. */
const STAGGER_MS = 250;

/** The part of `Connection` that a lookup needs. */
interface SentinelConnection {
  readonly route: Route;
  preconnect(limitMs: number): Promise<boolean>;
  run<T>(
    limitMs: number,
    work: (client: Wire) => Promise<T>,
  ): Promise<{ answered: true; value: T } | { answered: false; reply: Refused | Unknown }>;
  timeoutReply(limitMs: number): Unknown;
  close(): void;
}

interface Query {
  address: NodeUrl;
  connection: SentinelConnection;
  failure?: Unknown;
}

export interface Master {
  address: NodeUrl;
  /** The route to the Sentinel that has named it. */
  route: Route;
}

export class MasterLookup {
  private readonly queries: Query[] = [];
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly endpoint: Endpoint & { sentinel: SentinelSettings },
    private readonly open: (settings: Endpoint & Login) => SentinelConnection,
  ) {}

  /** Returns the first answer, or undefined if no Sentinel gave one. `attempt` selects the Sentinel to begin with. */
  find(attempt: number, limitMs: number): Promise<Master | undefined> {
    const all = sentinelAddresses(this.endpoint.sentinel);
    const { promise, resolve } = Promise.withResolvers<Master | undefined>();
    const askNext = (): void => {
      clearTimeout(this.timer);
      if (this.isClosed || this.queries.length === all.length) {
        if (this.queries.every(({ failure }) => failure !== undefined)) resolve(undefined);
        return;
      }
      this.timer = setTimeout(askNext, STAGGER_MS);
      const next = all[(attempt + this.queries.length) % all.length]!;
      void this.ask(next, limitMs).then((master) => (master ? resolve(master) : askNext()));
    };
    askNext();
    return promise.finally(() => this.close());
  }

  /**
   * Why there is no answer after `limitMs`. A fault that waiting cannot fix is preferred to a Sentinel that is down.
   */
  failure(limitMs: number): Unknown {
    const replies = this.queries.map(({ failure, connection }) => failure ?? connection.timeoutReply(limitMs));
    const reply = replies.find(({ cause }) => wrongServerIn(cause) ?? isTlsFailure(cause)) ?? replies[0]!;
    const alike = this.queries.filter((_, at) => replies[at]!.cause === reply.cause);
    return withPeer(reply, `Sentinel ${alike.map(({ address }) => address.redacted).join(', ')}`);
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
    for (const { connection } of this.queries) connection.close();
  }

  private async ask({ host, port }: Pick<NodeUrl, 'host' | 'port'>, limitMs: number): Promise<Master | undefined> {
    const { address: nodeAddress, tls, sentinel } = this.endpoint;
    // The credentials and the database in the node's address are those of the master.
    const address: NodeUrl = { transport: nodeAddress.transport, ...hostAndPort(host, port), path: '', db: 0 };
    const connection = this.open({ address, tls, username: sentinel.username, password: sentinel.password });
    const query: Query = { address, connection };
    this.queries.push(query);
    // The caller's own limit decides how soon a wrong protocol is suspected.
    void connection.preconnect(limitMs);
    const answer = await connection.run(Math.max(limitMs, CONNECT_TIMEOUT_MS), (client) =>
      readMaster(client, sentinel.name),
    );
    if (!answer.answered) query.failure = asUnknown(answer.reply);
    else if (typeof answer.value === 'string') query.failure = wrongServer(answer.value);
    else return { address: { ...nodeAddress, ...answer.value }, route: connection.route };
    return undefined;
  }
}

type HostAndPort = Pick<NodeUrl, 'host' | 'port' | 'redacted'>;

function hostAndPort(host: string, port: number): HostAndPort {
  return { host, port, redacted: `${host.includes(':') ? `[${host}]` : host}:${port}` };
}

async function readMaster(client: Wire, name: string): Promise<HostAndPort | WrongServer> {
  try {
    const reply = await client.send('sentinel', ['get-master-addr-by-name', name]);
    if (reply === null) return 'SENTINEL_LACKS_MASTER';
    const [host = '', port = ''] = list(reply).map(text);
    const isAddress = /^[\w.:%-]{1,253}$/.test(host) && /^\d{1,5}$/.test(port) && Number(port) < 65_536;
    return isAddress ? hostAndPort(host, Number(port)) : 'SERVER_IS_NOT_REDIS';
  } catch (error) {
    if (lacksCommand(error, 'sent')) return 'SERVER_IS_NOT_SENTINEL';
    throw error;
  }
}

/** A Sentinel's refusal says nothing about the node itself, whose credentials are different ones. */
function asUnknown(reply: Refused | Unknown): Unknown {
  if (reply.outcome === 'unknown') return reply;
  if (['NOAUTH', 'WRONGPASS', 'NOPERM'].includes(reply.reason)) return wrongServer('SENTINEL_REFUSES_LOGIN');
  return { outcome: 'unknown', step: 'handshake', cause: reply.detail.message ?? reply.reason };
}

function wrongServer(server: WrongServer): Unknown {
  return { outcome: 'unknown', step: 'handshake', cause: wrongServerCause(server) };
}
