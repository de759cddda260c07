// `seq watch --once`: one frame of the same components, as text.
import { renderToString } from 'ink';
import { App } from './app.js';
import type { Reading } from './model/reading.js';
import type { Scope, WatchSetup } from './model/state.js';
import { Store } from './store.js';
import { applyTheme, type Theme } from './terminal/theme.js';

interface FrameOptions extends Pick<WatchSetup, 'title' | 'isBundle' | 'size'> {
  scope: Scope;
  theme: Theme;
}

export function renderOnce(reading: Reading | undefined, { scope, theme, ...setup }: FrameOptions): string {
  const clock = { now: () => reading?.at ?? 0 };
  const store = new Store({ ...setup, roots: [scope], allowsActions: false, intervalMs: undefined }, clock);
  if (reading) store.dispatch({ type: 'reading', scope, reading });
  return `${applyTheme(renderToString(<App store={store} />, setup.size), theme)}\n`;
}
