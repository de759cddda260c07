// The demo of a fleet. The lines of a file are dealt out to many lanes, and all lanes are written at once. The process
// that leads most of them is killed under that load. Then every lane is read from the nodes and compared with its
// lines. Each lane gets its lines in three parts: one before the kill, one that is under way at the kill, one after it.
import { setMaxListeners } from 'node:events';
import { seq } from '../../core/errors/steps.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import type { OpenLane } from '../../core/change/lanes/lane-nodes.js';
import { mapConcurrently } from '../../core/base/concurrency.js';
import { systemRandom } from '../../core/base/system-clock.js';
import { submitItems } from '../../core/submit/submit.js';
import { labKill } from '../act.js';
import { compareItems } from '../compare.js';
import { alongside, gate, haveSuccessor, readBack, type DemoOptions } from '../demo.js';
import { laneNames, urlOf } from '../plan.js';
import { waitUntil } from '../processes.js';
import { readState, type LabState } from '../state.js';
import { fleetLimitMs, sharesOf, waitForLeaders, type Leaders } from './leaders.js';

interface FleetDemoOptions extends Pick<DemoOptions, 'directory' | 'file' | 'report' | 'signal'> {
  lanes: number;
  openLane: OpenLane;
}

export interface FleetDemoReport {
  file: { path: string; bytes: number };
  lanes: number;
  /** Read back from the nodes, over all lanes. */
  items: number;
  /** `inFlight`: lines of its lanes that were released for sending and had no receipt. */
  killed: { name: string; pid: number; lanes: number; inFlight: number };
  successors: { name: string; lanes: number }[];
  /** Over the lanes of the killed process: from the kill to the first receipt of a later epoch. */
  gap: { p50Ms: number; maxMs: number; leaseMs: number };
  lost: number;
  duplicates: number;
  /** The lanes whose items are not their lines, byte for byte and in order. */
  differing: string[];
  startedFirst: string[];
}

/** One lane's submission, which goes on beside the others. */
interface Load {
  lane: string;
  lines: Uint8Array[];
  acknowledged: number;
  firstHeight: number;
  /** One entry for each batch of receipts. */
  receipts: { epoch: number; atMs: number }[];
}

const PARTS = 3;
const READ_LIMIT_MS = 5000;
const READ_AT_ONCE = 16;

/**
 * The lab, if it has at least the given number of lanes. Throws SeqError: 66 without a lab, 76 for a lab with fewer.
 */
export function labWithLanes(directory: string, lanes: number): LabState {
  const state = readState(directory);
  const has = state?.settings.lanes ?? 0;
  if (state !== null && has >= lanes) return state;
  throw new SeqError({
    ...(state === null
      ? { code: 'NO_LAB', exit: EXIT.notFound, message: 'there is no lab' }
      : { code: 'LAB_DIFFERS', exit: EXIT.precondition, message: `the lab has ${has} lanes, not ${lanes}` }),
    why: 'the demo needs a running lab with at least the requested number of lanes',
    changed: 'nothing',
    next: [...(state !== null && has === 0 ? [seq('lab down')] : []), seq('lab up', { lanes })],
  });
}

export async function fleetDemo(options: FleetDemoOptions): Promise<FleetDemoReport> {
  const { directory, file, report, signal } = options;
  const startedFirst = await haveSuccessor(options);
  const state = labWithLanes(directory, options.lanes);
  const loads = deal(file.lines, laneNames(options.lanes));
  const prefix = `demo-${systemRandom.hex(6)}`;
  report(`${file.path}: ${sum(loads, ({ lines }) => lines.length)} lines go to ${loads.length} lanes`);
  const { killed, atMs, before, struck } = await killUnderLoad(options, { state, loads, prefix });
  const gaps = struck
    .map(({ lane, receipts }) => receipts.find((one) => one.atMs > atMs && one.epoch > before.get(lane)!.epoch))
    .map((first) => Math.round(first!.atMs - atMs))
    .sort((a, b) => a - b);
  report('every line is acknowledged; reading each lane back from the nodes');
  const compared = await mapConcurrently(loads, READ_AT_ONCE, async ({ lane, lines, firstHeight }) => {
    const from = { nodes: options.openLane(lane), nodeTimeoutMs: READ_LIMIT_MS, signal };
    return { lane, ...compareItems(lines, await readBack(from, prefix, firstHeight)) };
  });
  return {
    file: { path: file.path, bytes: file.bytes.length },
    lanes: loads.length,
    items: sum(compared, ({ read }) => read),
    killed,
    successors: sharesOf(await leadersOf(state, struck, signal)),
    gap: { p50Ms: gaps[Math.floor(gaps.length / 2)]!, maxMs: gaps.at(-1)!, leaseMs: state.settings.ttlMs },
    lost: sum(compared, ({ lost }) => lost),
    duplicates: sum(compared, ({ duplicates }) => duplicates),
    differing: compared.filter(({ identical }) => !identical).map(({ lane }) => lane),
    startedFirst,
  };
}

