// Any build of seq as a product: three servers, two sequencers with --eager, and by default today's client.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { httpCall } from '../../src/core/net/http-call.js';
import { placementOrder } from '../../src/core/fleet/placement.js';
import * as currentLibrary from '../../src/index.js';
import { freePorts } from '../../src/lab/free-port.js';
import { waitUntil } from '../../src/lab/processes.js';
import { makeAuthority, makeCertificate } from '../../test/support/network/certificates.js';
import { DATA, newItems, nextKey, type Connectable } from '../client/product.js';
import { Servers, type Persistence } from './servers.js';
import { submitClient, type Client } from './load.js';

export interface Build extends Connectable {
  /** As `connect`, with minimal HTTP on a socket instead of the client library. */
  connectRaw(callers: number): Client[];
  /** A new client of this build's library, with the credentials of its sequencers. */
  newClient(options?: Partial<currentLibrary.ClientOptions>): currentLibrary.SequencerClient;
  leaderPid: number;
  /** Of the sequencers, in the order of `urls`. */
  pids: number[];
  /** Of the sequencers, the leader first. */
  urls: string[];
  /** Spreads the items evenly over the lanes. */
  fill(items: number, key?: () => string, data?: Buffer): Promise<void>;
  /** Resolves when the process has exited. */
  stopSequencer(sequencer: number, signal: NodeJS.Signals): Promise<void>;
  /** Starts a stopped sequencer, by default with the build's program. Resolves when it is ready. */
  startSequencer(sequencer: number, program?: string): Promise<void>;
}

export interface BuildOptions {
  name: string;
  bin: string;
  /** Above 0: a fleet, whose callers take these lanes in turn. */
  lanes?: number;
  /** The default is one for a fleet, and otherwise two. */
  processes?: number;
  /** Of the Redis servers. The default is none. */
  persist?: Persistence;
  /** The file of the client library that the callers use. */
  library?: string;
  /** Of `seq run`, instead of `--eager` and a long lease. */
  flags?: string[];
  /** The default is 1s. With null, `seq run` gets no block time. */
  blockTime?: string | null;
  /** The sequencers use TLS, and need a token. */
  isSecure?: boolean;
  /** Of `seq cluster init`. */
  initFlags?: string[];
}

/** The leader to which a caller connects. */
interface Target {
  url: string;
  lane?: string;
}

/** Waits until each lane is led by the process that placement prefers, so that no lane moves during a measurement. */
async function waitForPlacement(lanes: string[], urls: string[]): Promise<Target[]> {
  const hosts = urls.map((_, at) => ({ id: `seq-${at}`, capacity: 1, priority: 0, draining: false, runs: () => true }));
  const targets = lanes.map((lane) => {
    const preferred = placementOrder(lane, hosts)[0]!;
    return { lane, url: urls[hosts.findIndex(({ id }) => id === preferred.id)]! };
  });
  for (const { lane, url } of targets)
    await waitUntil({ what: `${url} to lead ${lane}`, timeoutMs: 60_000, everyMs: 100 }, async () => {
      const { role } = (await (await fetch(`${url}/v1/lanes/${lane}/status`)).json()) as { role?: string };
      return role === 'leader' || undefined;
    });
  return targets;
}

/** Writes the files into `home`. Returns the flags of `seq run` for them, and what a caller needs. */
function secureAccess(home: string): { flags: string[]; access: { token: string; ca: string } } {
  const token = nextKey();
  writeFileSync(join(home, 'token'), token, { mode: 0o600 });
  makeAuthority(home, 'ca');
  makeCertificate(home, 'server', { authority: 'ca' });
  const files = { 'token-file': 'token', cert: 'server.crt', key: 'server.key', ca: 'ca.crt' };
  const flags = Object.entries(files).flatMap(([name, file]) => [`--http-${name}`, join(home, file)]);
  return { flags, access: { token, ca: readFileSync(join(home, 'ca.crt'), 'utf8') } };
}

