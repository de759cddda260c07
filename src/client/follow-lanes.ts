// Turns the verified blocks of many lanes into the events of `followLanes`.
import { isLaneName } from '../core/text/lane-name.js';
import { tryParseAge } from '../core/text/time-text.js';
import { CHECKPOINT_KEY, DONE, parsePosition } from '../core/format/chain/lane-position.js';
import { parseCheckpoint } from '../core/format/chain/removal-checkpoint.js';
import { onAbort } from '../core/submit/on-abort.js';
import { isIterable, itemRangeOf, patternOf } from './arguments.js';
import { usage, withClientAdvice } from './errors.js';
import { itemsOf } from './items.js';
import type { FollowLanesOptions, LaneEvent } from './lane-events.js';
import { LaneFeedReader, saveCursor, type LaneFeedEntry, type LaneFeedSources } from './lane-feed.js';

const IDLE_MS = 10_000;
const CURSORS_EXAMPLE = 'cursors: new Map(rows.map(({ lane, cursor }) => [lane, cursor]))';

export async function* followLanes(
  sources: LaneFeedSources,
  pattern: string,
  options?: FollowLanesOptions,
): AsyncGenerator<LaneEvent, void, undefined> {
  patternOf(pattern);
  const { sinceMs, idleMs, signal: given } = itemRangeOf(options);
  const follow = options?.follow ?? true;
  if (typeof follow !== 'boolean') throw usage('follow is not a boolean', '{ follow: false }');
  const onNotice = options?.onNotice ?? undefined;
  if (onNotice !== undefined && typeof onNotice !== 'function')
    throw usage('onNotice is not a function', '{ onNotice: ({ message }) => console.warn(message) }');
  if (options && ['after', 'from', 'to'].some((name) => name in options))
    throw usage('after, from and to apply to one lane', CURSORS_EXAMPLE);
  if (options?.cursors && typeof options.since === 'string' && tryParseAge(options.since) !== undefined)
    throw usage('since is an age, so each resume would skip items', "{ cursors, since: '2030-01-01T00:00:00Z' }");
  const cursors = cursorsOf(options?.cursors ?? {});
  if (given?.aborted) return;
  const stop = new AbortController();
  const { signal } = stop;
  const unwatch = given && onAbort(given, () => stop.abort());
  const reader = new LaneFeedReader(sources, {
    pattern,
    cursors,
    start: sinceMs === undefined ? { kind: 'height', height: 1 } : { kind: 'time', sinceMs },
    follow,
    idleMs: options?.idleMs ? idleMs : IDLE_MS,
    signal,
    onNotice,
  });
  try {
    for await (const entries of reader.read()) {
      const events = entries.flatMap(toEvents);
      const last = events.at(-1);
      for (const event of events) {
        if (signal.aborted) return;
        event.more = event !== last;
        if (event.type !== 'problem') saveCursor(cursors, event);
        yield event;
      }
    }
  } catch (error) {
    if (!signal.aborted) throw withClientAdvice(error);
  } finally {
    unwatch?.();
  }
}

function toEvents(entry: LaneFeedEntry): LaneEvent | LaneEvent[] {
  if (entry.type !== 'block') return entry;
  const { lane, block, skip } = entry;
  return itemsOf(block)
    .slice(skip)
    .map(({ height, index, key, data, digest, timestamp, cursor }) => {
      return { type: 'item', lane, height, index, key, data, digest, timestamp, cursor, more: true };
    });
}

/** A promise has no entries, and would start every lane again. */
function cursorsOf(given: unknown): Map<string, string> {
  if (
    typeof given !== 'object' ||
    ('then' in given! && typeof given.then === 'function') ||
    Symbol.asyncIterator in given!
  )
    throw usage('cursors is neither an object nor a map', CURSORS_EXAMPLE);
  const cursors = new Map<string, string>();
  for (const pair of isIterable(given) ? (given as Iterable<unknown>) : Object.entries(given!)) {
    const [lane, cursor] = Array.isArray(pair) ? (pair as unknown[]) : [];
    if (typeof lane !== 'string' || !(isLaneName(lane) || lane === CHECKPOINT_KEY))
      throw usage('an entry of cursors is not a lane with its cursor', CURSORS_EXAMPLE);
    const text = typeof cursor === 'string' ? cursor.trim() : '';
    if (!(lane === CHECKPOINT_KEY ? parseCheckpoint(text) : text === DONE || parsePosition(text)))
      throw usage(`the cursor of ${lane} is not valid`, 'pass each cursor exactly as its event had it');
    cursors.set(lane, text);
  }
  return cursors;
}
