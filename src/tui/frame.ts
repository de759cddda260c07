// Draws the bands of the layout as rows of text. Pure, so that `--once`, the live screen and the soak test draw the
// same. A frame has one row less than the terminal, and each row is exactly as wide as the terminal. There is never a
// "too small" message: on a small screen the most important bands remain.
import { bands, MIN_TOP_HEIGHT, tablesHeight, type Band } from './layout.js';
import { banner, nextLine } from './panels/banner.js';
import { beside, box } from './panels/box.js';
import { chainRows } from './panels/chain.js';
import { detailRows, detailTitle, helpRows } from './panels/detail.js';
import { leaseLines, leaseRows } from './panels/lease.js';
import { agreementRows, eventRows, sequencerRows } from './panels/lists.js';
import { loadLine, loadRows } from './panels/load.js';
import { nodeRows, plainNodeRows } from './panels/nodes.js';
import { tabsLine } from './panels/tabs.js';
import type { Theme } from './theme.js';
import { shown, type WatchState } from './model-state.js';

const LOW_BOX_ROWS = 6;

function bandRows(band: Band, state: WatchState, theme: Theme): string[] {
  const width = state.size.columns;
  const { height } = band;
  const { panel } = state.ui;
  const boxed = (
    title: string,
    focused: boolean,
    outer: number,
    draw: (inner: number, lines: number) => string[] | { rows: string[]; note: string },
    tall = height,
  ): string[] => {
    const drawn = draw(outer - 4, tall - 2);
    const { rows, note } = Array.isArray(drawn) ? { rows: drawn, note: '' } : drawn;
    return box(theme, rows, { title, width: outer, height: tall, focused, note: note === '' ? '' : `(${note})` });
  };
  const left = Math.floor(width / 2);
  const sequencersWide = width >= 120 ? left : Math.floor(width * 0.48);
  switch (band.kind) {
    case 'banner':
      return banner(state, theme, width, height);
    case 'tabs':
      return [tabsLine(state, theme, width)];
    case 'next':
      return [nextLine(state, theme, width)];
    case 'lease':
      return leaseLines(state, theme, width);
    case 'plain-events':
      return eventRows(state, theme, width, height).rows;
    case 'load':
      return boxed('LOAD', false, width, (w, h) => loadRows(shown(state).loads, theme, w, h));
    case 'load-line':
      return [loadLine(shown(state).loads, theme, width)];
    case 'top': {
      const tall = Math.max(height, MIN_TOP_HEIGHT);
      return beside(
        boxed('LEASE', panel === 'lease', left, (w, h) => leaseRows(state, theme, w, h), tall),
        boxed('CHAIN', panel === 'chain', width - left, (w, h) => chainRows(state, theme, w, h), tall),
      );
    }
    case 'nodes':
      return boxed('NODES', panel === 'nodes', width, (w, h) => nodeRows(state, theme, w, h));
    case 'plain-nodes':
      return plainNodeRows(state, theme, width, height);
    case 'bottom': {
      const events = (outer: number, tall: number): string[] =>
        boxed('EVENTS', panel === 'events', outer, (w, h) => eventRows(state, theme, w, h), tall);
      const sequencers = (tall: number): string[] =>
        boxed('SEQUENCERS', panel === 'sequencers', sequencersWide, (w, h) => sequencerRows(state, theme, w, h), tall);
      // While the operator scrolls through the events, they take the whole band.
      if (panel === 'events') return events(width, height);
      const tables = tablesHeight(state, height);
      const right = width - sequencersWide;
      if (tables === 0) return beside(sequencers(height), events(right, height));
      const agreement = boxed(
        'AGREEMENT',
        panel === 'agreement',
        right,
        (w, h) => agreementRows(state, theme, w, h),
        tables,
      );
      // A low box drops its bottom border for one more event.
      const rest = height - tables;
      return [...beside(sequencers(tables), agreement), ...events(width, rest < LOW_BOX_ROWS ? rest + 1 : rest)];
    }
    case 'detail':
      return boxed(state.ui.detail === null ? '' : detailTitle(state.ui.detail), true, width, (w, h) =>
        detailRows(state, theme, w, h),
      );
    case 'help':
      return boxed('KEYS', true, width, (w, h) => helpRows(state, theme, w, h));
  }
}

/** Exactly as many rows as the height of the band. */
export function bandText(band: Band, state: WatchState, theme: Theme): string {
  const rows = bandRows(band, state, theme);
  return Array.from({ length: band.height }, (_, at) => rows[at] ?? ' '.repeat(state.size.columns)).join('\n');
}

export function frame(state: WatchState, theme: Theme): string[] {
  return bands(state).flatMap((band) => bandText(band, state, theme).split('\n'));
}
