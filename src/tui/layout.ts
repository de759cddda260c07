// Divides the screen into bands of rows, top to bottom. Pure.
import { banner } from './panels/banner.js';
import { loadPanelHeight } from './panels/load.js';
import { PANELS, sizeClass, type Panel } from './size.js';
import type { WatchState } from './model-state.js';

type BandKind =
  | 'tabs'
  | 'banner'
  | 'load'
  | 'load-line'
  | 'top'
  | 'lease'
  | 'nodes'
  | 'plain-nodes'
  | 'bottom'
  | 'plain-events'
  | 'detail'
  | 'help'
  | 'next';
export interface Band {
  kind: BandKind;
  height: number;
}

/** A frame, a heading and one row. */
const MIN_TABLE_HEIGHT = 4;
/** A title and two events. */
const MIN_EVENTS_HEIGHT = 3;
/** LEASE and CHAIN with their frames. In a lower band they lose the bottom border. */
export const MIN_TOP_HEIGHT = 5;
const LOAD_LINE: Band = { kind: 'load-line', height: 1 };

/** Whether what is shown needs the newest entries to be read. */
export function wantsEntries(state: WatchState): boolean {
  return state.ui.detail?.of === 'height' || panelsOf(state).includes('agreement');
}

/** Keys go to one of these panels. In a hidden panel a key would have no visible effect. */
export function panelsOf(state: WatchState): readonly Panel[] {
  const kind = sizeClass(state.size);
  if (kind === 'tiny' || kind === 'line') return ['nodes'];
  if (kind === 'small') return ['lease', 'nodes', 'events'];
  const bottom = panelBands(state).find((band) => band.kind === 'bottom')?.height ?? 0;
  return PANELS.filter((panel) => panel !== 'agreement' || tablesHeight(state, bottom) > 0);
}

/**
 * The rows of the last band that go to SEQUENCERS and AGREEMENT. EVENTS gets the rest, at full width. 0: the band is
 * too low for that, so SEQUENCERS and EVENTS are side by side.
 */
export function tablesHeight(state: WatchState, height: number): number {
  if (height < MIN_TABLE_HEIGHT + MIN_EVENTS_HEIGHT) return 0;
  const { sequencers = [], absent = [] } = state.data.view ?? {};
  // While the nodes agree, the rows of AGREEMENT only repeat each other, and the events make better use of the room.
  const isOfInterest = state.ui.panel === 'agreement' || hasDisagreement(state.data.view);
  const agreement = Math.min(Math.floor(height / 2), isOfInterest ? Infinity : MIN_TABLE_HEIGHT + 2);
  const wanted = Math.max(sequencers.length + absent.length + 3, agreement);
  return Math.max(MIN_TABLE_HEIGHT, Math.min(wanted, height - MIN_EVENTS_HEIGHT - 1));
}

function hasDisagreement(view: WatchState['data']['view']): boolean {
  return view !== null && (view.conflicts.length > 0 || view.nodes.some((node) => node.firstDivergentHeight !== null));
}

export function bands(state: WatchState): Band[] {
  const { ui } = state;
  const kind = sizeClass(state.size);
  if (kind === 'line' || (!ui.help && ui.detail === null)) return panelBands(state);
  const head = headOf(state);
  return [...head, { kind: ui.help ? 'help' : 'detail', height: bodyOf(state, head) }, { kind: 'next', height: 1 }];
}

function headOf(state: WatchState): Band[] {
  const { rows, columns } = state.size;
  const maxRows = rows >= 30 ? 6 : rows >= 24 ? 4 : rows >= 16 ? 2 : 1;
  const height =
    sizeClass(state.size) === 'tiny' ? 1 : banner(state, { colour: false, unicode: false }, columns, maxRows).length;
  return [...(state.tabs.length > 1 ? [{ kind: 'tabs', height: 1 } as const] : []), { kind: 'banner', height }];
}

/** The rows between the head and the line with the next command. */
function bodyOf({ size }: WatchState, head: readonly Band[]): number {
  return Math.max(1, size.rows - 1) - head.reduce((sum, band) => sum + band.height, 0) - 1;
}

/** The panels, whether or not a detail covers them now. */
function panelBands(state: WatchState): Band[] {
  const kind = sizeClass(state.size);
  if (kind === 'line') return [{ kind: 'banner', height: 1 }];
  const head = headOf(state);
  const next: Band = { kind: 'next', height: 1 };
  const body = bodyOf(state, head);
  const nodes = state.data.nodes.length;
  if (kind === 'tiny') return [...head, { kind: 'plain-nodes', height: body }, next];
  if (kind === 'small') {
    const lease = 2;
    const middle = Math.max(4, Math.min(nodes + 3, body - lease - 3));
    return [
      ...head,
      { kind: 'lease', height: lease },
      { kind: 'nodes', height: middle },
      { kind: 'plain-events', height: body - lease - middle },
      next,
    ];
  }
  const load: Band = kind === 'full' ? { kind: 'load', height: loadPanelHeight(state.size.rows) } : LOAD_LINE;
  const rest = body - load.height;
  const isTight = rest - MIN_TOP_HEIGHT - (nodes + 3) < MIN_TABLE_HEIGHT + MIN_EVENTS_HEIGHT;
  const top = kind === 'normal' ? MIN_TOP_HEIGHT - (isTight ? 1 : 0) : 8;
  const least = kind === 'normal' ? 4 : kind === 'large' ? 6 : 2 * MIN_TABLE_HEIGHT;
  const middle = Math.max(4, Math.min(nodes + 3, rest - top - least));
  return [
    ...head,
    load,
    { kind: 'top', height: top },
    { kind: 'nodes', height: middle },
    { kind: 'bottom', height: rest - top - middle },
    next,
  ];
}
