// The state of the screen: the latest readings, and where the operator is. `reduce` is the only way to change it. Pure.
import type { Reading } from './reading.js';

/** The name of a lane, or null for the fleet. */
export type Scope = string | null;

export interface Size {
  columns: number;
  rows: number;
}

export interface Route {
  /** A name in views/index.ts. */
  view: string;
  /** The default is the scope of the current page. */
  scope?: Scope;
  /** The node, sequencer, finding or event that the view shows. */
  id?: string;
  height?: number;
  /** A page of text opens at the first line that contains this. */
  find?: string;
}

export interface TableState {
  /** The id of a row. Without one the cursor stays on the top row, whichever that is. */
  selected?: string;
  filter?: string;
  sort?: number;
}

export interface Page extends Route {
  scope: Scope;
  /** The panel that gets the keys, where the view has several. */
  focus?: string;
  /** By title. */
  tables: Readonly<Record<string, TableState>>;
}

export interface Prompt {
  text: string;
  /** Enter was pressed, and the target is being looked up. */
  isBusy?: boolean;
  /** Why the text led nowhere. */
  refusal?: string;
}

export interface WatchState {
  title: string;
  /** What the command line names: the fleet, or one lane for each tab. */
  roots: readonly Scope[];
  isBundle: boolean;
  allowsActions: boolean;
  size: Size;
  /** Undefined while each source has its default. */
  intervalMs: number | undefined;
  /** On the monotonic clock. */
  now: number;
  readings: ReadonlyMap<Scope, Reading>;
  /** The nodes for which an overdue reading is waiting. */
  awaitedNodes?: readonly string[];
  frozen: ReadonlyMap<Scope, Reading> | null;
  marks: ReadonlyMap<Scope, Reading>;
  /** Enter pushes a page and Esc pops one. The first page is an overview. */
  stack: readonly Page[];
  /** The title of the table whose filter is being typed. */
  typing: string | null;
  prompt: Prompt | null;
  message: { text: string; at: number } | null;
}

export type WatchAction =
  | { type: 'reading'; scope: Scope; reading: Reading }
  | { type: 'closed'; scope: Scope }
  | { type: 'tick'; awaitedNodes: readonly string[] }
  | { type: 'resize'; size: Size }
  | { type: 'open'; route: Route }
  /** Shows a view of the menu, directly above the nearest overview or above that of the fleet. */
  | { type: 'jump'; view: string; prefersFleet?: boolean }
  /** Shows the overview of a lane, and closes the lane that was open before. */
  | { type: 'lane'; scope: string }
  | { type: 'prompt'; prompt: Prompt | null }
  | { type: 'back' }
  | { type: 'tab'; by: number }
  | { type: 'focus'; id: string }
  | { type: 'table'; title: string; change: TableState; isTyping?: boolean }
  /** It continues the filter or the prompt that is being typed, and is ignored anywhere else. */
  | { type: 'paste'; text: string }
  | { type: 'freeze' }
  | { type: 'mark' }
  | { type: 'interval'; intervalMs: number }
  | { type: 'message'; text: string };

export type WatchSetup = Pick<WatchState, 'title' | 'roots' | 'isBundle' | 'allowsActions' | 'size' | 'intervalMs'>;

const MESSAGE_MS = 4000;
export const MAX_FILTER_LENGTH = 60;
const MAX_PROMPT_LENGTH = 300;

export function initialState(setup: WatchSetup): WatchState {
  const stack = [{ view: 'overview', scope: setup.roots[0]!, tables: {} }];
  return {
    ...setup,
    now: 0,
    readings: new Map(),
    frozen: null,
    marks: new Map(),
    stack,
    typing: null,
    prompt: null,
    message: null,
  };
}

export function currentPage({ stack }: WatchState): Page {
  return stack.at(-1)!;
}

export function isInFleet({ stack }: WatchState): boolean {
  return stack.some(({ scope }) => scope === null);
}

export function hasTabs(state: WatchState): boolean {
  return state.roots.length > 1 && !isInFleet(state) && state.roots.includes(currentPage(state).scope);
}

