// Where the feed of many lanes continues in one lane (docs/FEEDS.md). Consumers treat the
// text as opaque. Pure.
import type { Hash, Height } from '../../protocol/types.js';
import { cursorText, parseCursor, type Cursor } from './cursor.js';

/** In place of a lane's name, for the checkpoint of finished lanes. */
export const CHECKPOINT_KEY = '*';
/** The cursor of a lane of which the consumer wants nothing more. */
export const DONE = 'done';
/**
 * As DONE, for a lane whose DONE a restore has outdated. Its stored form is a time that never comes.
 */
export const GIVEN_UP = 't1-999999999999999';

/** Where a lane continues after a recovery has lost the consumer's cursor. */
export interface ResumePoint {
  /** The consumer's items up to this height are still in the chain. */
  height: Height;
  cursor: string;
}

/** `item` and `block` continue after what they name, and prove the chain. `height` and `time` prove nothing. */
export type LanePosition = (
  | ({ kind: 'item' } & Cursor)
  | { kind: 'block'; height: Height; hash: Hash }
  | { kind: 'height'; height: Height }
  | { kind: 'time'; sinceMs: number }
) & { /** The consumer has acknowledged that the lane is unavailable at this position. */ isWaiting?: true };

const WAITING_PREFIX = 'w-';
const FORM = /^(?:b1-([1-9]\d{0,14})-([0-9a-f]{64})|h1-([1-9]\d{0,14})|t1-(\d{1,15}))$/;

export function formatPosition(position: LanePosition): string {
  if (position.kind === 'item') return cursorText(position, position.index);
  if (position.kind === 'block') return `b1-${position.height}-${position.hash}`;
  return position.kind === 'height' ? `h1-${position.height}` : `t1-${position.sinceMs}`;
}

/** The cursor that acknowledges an outage. The lane continues from `position` when it is back. */
export function formatWaiting(position: LanePosition): string {
  return `${WAITING_PREFIX}${formatPosition(position)}`;
}

/** Undefined for any other text, including DONE. */
export function parsePosition(text: string): LanePosition | undefined {
  if (!text.startsWith(WAITING_PREFIX)) return parsePlainPosition(text);
  const position = parsePlainPosition(text.slice(WAITING_PREFIX.length));
  return position && { ...position, isWaiting: true };
}

/** Undefined for any other value. */
export function parseResumePoint(value: unknown): ResumePoint | undefined {
  const { height, cursor } = (value ?? {}) as Record<string, unknown>;
  return typeof height === 'number' && typeof cursor === 'string' && parsePosition(cursor)
    ? { height, cursor }
    : undefined;
}

function parsePlainPosition(text: string): LanePosition | undefined {
  const cursor = parseCursor(text);
  if (typeof cursor !== 'string') return { kind: 'item', ...cursor };
  const [, block, hash, height, time] = FORM.exec(text) ?? [];
  if (hash !== undefined) return { kind: 'block', height: Number(block), hash };
  if (height !== undefined) return { kind: 'height', height: Number(height) };
  return time === undefined ? undefined : { kind: 'time', sinceMs: Number(time) };
}

/** The first block to read. That of an item is read again, because it may have more items. */
export function nextHeightOf(position: Exclude<LanePosition, { kind: 'time' }>): Height {
  return position.kind === 'block' ? position.height + 1 : position.height;
}
