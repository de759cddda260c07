// Probes without a screen, one after the other.
import { pause } from '../core/nodes/pause.js';
import type { Clock, NodePort } from '../core/base/ports.js';
import type { Judging } from './model-state.js';
import { initialState, reduce } from './model.js';
import { Poller, type PollOptions } from './poll.js';
import type { WatchState } from './model-state.js';
import type { Size } from './size.js';

export interface WatchedLane extends Pick<PollOptions, 'rediscover' | 'identified' | 'still'> {
  title: string;
  nodes: readonly NodePort[];
  limitMs: number;
  clock: Clock;
  summarize: Judging;
}

export interface LoopOptions extends WatchedLane {
  intervalMs: number;
  signal: AbortSignal;
  count?: number;
}

/** A poller, and the state that its probes have built so far. */
export function pollerOf(
  lane: WatchedLane,
  shown: { size: Size; intervalMs: number },
): { poller: Poller; state: () => WatchState } {
  const { title, still, nodes, summarize, clock } = lane;
  let state = initialState({ title, still, nodes, summarize, ...shown, at: clock.now(), wall: clock.wall() });
  const poller = new Poller({ ...lane, state: () => state, dispatch: (input) => void (state = reduce(state, input)) });
  return { poller, state: () => state };
}

export async function watchLoop(options: LoopOptions, onProbe: (state: WatchState) => Promise<void>): Promise<void> {
  const { intervalMs, clock, signal, count = Infinity } = options;
  const { poller, state } = pollerOf(options, { size: { columns: 80, rows: 24 }, intervalMs });
  try {
    await poller.first();
    for (let probes = 1; !signal.aborted; probes += 1) {
      await onProbe(state());
      if (probes >= count) return;
      await pause(clock, intervalMs, signal);
      if (!signal.aborted) await poller.poll();
    }
  } finally {
    poller.stop();
  }
}
