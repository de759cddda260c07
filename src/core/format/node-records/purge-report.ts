// What a sequencer tells one node about the purges in its store (lua/report_purges.lua), and the cursors of the lane
// registry's index (lua/read_lanes.lua). Pure.
import { parseObject } from '../../net/http-answer.js';

const MAX_NAMES = 200;

export interface PurgeReport {
  /** The store's identity on the roster. '' if it has not joined one. */
  store: string;
  /** The store has synced the node's removals up to this cursor. */
  cursor: string;
  /** The marked lanes that the store still has data of. Null if there are too many to list. */
  undeleted: readonly string[] | null;
}

export function purgeReportText({ store, cursor, undeleted }: PurgeReport): string {
  return JSON.stringify({ store, cursor, undeleted: undeleted && undeleted.length <= MAX_NAMES ? undeleted : null });
}

export function parsePurgeReport(text: string): PurgeReport | undefined {
  const { store, cursor, undeleted } = parseObject(Buffer.from(text)) ?? {};
  if (typeof store !== 'string' || typeof cursor !== 'string') return undefined;
  return { store, cursor, undeleted: Array.isArray(undeleted) ? undeleted.map(String) : null };
}

function parseLaneCursor(cursor: string): { index: string; position: number } {
  const [index = '', position = '0'] = cursor.split(' ');
  return { index, position: Number(position) };
}

export function isSameIndex(cursor: string, other: string): boolean {
  return cursor !== '' && parseLaneCursor(cursor).index === parseLaneCursor(other).index;
}

export function hasReached(cursor: string, target: string): boolean {
  return isSameIndex(cursor, target) && parseLaneCursor(cursor).position >= parseLaneCursor(target).position;
}
