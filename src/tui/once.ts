// One frame as text, made from two probes of all nodes, as in `seq status`.
import { hasDivergence } from '../core/inspect/view/forks.js';
import { headsBehind } from '../core/inspect/view/inspect.js';
import { pause } from '../core/nodes/pause.js';
import { pollerOf, type WatchedLane } from './loop.js';
import { frame } from './frame.js';
import type { Size } from './size.js';
import type { Theme } from './theme.js';
import { type WatchState, INITIAL_UI } from './model-state.js';

export interface OnceOptions extends WatchedLane {
  size: Size;
  theme: Theme;
}

/** One probe reads the committed block at a lagging head, the next reads that head itself, and the last shows both. */
const COMPARING_PROBES = 3;
/** Keeps those probes within the poller's limit of commands per second. */
const COMPARING_PAUSE_MS = 600;

export async function watchOnce(options: OnceOptions): Promise<{ text: string; state: WatchState }> {
  const { poller, state } = pollerOf(options, { size: options.size, intervalMs: INITIAL_UI.intervalMs });
  await poller.first();
  // `seq status` tells a diverged node from a lagging one at once. The poller needs further probes for that.
  for (let probes = 0; probes < COMPARING_PROBES; probes += 1) {
    const { view } = state().data;
    if (view === null || (headsBehind(view).length === 0 && !hasDivergence(view))) break;
    if (!options.still) await pause(options.clock, COMPARING_PAUSE_MS);
    await poller.poll();
  }
  poller.stop();
  const rows = frame(state(), options.theme).map((row) => row.trimEnd());
  return { text: `${rows.join('\n')}\n`, state: state() };
}
