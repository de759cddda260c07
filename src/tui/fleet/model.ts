// What the screen of a fleet knows, and what a reading or a key changes. Pure. Only `run` can change the cluster.
import {
  LANE_ORDERS,
  rateOf,
  type Overview,
  type LaneOrder,
  type LaneRow,
} from '../../core/inspect/survey/overview.js';
import { stepLines, type Aim, type StepLine } from '../../core/base/step-lines.js';
import type { NextStep } from '../../core/base/steps.js';
import type { TimelineEntry } from '../../core/inspect/report/timeline.js';
import { suggestedAction, type Action } from '../action.js';
import { loadSample, type LoadSeries } from '../model-load.js';
import { push } from '../model-series.js';
import type { Key } from '../model-ui.js';
import type { Size } from '../size.js';

export interface Reading {
  survey: Overview;
  /** How its next steps name the cluster. */
  aim: Aim;
  /** When it ended, on the monotonic clock. */
  at: number;
  /** How often a lane was seen to get another leader since the watch began. */
  moves: number;
  /** The last leader that was seen in each lane. */
  leaders: ReadonlyMap<string, string>;
  loads: LoadSeries;
  /** Newest first. */
  timeline: readonly TimelineEntry[];
}

export interface FleetState {
  title: string;
  size: Size;
  now: number;
  wall: number;
  intervalMs: number;
  /** Null before the first one. */
  reading: Reading | null;
  frozen: Reading | null;
  order: LaneOrder;
  filter: string;
  typing: boolean;
  /** What covers the panels. */
  overlay: 'help' | 'load' | 'events' | null;
  allowsActions: boolean;
  /** The cursor stays on this lane when the order changes. Null: on the first row, whichever lane that is. */
  chosen: string | null;
  /** A message in place of the next command. '' without one. */
  told: string;
}

export type FleetEffect =
  | Action
  | { do: 'quit' | 'interrupt' | 'suspend' | 'redraw' | 'probe' }
  | { do: 'open'; lane: string }
  | { do: 'copy'; text: string };

const ORDERS = Object.keys(LANE_ORDERS) as LaneOrder[];
const CONTROL = { 'ctrl-c': 'interrupt', 'ctrl-z': 'suspend', 'ctrl-l': 'redraw' } as const;
const OVERLAYS = { '?': 'help', l: 'load', e: 'events' } as const;
const STEPS: Record<string, number> = {
  j: 1,
  down: 1,
  pagedown: 10,
  G: Infinity,
  end: Infinity,
  k: -1,
  up: -1,
  pageup: -10,
  g: -Infinity,
  home: -Infinity,
};

export function initialFleet(given: Pick<FleetState, 'title' | 'size' | 'now' | 'wall' | 'intervalMs'>): FleetState {
  const ui = { order: 'trouble', filter: '', typing: false, overlay: null, chosen: null, told: '' } as const;
  return { ...given, ...ui, allowsActions: false, reading: null, frozen: null };
}

/** Rates and changes of leader come from the comparison with the reading before. */
export function nextReading(before: Reading | null, survey: Overview, at: number, aim: Aim = {}): Reading {
  const heights = new Map(before?.survey.lanes.map(({ name, height }) => [name, height]));
  const leaders = new Map<string, string>();
  let moves = before?.moves ?? 0;
  const lanes = survey.lanes.map((row) => {
    const former = before?.leaders.get(row.name);
    const leader = row.leader ?? former;
    if (leader !== undefined) leaders.set(row.name, leader);
    if (former !== undefined && leader !== former) moves += 1;
    const height = heights.get(row.name) ?? null;
    return height === null || row.height === null
      ? row
      : { ...row, rate: rateOf(row.height - height, at - before!.at) };
  });
  const open = lanes.filter(({ state }) => state === 'open').map(({ load }) => load);
  const loads = push(before?.loads ?? [], loadSample(open, survey.sequencers));
  return { survey: { ...survey, lanes }, aim, at, moves, leaders, loads, timeline: before?.timeline ?? [] };
}

export function shownReading({ frozen, reading }: FleetState): Reading | null {
  return frozen ?? reading;
}

/** The rows of the list, and the index of the cursor in them. */
export function listed(state: FleetState): { rows: LaneRow[]; cursor: number } {
  const filter = state.filter.toLowerCase();
  const fits = ({ name, leader, verdict, reasonCode }: LaneRow): boolean =>
    filter === '' || `${name} ${leader ?? ''} ${verdict} ${reasonCode}`.toLowerCase().includes(filter);
  const rows = (shownReading(state)?.survey.lanes ?? []).filter(fits).sort(LANE_ORDERS[state.order]);
  return {
    rows,
    cursor: Math.max(
      0,
      rows.findIndex(({ name }) => name === state.chosen),
    ),
  };
}

/** The steps for the lane under the cursor if it is in trouble, else those for the whole. */
export function suggestedSteps(state: FleetState): readonly NextStep[] {
  const { rows, cursor } = listed(state);
  const own = rows[cursor]?.next ?? [];
  return own.length > 0 ? own : (shownReading(state)?.survey.whole.next ?? []);
}

export function stepsOf(state: FleetState): StepLine[] {
  return stepLines(suggestedSteps(state), shownReading(state)?.aim);
}

/** What the key `a` would do now. */
export function fleetAction(state: FleetState): ReturnType<typeof suggestedAction> {
  const { allowsActions, frozen, reading } = state;
  return suggestedAction({ allowsActions, isFrozen: frozen !== null, steps: suggestedSteps(state), aim: reading?.aim });
}

/** A key changes the state, or has an effect. */
export function pressFleet(state: FleetState, key: Key): Partial<FleetState> | FleetEffect {
  if (key in CONTROL) return { do: CONTROL[key as keyof typeof CONTROL] };
  if (state.typing) return typed(state, key);
  const { rows, cursor } = listed(state);
  if (key in STEPS) {
    const to = Math.min(rows.length - 1, cursor + STEPS[key]!);
    return { chosen: to > 0 ? rows[to]!.name : null };
  }
  switch (key) {
    case 'q':
      return { do: 'quit' };
    case 'r':
      return { do: 'probe' };
    case 'enter':
      return state.overlay || rows.length === 0 ? {} : { do: 'open', lane: rows[cursor]!.name };
    case 'escape':
      return state.overlay ? { overlay: null } : { filter: '', chosen: null };
    case '?':
    case 'l':
    case 'e':
      return { overlay: state.overlay === OVERLAYS[key] ? null : OVERLAYS[key] };
    case 'a': {
      const action = fleetAction(state);
      return 'do' in action ? action : { told: action.refusal };
    }
    case '/':
      return { typing: true, chosen: null };
    case 's':
      return { order: ORDERS[(ORDERS.indexOf(state.order) + 1) % ORDERS.length]!, chosen: null };
    case ' ':
      return { frozen: state.frozen === null ? state.reading : null };
    case 'y': {
      const text = stepsOf(state).find(({ label }) => label === 'next')?.text;
      return text === undefined ? { told: 'there is no command to copy' } : { do: 'copy', text };
    }
    default:
      return {};
  }
}

function typed({ filter }: FleetState, key: Key): Partial<FleetState> {
  if (key === 'enter') return { typing: false };
  if (key === 'escape') return { typing: false, filter: '' };
  if (key === 'backspace') return { filter: filter.slice(0, -1) };
  // Longer keys are names, such as `up`.
  return key.length === 1 ? { filter: (filter + key).slice(0, 60) } : {};
}
