// The schedule of a lane that has its process to itself: timers are plain, and nothing queues. It knows other
// sequencers only by their presence records. It starts no timer of its own, so there is nothing to stop.
import type { Timing } from '../timings/config.js';
import type { Clock } from '../ports/ports.js';
import { factOf } from '../format/heartbeat/presence.js';
import type { NodeView } from '../protocol/types.js';
import type { Cancel, Schedule } from '../ports/schedule.js';
import { laneTimes, TIMES } from '../timings/times.js';

export interface LoneScheduleOptions {
  id: string;
  priority: number;
  clock: Clock;
  timing: Timing;
}

export function loneSchedule({ id, priority, clock, timing }: LoneScheduleOptions): Schedule {
  const times = laneTimes(timing);
  let ranAt = clock.now();
  let restDueAt = -Infinity;

  // The lane's presence record is written on a beat every poll, so beats show that timers run.
  const beat = (run: () => void, afterMs = 0): Cancel =>
    clock.after(afterMs, () => {
      ranAt = clock.now();
      run();
    });

  // A lane asks again whenever its term has news. That must not postpone the extension of its lease.
  const restBeat = (run: () => void): Cancel => {
    if (restDueAt === -Infinity) restDueAt = clock.now() + times.restMs;
    return clock.after(Math.max(0, restDueAt - clock.now()), () => {
      restDueAt = -Infinity;
      run();
    });
  };

  return {
    times,
    // About a quarter of an hour at four blocks a second, and less than 1 MiB.
    tracedBlocks: 4096,
    routineHandOvers: false,
    beat,
    restBeat,
    tick: beat,
    probe: atOnce,
    announce: atOnce,
    termLog: atOnce,
    regain: atOnce,
    promotion: (run) => atOnce(() => run(() => {})),
    largeBlock: (items, run) => atOnce(() => run(items)),
    readmits: () => {},
    isBusy: () => false,
    turnMs: (views) => followersAhead(views, id, priority) * TIMES.turnMs,
    isStandby: () => false,
    isGone: () => false,
    recordId: (own) => own,
    loopAgeMs: () => clock.now() - ranAt,
  };
}

function atOnce(run: () => unknown): Cancel {
  run();
  return () => {};
}

/**
 * How many ready followers come before `id`: the lower priority number first, then by id. Only those that announce
 * themselves count, so the only ready follower never waits, whatever its priority.
 */
function followersAhead(views: readonly NodeView[], id: string, priority: number): number {
  const ahead = new Set<string>();
  for (const other of views.flatMap((view) => view.sequencers)) {
    if (other.id === id || other.role === 'leader' || other.role === 'stopping' || !factOf(other, 'ready')) continue;
    if (factOf(other, 'cordoned')) continue;
    const theirs = factOf(other, 'priority') ?? 0;
    if (theirs < priority || (theirs === priority && other.id < id)) ahead.add(other.id);
  }
  return ahead.size;
}