export async function startBuild(options: BuildOptions): Promise<Build> {
  const { name, bin, lanes = 0, flags = ['--eager', '--ttl', '6s'] } = options;
  const { processes = lanes > 0 ? 1 : 2, persist = 'none', library, blockTime = '1s' } = options;
  const { SequencerClient } =
    library === undefined ? currentLibrary : ((await import(pathToFileURL(library).href)) as typeof currentLibrary);
  const servers = await Servers.start(3, persist);
  const home = mkdtempSync(join(tmpdir(), 'seq-bench-build-'));
  const nodes = servers.all.map(({ port }, at) => `r${at + 1}=redis://127.0.0.1:${port}`);
  const env = { PATH: process.env['PATH'], HOME: home, SEQ_NODE: nodes.join(' '), SEQ_NODE_TIMEOUT: '1s' };
  const sequencers: ChildProcess[] = [];
  const end = (): void => {
    for (const sequencer of sequencers) sequencer.kill('SIGKILL');
    rmSync(home, { recursive: true, force: true, maxRetries: 10 });
  };
  process.once('exit', end);

  const command = (...args: string[]) =>
    promisify(execFile)(process.execPath, [bin, ...args], { env, maxBuffer: 64 * 2 ** 20 });
  const names = Array.from({ length: lanes }, (_, at) => `lane-${at}`);
  await command('cluster', 'init', ...(options.initFlags ?? []));
  if (lanes > 0) await command('lane', 'add', ...names);
  const secure = options.isSecure ? secureAccess(home) : undefined;
  const urls = (await freePorts(processes)).map((port) => `${secure ? 'https' : 'http'}://127.0.0.1:${port}`);
  const probeAccess = secure && { token: secure.access.token, tls: { ca: secure.access.ca } };
  const probe = { limitMs: 5000, connectMs: 5000, maxReplyBytes: 2 ** 20, ...probeAccess };
  const newClient: Build['newClient'] = (own) => new SequencerClient({ urls, ...secure?.access, ...own });
  const storeOf = (at: number): string => join(home, `store-${at}`);
  const start = async (at: number, program: string, path: string): Promise<void> => {
    const url = urls[at]!;
    const own = ['--id', `seq-${at}`, '--store', storeOf(at), '--http', new URL(url).host];
    if (blockTime !== null) own.push('--block-time', blockTime);
    own.push(...(lanes > 0 ? ['--lanes', '*'] : []), ...(secure?.flags ?? []));
    sequencers[at] = spawn(process.execPath, [program, 'run', ...own, ...flags], { env, stdio: 'ignore' });
    const isUp = async () => {
      const { exitCode } = sequencers[at]!;
      if (exitCode !== null) throw new Error(`a sequencer of ${name} exited with ${exitCode}`);
      const answer = await httpCall({ ...probe, url, path });
      return (answer.outcome === 'answered' && answer.status === 200) || undefined;
    };
    await waitUntil({ what: `${name} to start`, timeoutMs: 600_000, everyMs: 100 }, isUp);
  };
  // The first one leads before the second one starts.
  for (const at of urls.keys()) await start(at, bin, at === 0 ? '/leader' : '/readyz');
  const targets: Target[] = lanes > 0 ? await waitForPlacement(names, urls) : [{ url: urls[0]! }];
  const targetsOf = (count: number): Target[] =>
    Array.from({ length: count }, (_, at) => targets[at % targets.length]!);

  const shared = newClient();
  const clients = lanes > 0 ? names.map((lane) => shared.lane(lane)) : [shared];
  let callers = 0;
  return {
    name,
    newClient,
    get leaderPid() {
      return sequencers[0]!.pid!;
    },
    get pids() {
      return sequencers.map(({ pid }) => pid!);
    },
    async fill(items, key, data) {
      for (const client of clients) await client.submitEach(newItems(Math.ceil(items / clients.length), key, data));
    },
    async stopSequencer(at, signal) {
      if (sequencers[at]!.kill(signal)) await once(sequencers[at]!, 'exit');
    },
    startSequencer: (at, program = bin) => start(at, program, '/readyz'),
    urls,
    caller() {
      const client = clients[callers++ % clients.length]!;
      return () => client.submit({ key: nextKey(), data: DATA });
    },
    connect: async (count, placement) =>
      targetsOf(count).map(({ url, ...lane }, at) => {
        const client = newClient({ urls: [placement ? urls[at % urls.length]! : url], ...lane });
        return { send: () => client.submit({ key: nextKey(), data: DATA }).then(() => 1), close: () => client.close() };
      }),
    connectRaw(count) {
      const data = DATA.toString();
      const body = (): string => `{"key":"${nextKey()}","data":"${data}"}\n`;
      return targetsOf(count).map(({ url, lane }) => submitClient(Number(new URL(url).port), body, 1, lane));
    },
    async stop() {
      shared.close();
      const ended = sequencers
        .filter((one) => (one.exitCode ?? one.signalCode) === null)
        .map((one) => once(one, 'exit'));
      process.off('exit', end);
      end();
      await Promise.all([...ended, servers.stop()]);
    },
  };
}
