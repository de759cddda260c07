// The background scrub of a host (docs/VERIFY.md). It runs the checks of `seq verify` in short steps, one lane at a
// time, so that its cost does not depend on the number of lanes. The store and the nodes each have a loop of their own.
import { pause } from '../../base/pause.js';
import type { ScrubbedCopy } from '../../lane/scrub-state.js';
import type { HostLog } from '../../ports/log.js';
import type { Clock } from '../../ports/ports.js';
import { TIMES } from '../../timings/times.js';
import type { HostedLane } from '../hosted-lane.js';

/** A lane with a long pass lets the others have their turn after this time, and saves its position. */
const TURN_MS = 30_000;
const BETWEEN_LANES_MS = 500;
const BETWEEN_ROUNDS_MS = 5000;

export interface ScrubContext {
  clock: Clock;
  log: HostLog;
  signal: AbortSignal;
  lanes(): HostedLane[];
}

export interface CopyScrub {
  readonly copy: ScrubbedCopy;
  /** Whether this process checks that copy of the lane now. */
  covers(lane: HostedLane): boolean;
  /** Advances the lane's pass, or begins one, and then rests for as long as the cost requires. False: it has ended. */
  step(lane: HostedLane): Promise<boolean>;
}

/** Runs until the signal is aborted. A process that has just started has more urgent work, so it waits first. */
export async function runScrubs(scrubs: readonly CopyScrub[], context: ScrubContext): Promise<void> {
  await pause(context.clock, TIMES.firstScrubMs, context.signal);
  await Promise.all(scrubs.map((scrub) => visitLanes(scrub, context)));
}

async function visitLanes(scrub: CopyScrub, context: ScrubContext): Promise<void> {
  const { clock, signal } = context;
  while (!signal.aborted) {
    for (const lane of context.lanes()) {
      if (!mayStep(scrub, lane, signal) || !lane.sequencer.scrub.isDue(scrub.copy)) continue;
      await takeTurn(scrub, lane, context);
      await pause(clock, BETWEEN_LANES_MS, signal);
    }
    const isUnderWay = (lane: HostedLane): boolean =>
      mayStep(scrub, lane, signal) && lane.sequencer.scrub.isDue(scrub.copy);
    if (!context.lanes().some(isUnderWay)) await pause(clock, BETWEEN_ROUNDS_MS, signal);
  }
}

async function takeTurn(scrub: CopyScrub, lane: HostedLane, { clock, log, signal }: ScrubContext): Promise<void> {
  const state = lane.sequencer.scrub;
  const endAt = clock.now() + TURN_MS;
  try {
    while (mayStep(scrub, lane, signal)) {
      if (!(await scrub.step(lane))) return;
      if (clock.now() >= endAt) return state.save();
    }
  } catch (error) {
    // A check that could not be made proves nothing, and the time of the last one shows that it is overdue.
    state.postpone(scrub.copy, TIMES.scrubRetryMs);
    const why = error instanceof Error ? error.message : String(error);
    log.line('debug', `the scrub of the ${scrub.copy} is postponed: ${why}`, { event: 'scrub', lane: lane.name });
  }
}

function mayStep(scrub: CopyScrub, lane: HostedLane, signal: AbortSignal): boolean {
  return !signal.aborted && lane.isRunning && scrub.covers(lane);
}

/** Of each copy, the oldest check among the lanes in which this process checks it. */
export function oldestVerified(lanes: readonly HostedLane[]): Record<ScrubbedCopy, number | undefined> {
  const oldest = (copy: ScrubbedCopy, covered: readonly HostedLane[]): number | undefined => {
    const atMs = covered.reduce(
      (min, { sequencer }) => Math.min(min, sequencer.scrub.verifiedAtMs(copy) ?? 0),
      Infinity,
    );
    return atMs > 0 && atMs < Infinity ? atMs : undefined;
  };
  return {
    store: oldest('store', lanes),
    nodes: oldest(
      'nodes',
      lanes.filter(({ sequencer }) => sequencer.holds),
    ),
  };
}
