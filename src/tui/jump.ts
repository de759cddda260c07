// What the prompt `:` does with its text: it goes to a height, a key, a lane or a context.
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../core/text/default-lane.js';
import { currentPage, MAX_FILTER_LENGTH, type WatchAction, type WatchState } from './model/state.js';
import type { ChainReader } from './sources/source.js';

export interface JumpTargets {
  /** The names in the config file. */
  contexts: readonly string[];
  /** Ends this screen, and starts one for that context. Throws a SeqError if the context cannot be opened. */
  openContext(name: string, signal: AbortSignal): Promise<void>;
  /** Whether a responding node holds a lane of that name. */
  hasLane(name: string, signal: AbortSignal): Promise<boolean>;
  /** In the lane of the current page. */
  findKey: ChainReader['findKey'];
}

type Jump = { actions: WatchAction[] } | { refusal: string };

interface JumpContext {
  state: WatchState;
  targets: JumpTargets;
  signal: AbortSignal;
}

/** The kind may be named first, as in `key 141`. Otherwise it is the first that fits: height, lane, context or key. */
export async function resolveJump(typed: string, context: JumpContext): Promise<Jump> {
  const text = typed.trim();
  const [, kind, name = text] = /^(height|key|lane|context|ctx) +(.+)$/.exec(text) ?? [];
  const { state, targets, signal } = context;
  if (text === '') return { actions: [] };
  if (kind === 'height' || (!kind && /^\d+$/.test(name))) return jumpToHeight(name, state);
  const lane = name === DEFAULT_LANE_NAME ? DEFAULT_LANE : name;
  if ((kind === 'lane' || !kind) && (await isLane(lane, context))) return { actions: [{ type: 'lane', scope: lane }] };
  if (kind === 'lane')
    return { refusal: state.isBundle ? 'a bundle holds only one lane' : `no responding node holds a lane ${name}` };
  if (kind === 'key' || (!kind && !targets.contexts.includes(name))) return jumpToKey(name, context);
  if (!targets.contexts.includes(name))
    return { refusal: `there is no context ${name}; the config file has ${targets.contexts.join(', ') || 'none'}` };
  await targets.openContext(name, signal);
  return { actions: [] };
}

async function isLane(lane: string, { state, targets, signal }: JumpContext): Promise<boolean> {
  if (state.roots.includes(lane)) return true;
  const listed = state.readings.values().flatMap(({ fleet, others }) => (fleet ?? others?.survey)?.lanes ?? []);
  return listed.some(({ name }) => name === lane) || (!state.isBundle && targets.hasLane(lane, signal));
}

function jumpToHeight(text: string, state: WatchState): Jump {
  const height = Number(text);
  if (!/^\d+$/.test(text) || height < 1 || !Number.isSafeInteger(height))
    return { refusal: `${text} is not a height; heights are integers from 1` };
  if (currentPage(state).scope === null) return { refusal: 'each lane has its own heights, so go to a lane first' };
  return { actions: [{ type: 'open', route: { view: 'height', height } }] };
}

async function jumpToKey(key: string, { state, targets, signal }: JumpContext): Promise<Jump> {
  if (currentPage(state).scope === null)
    return { refusal: `${key} is not a known lane or context; to find a key, go to its lane first` };
  const found = await targets.findKey(key, signal);
  if ('notFound' in found) return { refusal: found.notFound };
  const { height, index } = found;
  return {
    actions: [
      { type: 'open', route: { view: 'height', height, find: key.slice(0, MAX_FILTER_LENGTH) } },
      { type: 'message', text: `${key} is committed as item ${index} of block ${height}` },
    ],
  };
}