/** Submits all lines, and kills a process when the first receipt of the second part has come. */
async function killUnderLoad(
  { directory, report, signal: interrupted }: FleetDemoOptions,
  { state, loads, prefix }: { state: LabState; loads: Load[]; prefix: string },
) {
  // When one lane fails, the submissions of the others end too.
  const over = new AbortController();
  const signal = AbortSignal.any([interrupted, over.signal]);
  setMaxListeners(0, signal);
  const second = gate();
  const third = gate();
  const gates = [Promise.resolve(), second.opened, third.opened];
  const done = Promise.all(loads.map((load) => submit(load, { state, prefix, gates, signal })));
  const until = (what: string, isSo: () => boolean) =>
    alongside(
      done,
      waitUntil({ what, timeoutMs: fleetLimitMs(state), everyMs: 1, signal }, () => isSo() || undefined),
    );
  try {
    await until('the first batch of lines to be acknowledged in every lane', () =>
      loads.every((load) => load.acknowledged >= endOf(load, 1)),
    );
    const before = await leadersOf(state, loads, signal);
    const victim = sharesOf(before)[0]!;
    const struck = loads.filter(({ lane }) => before.get(lane)!.id === victim.name);
    second.open();
    await until('a receipt for the second batch of lines', () =>
      loads.some((load) => load.acknowledged > endOf(load, 1)),
    );
    const atMs = performance.now();
    const { pid } = await labKill(directory, victim.name, 'SIGKILL');
    const inFlight = sum(struck, (load) => endOf(load, 2) - load.acknowledged);
    third.open();
    report(`kill -9 ${victim.name} (pid ${pid}): it led ${victim.lanes} lanes, with ${inFlight} lines in flight`);
    await done;
    return { killed: { ...victim, pid, inFlight }, atMs, before, struck };
  } finally {
    over.abort();
  }
}

async function submit(
  load: Load,
  { state, prefix, gates, signal }: { state: LabState; prefix: string; gates: Promise<void>[]; signal: AbortSignal },
): Promise<void> {
  const sequencers = state.processes.filter(({ kind }) => kind === 'sequencer');
  async function* inParts(): AsyncGenerator<Buffer> {
    for (const [part, opened] of gates.entries()) {
      await opened;
      const lines = load.lines.slice(endOf(load, part), endOf(load, part + 1));
      yield Buffer.concat(lines.flatMap((line) => [line, Buffer.from('\n')]));
    }
  }
  await submitItems({
    urls: async () => sequencers.map((record) => `${urlOf(record)}/lanes/${load.lane}`),
    giveUpMs: fleetLimitMs(state),
    signal,
    plan: async () => ({ input: inParts(), binary: false, keyPrefix: prefix }),
    onReceipts: (_, receipts) => {
      if (receipts.length === 0) return;
      load.firstHeight ||= receipts[0]!.height;
      load.acknowledged += receipts.length;
      load.receipts.push({ epoch: receipts.at(-1)!.epoch, atMs: performance.now() });
    },
  });
}

/** Like cards. A short file is dealt again, until every lane has a line for each part. */
function deal(lines: readonly Uint8Array[], lanes: readonly string[]): Load[] {
  const loads = lanes.map((lane): Load => ({ lane, lines: [], acknowledged: 0, firstHeight: 0, receipts: [] }));
  for (let at = 0; at < Math.max(lines.length, PARTS * lanes.length); at += 1)
    loads[at % lanes.length]!.lines.push(lines[at % lines.length]!);
  return loads;
}

/** The number of lines in the first `parts` parts. */
function endOf({ lines }: Load, parts: number): number {
  return Math.floor((lines.length * parts) / PARTS);
}

function leadersOf(state: LabState, loads: readonly Load[], signal: AbortSignal): Promise<Leaders> {
  return waitForLeaders(
    state,
    loads.map(({ lane }) => lane),
    signal,
  );
}

function sum<T>(all: readonly T[], count: (one: T) => number): number {
  return all.reduce((total, one) => total + count(one), 0);
}
