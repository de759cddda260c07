// What does one block of a lone caller cost the leader and the client? The bare leader and a plain POST are counted in
// the same way. Nothing in the product is instrumented: counters.mjs is preloaded, and strace counts the system calls.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { mayHang as mayTrace } from '../../src/lab/chaos/faults/hung-disk.js';
import { PrivateCluster } from '../../src/lab/private-cluster.js';
import { waitUntil } from '../../src/lab/processes.js';
import type { Measuring, Unit } from '../harness/words.js';
import { Servers } from '../support/servers.js';
import { WARM_CALLS } from './product.js';
import { SEQ_SETTINGS } from './seq.js';

type Program = ChildProcessByStdio<Writable, Readable, null>;
type Counts = Record<string, number>;

/** The passes of counters.mjs. */
const PASSES = 3;
const FIGURES: [name: string, what: string, unit: Unit, scale: number][] = [
  ['cpuUs', 'CPU time', 'µs', 1],
  ['promises', 'promises', '', 1],
  ['timers', 'timers', '', 1],
  ['immediates', 'immediates', '', 1],
  ['fileCalls', 'file calls in the thread pool', '', 1],
  ['heapBytes', 'allocated heap', 'KB', 1 / 1000],
  ['systemCalls', 'system calls', '', 1],
];

export async function perBlock(on: Measuring): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'seq-per-block-'));
  const env = { NODE_OPTIONS: `--import ${pathToFileURL('bench/client/counters.mjs').href}`, BENCH_COUNTERS_DIR: dir };
  const programs: Program[] = [];
  const start = (file: string, ...args: string[]): Program => {
    const options = { env: { ...process.env, ...env } };
    programs.push(
      spawn(process.execPath, [`bench/client/${file}`, ...args], { ...options, stdio: ['pipe', 'pipe', 'inherit'] }),
    );
    return programs.at(-1)!;
  };
  const blocks = on.pick(3000, 500);
  const cluster = await PrivateCluster.start({ ...SEQ_SETTINGS, persist: 'none', env });
  const nodes = await Servers.start(3, 'none');
  try {
    if (!mayTrace()) on.skip('system calls per block: strace is missing, or may not trace');
    on.say('seq: counting');
    const leader = await cluster.waitForLeader();
    const client = start('lone-caller.mjs', resolve('dist/index.js'), cluster.url(leader));
    const seq = await count(dir, cluster.pid(leader), client, blocks);
    on.say('the bare leader: counting');
    const bareLeader = start('bare-leader.mjs', join(dir, 'journal'), ...nodes.all.map(({ port }) => String(port)));
    const url = `http://127.0.0.1:${Number(await nextLine(bareLeader))}`;
    const bare = await count(dir, bareLeader.pid!, start('lone-caller.mjs', 'plain', url), blocks);
    report(on, 'leader', seq.leader, bare.leader);
    report(on, 'client', seq.client, bare.client);
  } finally {
    for (const program of programs) program.kill();
    await Promise.all([cluster.close(), nodes.stop()]);
    rmSync(dir, { recursive: true, force: true });
  }
}

function report(on: Measuring, side: 'leader' | 'client', seq: Counts, bare: Counts): void {
  for (const [name, what, unit, scale] of FIGURES)
    for (const [who, counts] of Object.entries({ seq, bare }))
      if (name in counts) on.figure({ what: `${what} per block, ${who} ${side}`, value: counts[name]! * scale, unit });
  // Allocation depends on the code alone, so it shows a regression that the noise of a latency would hide.
  const value = seq['heapBytes']! / bare['heapBytes']!;
  const what = `heap allocated per block over the bare ${side}'s`;
  on.ratio({ id: `client.per-block.${side}-heap`, what, value, low: value, high: value, goal: null, tolerance: 0.25 });
}

/** Returns the counts per block. Each call of the lone caller makes one block. */
async function count(dir: string, leaderPid: number, caller: Program, blocks: number) {
  const pids = [leaderPid, caller.pid!];
  const call = (times: number): Promise<string> => {
    caller.stdin.write(`${times}\n`);
    return nextLine(caller);
  };
  const totals: Counts[] = [{}, {}];
  await call(WARM_CALLS);
  for (let pass = 0; pass < PASSES; pass += 1) {
    for (const pid of pids) await toggleCounting(dir, pid);
    await call(blocks);
    for (const [at, pid] of pids.entries()) Object.assign(totals[at]!, await toggleCounting(dir, pid));
  }
  if (mayTrace()) {
    const stops = await Promise.all(pids.map(countSystemCalls));
    await call(blocks);
    for (const [at, stop] of stops.entries()) totals[at]!['systemCalls'] = await stop();
  }
  const [leader, client] = totals.map((counts) =>
    Object.fromEntries(Object.entries(counts).map(([name, total]) => [name, total / blocks])),
  );
  return { leader: leader!, client: client! };
}

async function nextLine({ stdout }: Program): Promise<string> {
  return String((await once(stdout, 'data'))[0]);
}

async function toggleCounting(dir: string, pid: number): Promise<Counts> {
  const file = join(dir, `${pid}.json`);
  process.kill(pid, 'SIGUSR2');
  await waitUntil(
    { what: `the counters of ${pid}`, timeoutMs: 10_000, everyMs: 2 },
    () => existsSync(file) || undefined,
  );
  const counts = JSON.parse(readFileSync(file, 'utf8')) as Counts;
  rmSync(file);
  return counts;
}

/** Resolves once strace is attached to all threads, with a function that ends it and returns the count. */
async function countSystemCalls(pid: number): Promise<() => Promise<number>> {
  const strace = spawn('strace', ['-f', '-c', '-U', 'calls,name', '-p', String(pid)]);
  let output = '';
  strace.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const closed = once(strace, 'close');
  await once(strace.stderr, 'data');
  return async () => {
    strace.kill('SIGINT');
    await closed;
    const [, total] = /(\d+) total/.exec(output) ?? [];
    if (total === undefined) throw new Error(`strace printed no total: ${output.slice(-300)}`);
    return Number(total);
  };
}
