// Runs rows with the disks and links of a cloud. The bench starts itself again under delays.c, so the callers and the
// servers of every side inherit the same delays.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Measuring, Outcome } from '../harness/words.js';
import { load, type LoadSide } from '../support/load.js';
import { exactCpuMs } from '../support/process.js';

const SYNC_MS = 2;
const ROUND_TRIP_MS = 1;
export const DELAYS = `${SYNC_MS} ms syncs, ${ROUND_TRIP_MS} ms links`;

const countersFile = process.env['BENCH_DELAY_COUNTERS'];
export const isDelayed = countersFile !== undefined;

/** Runs the row of this name in a delayed process, and reports its results here. */
export async function runDelayed(on: Measuring, row: string): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'seq-bench-delays-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  const program = join(dir, 'delays');
  const counters = join(dir, 'counters');
  const result = join(dir, 'outcome.json');
  const args = [String(SYNC_MS * 1000), String((ROUND_TRIP_MS * 1000) / 2), counters];
  const failure = tryRun('cc', ['-O2', '-o', program, 'bench/client/delays.c']) ?? tryRun(program, [...args, 'true']);
  if (failure !== null) return on.skip(`${row} needs cc, ip, Linux 5.19 and root: ${failure}`);

  on.say(`${row}: measuring with ${DELAYS}`);
  // The arguments of harness/one.ts.
  const command = [...process.argv.slice(0, 4), result, on.pick('full', 'short'), row];
  const env = { ...process.env, BENCH_DELAY_COUNTERS: counters };
  const child = spawn(program, [...args, ...command], { env, stdio: 'ignore' });
  process.once('exit', () => child.kill());
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (code !== 0) throw new Error(`${row} ended with ${signal ?? code}`);
  const outcome = JSON.parse(readFileSync(result, 'utf8')) as Outcome;
  for (const table of outcome.tables) on.table(table);
  for (const ratio of outcome.ratios) on.ratio(ratio);
  for (const { what, value, unit } of outcome.figures) on.figure({ what, value, unit });
  if (outcome.failure !== null) throw new Error(`${row}: ${outcome.failure}`);
}

/** Returns the error message, or null. */
function tryRun(program: string, args: string[]): string | null {
  const { status, stderr, error } = spawnSync(program, args, { encoding: 'utf8', timeout: 30_000 });
  return status === 0 ? null : (error?.message ?? stderr.trim());
}

type Counters = Record<'cpuMs' | 'packets' | 'packetUs' | 'syncs' | 'syncUs', number>;

function readCounters(): Counters {
  const bytes = readFileSync(countersFile!);
  const field = (at: number): number => Number(bytes.readBigInt64LE(8 * at));
  return { cpuMs: exactCpuMs(field(0)), packets: field(1), packetUs: field(2), syncs: field(3), syncUs: field(4) };
}

async function countDuring(side: LoadSide): Promise<Counters & { calls: number; p50: number }> {
  const before = readCounters();
  const { n, p50 } = (await load([side], { rounds: 1, windowMs: 700, warm: 0 })).rows[0]!;
  const counters = readCounters();
  for (const name of Object.keys(counters) as (keyof Counters)[]) counters[name] -= before[name];
  return { ...counters, calls: n, p50 };
}

/** Throws if a side escapes the delays. Reports their real length under load, and the CPU time that they cost. */
export async function verifyDelays(on: Measuring, row: string, side: LoadSide, minSyncsPerCall: number): Promise<void> {
  const lone = await countDuring({ ...side, clients: side.clients.slice(0, 1) });
  // A call needs a round trip to the leader, and one from there to at least one other server.
  if (lone.packets < 4 * lone.calls || lone.syncs < minSyncsPerCall * lone.calls)
    throw new Error(`${side.name} escapes the delays: ${JSON.stringify(lone)}`);
  const busy = await countDuring(side);
  const figures = [
    ['p50 of a lone call', lone.p50, 'ms'],
    ['delayed syncs per lone call', lone.syncs / lone.calls, ''],
    ['mean delay of a packet', busy.packetUs / busy.packets, 'µs'],
    ...(minSyncsPerCall > 0 ? [['mean delay of a sync', busy.syncUs / busy.syncs, 'µs'] as const] : []),
    ['CPU time of the relay per item', (1000 * busy.cpuMs) / busy.calls, 'µs'],
  ] as const;
  for (const [what, value, unit] of figures) on.figure({ what: `${row}, ${side.name}: ${what}`, value, unit });
}
