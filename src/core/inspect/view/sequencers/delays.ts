// Where noticeable time goes, on any sequencer, while no finding says so. These are measurements, which a healthy
// cluster with distant nodes has too. Pure.
import type { LoadSummary } from '../../../ports/load.js';
import { activeLeader, type Leadership } from '../nodes/leader-view.js';
import { answerWaitMs, latencyText } from './lane-load.js';
import type { SequencerRow } from './presence.js';

export interface Delay {
  what: string;
  ms: number;
}

const MIN_DELAY_MS = 50;
/** The event loop reports its worst delay, and not the median. */
const MIN_STALL_MS = 150;
/** On a busy host, a sync on a healthy disk also waits for the CPU. */
const MIN_SYNC_MS = 150;
/** A shorter window is that of a process that has just started. */
const MIN_WINDOW_MS = 5000;
const MAX_SHOWN = 2;

export function findDelays(view: Leadership): Delay[] {
  const leader = activeLeader(view);
  return view.sequencers
    .flatMap((one) => (one.alive ? [...roundTrips(one), ...stages(one, leader)] : []))
    .filter(({ ms }) => ms >= MIN_DELAY_MS);
}

/** The longest ones. Of those that several lanes have measured, the worst counts. */
export function longestDelays(delays: readonly Delay[]): Delay[] {
  const sorted = delays.toSorted((a, b) => b.ms - a.ms);
  return sorted.filter(({ what }, i) => sorted.findIndex((one) => one.what === what) === i).slice(0, MAX_SHOWN);
}

export function delaysText(delays: readonly Delay[]): string {
  return longestDelays(delays)
    .map(({ what, ms }) => `${what} ${latencyText(ms)}`)
    .join('; ');
}

function roundTrips({ id, links = [], load }: SequencerRow): Delay[] {
  const unreported = links.filter(({ node }) => !load?.slowNodes.includes(node));
  const ms = Math.max(0, ...unreported.map(({ rttMs }) => rttMs));
  const nodes = unreported.filter(({ rttMs }) => rttMs > ms / 2).map(({ node }) => node);
  return nodes.length === 0 ? [] : [{ what: `round trip from ${id} to ${nodes.join(', ')}`, ms }];
}

function stages({ id, load }: SequencerRow, leader: SequencerRow | undefined): Delay[] {
  if (load === undefined || load.itemsPerSecond === 0 || load.windowMs < MIN_WINDOW_MS || load.sustained.cpu) return [];
  const { latency, sustained } = load;
  const stallMs = load.eventLoopDelayMs ?? 0;
  const syncMs = latency.sync?.p50Ms ?? 0;
  const childMs = (latency.child?.p50Ms ?? 0) + (latency.result?.p50Ms ?? 0);
  const delays = [
    {
      what: `disk sync of ${id} up to`,
      ms: sustained.disk || syncMs < Math.max(MIN_SYNC_MS, stallMs) ? 0 : latency.sync!.p99Ms,
    },
    // A follower's results also wait for its links and its disk.
    { what: `child process of ${id}`, ms: sustained.child || id !== leader?.id ? 0 : childMs },
    { what: `forwarding from ${id}`, ms: forwardingOverheadMs(load, leader?.load) },
  ];
  // Every stage looks slow to a process that does not run.
  return [
    ...delays.filter(({ ms }) => ms > stallMs),
    ...(stallMs < MIN_STALL_MS ? [] : [{ what: `event loop of ${id} blocked up to`, ms: stallMs }]),
  ];
}

function forwardingOverheadMs({ latency }: LoadSummary, leader: LoadSummary | undefined): number {
  const forwardMs = latency.forward?.p50Ms ?? 0;
  if (leader?.latency.receipt === undefined) return 0;
  // The percentiles are estimates, and requests wait unmeasured in the sockets of a leader that does not run.
  if (forwardMs < 1.1 * answerWaitMs(leader) + (leader.eventLoopDelayMs ?? 0)) return 0;
  return forwardMs - leader.latency.receipt.p50Ms - (leader.latency.result?.p50Ms ?? 0);
}
