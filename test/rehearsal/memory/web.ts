// HTTP between the machines of a story. The shipped callers ask, and the routes that they read are answered here from
// the lanes of the shipped host. No request leaves this process.
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { FastifyRequest } from 'fastify';
import { envelope, failureFrom, unavailable } from '../../../src/core/routing/envelope.js';
import { blockLine } from '../../../src/adapters/http-server/feed/feed.js';
import { laneOf, laneUrl, storedRows, unnamedLane } from '../../../src/adapters/http-server/lanes.js';
import { listenError, type Listen } from '../../../src/adapters/http-server/listener/listen.js';
import type { Clock, SequencerApi } from '../../../src/core/ports/ports.js';
import { noSnapshots } from '../../../src/core/format/chain/snapshot.js';
import type { LaneDirectory } from '../../../src/core/host/directory.js';
import type { Life } from './time.js';

const LATENCY_MS = 1;
const SNAPSHOT_ID = /(?<=\/snapshots\/)[^/]+/;

interface Listener {
  life: Life;
  lanes: LaneDirectory;
}

export class Web {
  private readonly listeners = new Map<string, Listener>();

  /** From here on, the requests of this process go to the listeners of this web. */
  constructor(private readonly clock: Clock) {
    Object.assign(net, { connect: ({ host, port }: net.TcpNetConnectOpts) => this.connect(`${host}:${port}`) });
    syncBuiltinESMExports();
  }

  /** Returns the function that closes the port. Throws PORT_IN_USE. */
  listen(listen: Listen, lanes: LaneDirectory, life: Life): () => void {
    const address = `${listen.host}:${listen.port}`;
    if (this.at(address)) throw listenError(listen, { code: 'EADDRINUSE' });
    this.listeners.set(address, { life, lanes });
    return () => this.listeners.delete(address);
  }

  at(address: string): Listener | undefined {
    const listener = this.listeners.get(address);
    return listener?.life.isOver ? undefined : listener;
  }

  /** A socket that carries one request. No route reads a body, so the first chunk is enough to answer. */
  private connect(address: string): Duplex {
    let onRequest: (head: Buffer) => void;
    const request = new Promise<Buffer>((resolve) => (onRequest = resolve));
    const socket = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _, done) => {
        onRequest(chunk);
        done();
      },
    });
    const fail = (syscall: string, code: string) =>
      socket.destroy(Object.assign(new Error(`${syscall} ${code} ${address}`), { code }));
    const serve = async ({ life, lanes }: Listener): Promise<void> => {
      const forget = life.onEnd(() => fail('read', 'ECONNRESET'));
      socket.emit('connect');
      const [method, path] = (await request).toString().split(' ');
      const { statusCode, body } = await answer(lanes, method!, new URL(`http://${address}${path}`));
      forget();
      socket.push(`HTTP/1.1 ${statusCode} \r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n`);
      socket.push(body);
      socket.push(null);
    };
    this.clock.after(LATENCY_MS, () => {
      const listener = this.at(address);
      if (listener === undefined) fail('connect', 'ECONNREFUSED');
      else if (!socket.destroyed) void serve(listener);
    });
    return Object.assign(socket, { setNoDelay: () => socket });
  }
}

async function answer(
  lanes: LaneDirectory,
  method: string,
  target: URL,
): Promise<{ statusCode: number; body: Buffer }> {
  const [, lane, path] = /^(?:\/v1(?:\/lanes\/([^/]+))?)?(\/.*)$/.exec(laneUrl(target.pathname))!;
  const route = ROUTES[path!.replace(SNAPSHOT_ID, 'ID').replace(/\d+$/, 'H')];
  if (route === undefined) throw new Error(`the rehearsal does not serve ${target.pathname}`);
  const asked = { method: 'GET', url: target.pathname, headers: {}, params: { lane } } as FastifyRequest;
  const api = () => (lane === undefined ? unnamedLane(lanes) : laneOf(lanes)(asked));
  try {
    const body = await route({ lanes, api, method, target });
    return { statusCode: 200, body: Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)) };
  } catch (error) {
    const failure = failureFrom(error);
    return { statusCode: failure.status, body: Buffer.from(JSON.stringify(envelope(failure))) };
  }
}

const ROUTES: Record<
  string,
  (asked: { lanes: LaneDirectory; api: () => SequencerApi; method: string; target: URL }) => unknown
> = {
  '/status': ({ api }) => ({ ...api().status(), limits: { maxItemBytes: 0 } }),
  '/lanes': ({ lanes }) => ({ lanes: lanes.list().map(({ api }) => api.status()), stored: storedRows(lanes) }),
  '/leader': ({ lanes }) => {
    const apis = lanes.only ? [lanes.only] : lanes.list().map(({ api }) => api);
    return { leader: apis.map((api) => api.status()).some(({ role, leaseMs }) => role === 'leader' && leaseMs > 0) };
  },
  '/head': async ({ api }) => {
    const head = await api().confirmHead();
    if (head.confirmed) return head;
    throw unavailable('NOT_CONFIRMED', 'the committed head could not be confirmed', head.why);
  },
  '/snapshots': async ({ api, method }) => {
    const { snapshots } = api();
    if (method === 'GET') return { snapshots: ((await snapshots?.list()) ?? []).map((id) => ({ id })) };
    if (snapshots === undefined) throw noSnapshots('this sequencer runs no child process');
    return snapshots.take();
  },
  '/snapshots/ID': async ({ api, target }) => String(await api().snapshots!.manifest(snapshotIn(target))),
  '/snapshots/ID/content': ({ api, target }) => text(api().snapshots!.content(snapshotIn(target))),
  '/blocks/H': ({ api, target }) => {
    const height = Number(target.pathname.split('/').at(-1));
    if (height > api().status().height) throw unavailable('NO_BLOCK', `there is no block ${height} here`, 'not yet');
    return feed(api(), height, height);
  },
  '/blocks': ({ api, target: { searchParams } }) =>
    feed(api(), Number(searchParams.get('from')), Number(searchParams.get('to'))),
};

const snapshotIn = ({ pathname }: URL): string => SNAPSHOT_ID.exec(pathname)![0];

async function feed(api: SequencerApi, from: number, to: number): Promise<string> {
  let lines = '';
  for await (const block of api.follow(from, new AbortController().signal)) {
    lines += `${blockLine(block)}\n`;
    if (block.height >= to) break;
  }
  return lines;
}
