// Sequencers as processes on real servers, for tests of what they agree on. A test starts them, asks them over HTTP,
// and can cut one of them off from one server. All of them end after the test.
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterEach } from 'vitest';
import type { NodeView } from '../../src/core/protocol/types.js';
import { RedisNode } from '../../src/adapters/redis/node.js';
import { freePort } from '../../src/lab/free-port.js';
import { LIMIT, plainClient } from '../lua/fixture.js';
import { until } from './patience.js';
import { startRedis, type RedisServer } from './servers/redis-server.js';
import { startSequencer } from './sequencer-process.js';
import { newHome, runSeq } from './spawn-seq.js';
import { startTcpProxy, type TcpProxy } from './network/tcp-proxy.js';

const closers: (() => unknown)[] = [];
const running: LiveSequencer[] = [];
process.on('exit', () => running.forEach(({ child }) => child.kill('SIGKILL')));

/**
 * Called once at the top of a test file. If a test fails, it shows the last lines of each sequencer. The processes stay
 * for the next test if this one has passed and `isShared` returns true.
 */
export function endAllAfterEach(isShared: () => boolean = () => false): void {
  afterEach(async ({ task }) => {
    const hasFailed = task.result?.state === 'fail';
    if (hasFailed) for (const { id, log } of running) process.stderr.write(`--- ${id}\n${log.slice(-25).join('\n')}\n`);
    if (hasFailed || !isShared()) await endAll();
  });
}

export async function endAll(): Promise<void> {
  for (const { child } of running.splice(0)) child.kill('SIGKILL');
  for (const close of closers.splice(0).reverse()) await close();
}

/** Registers what must be closed after the test. What was opened last is closed first. */
export function afterTest(close: () => unknown): void {
  closers.push(close);
}

/** A connection of one process to one server through its own port. A test can cut it. */
export class Link {
  private constructor(private readonly proxy: TcpProxy) {}

  static async to({ port }: RedisServer): Promise<Link> {
    const proxy = await startTcpProxy(port);
    closers.push(() => proxy.close());
    return new Link(proxy);
  }

  get url(): string {
    return this.proxy.url;
  }
  cut(): void {
    this.proxy.onConnect('refuse');
    this.proxy.cut();
  }
  /** The address leads to another server from now on. Open connections break. */
  leadTo({ port }: RedisServer): void {
    this.proxy.redirect(port);
    this.proxy.cut();
  }
  heal(): void {
    this.proxy.heal();
  }
}

interface LiveBlock {
  height: number;
  hash: string;
  timestamp: number;
}
export interface LiveSequencer {
  id: string;
  url: string;
  child: ChildProcess;
  log: string[];
  /** The exit code, or null while the process runs. */
  ended(): number | null;
  get<T>(path: string): Promise<T | undefined>;
  leads(): Promise<true | undefined>;
  block(height: number): Promise<LiveBlock | undefined>;
  /** The position of the item in the chain. undefined: the item was not accepted. */
  submit(key: string): Promise<{ height: number; index: number; epoch: number } | undefined>;
}

/** By node id: a link, or the server itself. */
export type Nodes = Record<string, { url: string }>;
export const flagsOf = (nodes: Nodes): string[] =>
  Object.entries(nodes).flatMap(([id, { url }]) => ['--node', `${id}=${url}`]);

export async function start(id: string, nodes: Nodes, more: string[] = [], store?: string): Promise<LiveSequencer> {
  const home = newHome();
  const port = await freePort();
  const timing = ['--ttl', '1200ms', '--block-time', '250ms', '--node-timeout', '300ms', '--eager'];
  // A link that is cut would be no fault if the sequencer went round it.
  if (Object.values(nodes).some((node) => node instanceof Link)) timing.push('--listed-addresses');
  const own = ['--id', id, '--store', store ?? join(home, 'store'), '--http', `127.0.0.1:${port}`];
  const { child, requirePort } = startSequencer(home, [...flagsOf(nodes), ...own, ...timing, ...more]);
  const log: string[] = [];
  for (const stream of [child.stdout!, child.stderr!])
    stream.setEncoding('utf8').on('data', (text: string) => log.push(...text.trimEnd().split('\n')));
  const ask = async <T>(path: string, init: RequestInit = {}): Promise<T | undefined> => {
    requirePort();
    try {
      const signal = AbortSignal.timeout(2000);
      const answer = await fetch(`http://127.0.0.1:${port}${path}`, { ...init, signal });
      return answer.ok ? ((await answer.json()) as T) : undefined;
    } catch {
      return undefined;
    }
  };
  const sequencer: LiveSequencer = {
    id,
    url: `http://127.0.0.1:${port}`,
    child,
    log,
    ended: () => child.exitCode,
    get: (path) => ask(path),
    leads: async () => ((await ask('/leader')) === undefined ? undefined : true),
    block: (height) => ask(`/v1/blocks/${height}`),
    submit: (key) => ask('/v1/submit', { method: 'POST', body: key, headers: { 'idempotency-key': key } }),
  };
  running.push(sequencer);
  return sequencer;
}

export async function redis(args: string[] = []): Promise<RedisServer> {
  const server = await startRedis({ args: ['--repl-diskless-sync-delay', '0', ...args] });
  closers.push(() => server.stop());
  return server;
}
export function client(server: RedisServer): Redis {
  const open = plainClient(server);
  closers.push(() => open.disconnect());
  return open;
}

/** What the server reports about itself, for any cluster. */
export async function view({ url }: { url: string }): Promise<NodeView> {
  const node = new RedisNode({ id: 'any', guessed: true, url, identity: { cluster: '', lane: '' } });
  try {
    const reply = await node.call({ script: 'inspect' }, LIMIT);
    if (reply.outcome !== 'accepted') throw new Error(JSON.stringify(reply));
    return reply.value;
  } finally {
    await node.close();
  }
}

/** Most callers replace stores freely or recover by hand, so automatic recovery is off unless `more` turns it on. */
export async function initialise(nodes: Nodes, more: string[] = []): Promise<void> {
  const flags = more.includes('--auto-recover') ? more : ['--no-auto-recover', ...more];
  const made = await runSeq(newHome(), ['cluster', 'init', ...flagsOf(nodes), '--node-timeout', '2s', ...flags]);
  if (made.code !== 0) throw new Error(made.stderr);
}

export async function field(of: Redis, name: string): Promise<string> {
  return new RegExp(`^${name}:(.*?)\r?$`, 'm').exec(await of.info('replication'))?.[1] ?? '';
}
/** Makes a replica of a server, and waits until it has the data. */
export async function follow(replica: Redis, master: RedisServer): Promise<void> {
  await replica.replicaof('127.0.0.1', master.port);
  await until('the link to the master', async () =>
    (await field(replica, 'master_link_status')) === 'up' ? true : undefined,
  );
}

/** The hashes of both blocks at this height if they differ, else []. */
export async function forkAt(height: number, one: LiveBlock, other: LiveSequencer): Promise<string[]> {
  const theirs = await other.block(height);
  return theirs === undefined || theirs.hash === one.hash ? [] : [one.hash, theirs.hash];
}
