// One frame as text, made from two probes of all nodes, as in `seq status`.
import type { Redact } from '../core/inspect/report/history.js';
import { pollerOf, type WatchedLane } from './loop.js';
import { frame } from './frame.js';
import type { Size } from './size.js';
import type { Theme } from './theme.js';
import { type WatchState, INITIAL_UI } from './model-state.js';

export interface OnceOptions extends WatchedLane {
  clean: Redact;
  size: Size;
  theme: Theme;
}

export async function watchOnce(options: OnceOptions): Promise<{ text: string; state: WatchState }> {
  const { poller, state } = pollerOf(options, { size: options.size, intervalMs: INITIAL_UI.intervalMs });
  await poller.first();
  await poller.readTimeline(options.clean);
  poller.stop();
  const rows = frame(state(), options.theme).map((row) => row.trimEnd());
  return { text: `${rows.join('\n')}\n`, state: state() };
}
