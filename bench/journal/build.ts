// Any build of seq as a product: three servers without persistence, two sequencers with --eager, and today's client.
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SequencerClient } from '../../src/index.js';
import { freePorts } from '../../src/lab/free-port.js';
import { waitUntil } from '../../src/lab/processes.js';
import { DATA, nextKey, type Product } from '../client/product.js';
import { Servers } from '../support/lane.js';
import { usage } from '../support/process.js';

export interface Build extends Product {
  leaderPid: number;
  /** Of the sequencers, the leader first. */
  urls: string[];
  home: string;
  /** Runs a command of this build on its cluster. Rejects if the command fails. */
  command(...args: string[]): Promise<unknown>;
  /** Since the start: the calls, and the processor time of all threads of each part. */
  spent(): { calls: number; cpuMs: Record<string, number> };
}

export interface BuildOptions {
  name: string;
  bin: string;
  /** The program that runs the sequencers. */
  node?: string;
  /** Above 0: a fleet of one process, whose callers take these lanes in turn. */
  lanes?: number;
  /** Of `seq run`, instead of `--eager` and a long lease. */
  flags?: string[];
}

export async function startBuild(options: BuildOptions): Promise<Build> {
  const { name, bin, node = process.execPath, lanes = 0, flags = ['--eager', '--ttl', '6s'] } = options;
  const servers = await Servers.start(3, 'none');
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
  await command('cluster', 'init');
  if (lanes > 0) await command('lane', 'add', ...names);
  const urls = (await freePorts(lanes > 0 ? 1 : 2)).map((port) => `http://127.0.0.1:${port}`);
  for (const [at, url] of urls.entries()) {
    const own = ['--id', `seq-${at}`, '--store', join(home, `store-${at}`), '--http', new URL(url).host];
    own.push('--block-time', '1s', ...(lanes > 0 ? ['--lanes', '*'] : []));
    sequencers.push(spawn(node, [bin, 'run', ...own, ...flags], { env, stdio: 'ignore' }));
    // The first one leads before the second one starts.
    const isUp = async () => (await fetch(url + (at === 0 ? '/leader' : '/readyz')).catch(() => {}))?.ok || undefined;
    await waitUntil({ what: `${name} to start`, timeoutMs: 60_000, everyMs: 100 }, isUp);
  }

  const clients =
    lanes > 0 ? names.map((lane) => new SequencerClient({ urls, lane })) : [new SequencerClient({ urls })];
  let callers = 0;
  let calls = 0;
  const cpuMsOf = (processes: readonly { pid?: number | undefined }[]): number =>
    processes.reduce((sum, { pid }) => sum + usage(pid!).cpuMs, 0);
  return {
    name,
    leaderPid: sequencers[0]!.pid!,
    urls,
    home,
    command,
    caller() {
      const client = clients[callers++ % clients.length]!;
      return () => {
        calls += 1;
        return client.submit({ key: nextKey(), data: DATA });
      };
    },
    spent: () => ({
      calls,
      cpuMs: {
        leader: cpuMsOf(sequencers.slice(0, 1)),
        follower: cpuMsOf(sequencers.slice(1)),
        'three servers': cpuMsOf(servers.all),
      },
    }),
    async stop() {
      for (const client of clients) client.close();
      const ended = sequencers
        .filter((one) => (one.exitCode ?? one.signalCode) === null)
        .map((one) => once(one, 'exit'));
      process.off('exit', end);
      end();
      await Promise.all([...ended, servers.stop()]);
    },
  };
}