export function isTyping({ typing, prompt }: WatchState): boolean {
  return typing !== null || prompt !== null;
}

export function appendToPrompt({ text }: Prompt, added: string): Prompt {
  return { text: [...(text + added)].slice(0, MAX_PROMPT_LENGTH).join('') };
}

export function shownReading(state: WatchState): Reading | undefined {
  const { scope } = currentPage(state);
  return state.frozen?.get(scope) ?? state.readings.get(scope);
}

export function reduce(state: WatchState, action: WatchAction, now: number): WatchState {
  const change = changeOf(state, action, now);
  const keepsMessage = !change.stack && state.message !== null && now - state.message.at < MESSAGE_MS;
  return { ...state, now, message: keepsMessage ? state.message : null, ...change };
}

function changeOf(state: WatchState, action: WatchAction, now: number): Partial<WatchState> {
  const { stack, roots, readings } = state;
  const page = currentPage(state);
  switch (action.type) {
    case 'reading':
      return { readings: new Map(readings).set(action.scope, action.reading) };
    case 'closed':
      return { readings: new Map([...readings].filter(([scope]) => scope !== action.scope)) };
    case 'tick':
      return { awaitedNodes: action.awaitedNodes };
    case 'resize':
      return { size: action.size };
    case 'open':
      // One height replaces another, so that Esc leaves the blocks however many were visited.
      return { stack: pushPage(page.height && action.route.height ? stack.slice(0, -1) : stack, action.route) };
    case 'lane': {
      const overview = { view: 'overview', scope: action.scope };
      if (roots.includes(action.scope)) return { stack: [{ ...overview, tables: {} }] };
      const fleet = stack.findIndex(({ scope }) => scope === null);
      return { stack: pushPage(stack.slice(0, Math.max(0, fleet) + 1), overview) };
    }
    case 'prompt':
      return { prompt: action.prompt };
    case 'jump': {
      const fleet = action.prefersFleet ? stack.findIndex(({ scope }) => scope === null) : -1;
      const base = fleet >= 0 ? fleet : stack.findLastIndex(({ view }) => view === 'overview');
      return { stack: pushPage(stack.slice(0, base + 1), { view: action.view }) };
    }
    case 'back':
      return { stack: stack.length > 1 ? stack.slice(0, -1) : stack };
    case 'tab': {
      const scope = roots.at((roots.indexOf(page.scope) + action.by) % roots.length)!;
      const lists = stack.filter(({ id, height }) => id === undefined && height === undefined);
      return !hasTabs(state) ? {} : { stack: lists.map((one) => ({ ...one, scope })) };
    }
    case 'focus':
      return { stack: stack.with(-1, { ...page, focus: action.id }) };
    case 'table': {
      const tables = { ...page.tables, [action.title]: { ...page.tables[action.title], ...action.change } };
      return { stack: stack.with(-1, { ...page, tables }), typing: action.isTyping ? action.title : null };
    }
    case 'paste': {
      if (state.prompt) return { prompt: appendToPrompt(state.prompt, action.text) };
      const title = state.typing;
      if (title === null) return { message: { text: 'pasted text is ignored; press / or : first', at: now } };
      const filter = [...((page.tables[title]?.filter ?? '') + action.text)].slice(0, MAX_FILTER_LENGTH).join('');
      return changeOf(state, { type: 'table', title, change: { filter, selected: undefined }, isTyping: true }, now);
    }
    case 'freeze':
      return { frozen: state.frozen ? null : readings };
    case 'mark':
      return { marks: state.frozen ?? readings };
    case 'interval':
      return { intervalMs: action.intervalMs };
    case 'message':
      return { message: { text: action.text, at: now } };
  }
}

/** Pages link to each other, so a page that is open already is returned to. */
function pushPage(stack: readonly Page[], route: Route): Page[] {
  const page: Page = { scope: stack.at(-1)!.scope, ...route, tables: {} };
  const index = stack.findIndex((other) => pageKey(other) === pageKey(page));
  return index < 0 ? [...stack, page] : stack.slice(0, index + 1);
}

export function pageKey({ view, scope, id, height, find }: Page): string {
  return JSON.stringify([view, scope, id, height, find]);
}
