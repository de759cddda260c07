// The body of `POST /v1/feed`. Pure.
import { parseObject } from '../../../core/net/http-answer.js';
import { isLaneName } from '../../../core/text/lane-name.js';
import { tryParseAge, tryParseSince } from '../../../core/text/time-text.js';
import { lanePattern } from '../../../core/fleet/pattern.js';
import {
  CHECKPOINT_KEY,
  DONE,
  GIVEN_UP,
  parsePosition,
  type LanePosition,
} from '../../../core/format/chain/lane-position.js';
import {
  EMPTY_CHECKPOINT,
  parseCheckpoint,
  type RemovalCheckpoint,
} from '../../../core/format/chain/removal-checkpoint.js';
import { failureFrom, HttpError, malformed } from '../../../core/routing/envelope.js';

export interface FeedRequest {
  pattern: string;
  matches(lane: string): boolean;
  cursors: ReadonlyMap<string, LanePosition | typeof DONE>;
  checkpoint: RemovalCheckpoint;
  /** The posted checkpoint lists finished lanes whose cursor is no longer DONE. `checkpoint` omits them. */
  isCheckpointStale: boolean;
  /** For the lanes without a cursor. */
  start: LanePosition;
  follow: boolean;
  asBlocks: boolean;
}

const FIELDS = ['lanes', 'cursors', 'from', 'since', 'follow', 'blocks'];
/** Every lane is matched against every alternative with a wildcard. */
const MAX_PATTERN_LENGTH = 4096;
const EXAMPLE = ['send {"lanes":"tile-*","cursors":{"tile-1":CURSOR}}'];

/** Throws 400. */
export function parseFeedRequest(body: Buffer): FeedRequest {
  const fields = parseObject(body);
  if (fields === undefined) throw malformed('the body is not a JSON object', 'it must name the lanes', EXAMPLE);
  const unknown = Object.keys(fields).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined)
    throw malformed(
      `${JSON.stringify(unknown.slice(0, 40))} is not a known field`,
      'a misspelt "cursors" would start every lane at block 1',
      [`correct or remove the field; this route accepts ${FIELDS.join(', ')}`],
    );
  const { lanes: pattern, cursors = {}, from, since, follow = true, blocks = false } = fields;
  if (typeof pattern !== 'string' || pattern.length > MAX_PATTERN_LENGTH)
    throw invalid('lanes', `a pattern of at most ${MAX_PATTERN_LENGTH} characters`);
  if (typeof follow !== 'boolean') throw invalid('follow', 'true or false');
  if (typeof blocks !== 'boolean') throw invalid('blocks', 'true or false');
  const start = parseStart(from, since);
  // Each resume would move the start, past the items of the lanes that have no cursor yet.
  if ('cursors' in fields && typeof since === 'string' && tryParseAge(since) !== undefined)
    throw invalid('since', 'the same fixed time at every resume, because an age would skip items');
  return { pattern, matches: parsePattern(pattern), ...parseCursors(cursors), start, follow, asBlocks: blocks };
}

function parsePattern(pattern: string): FeedRequest['matches'] {
  try {
    return lanePattern(pattern);
  } catch (error) {
    throw new HttpError({ ...failureFrom(error), status: 400, next: EXAMPLE });
  }
}

function parseCursors(given: unknown): Pick<FeedRequest, 'cursors' | 'checkpoint' | 'isCheckpointStale'> {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw invalid('cursors', 'an object with a cursor for each lane');
  const cursors = new Map<string, LanePosition | typeof DONE>();
  const doneLanes = new Set<string>();
  let checkpoint: RemovalCheckpoint | undefined = EMPTY_CHECKPOINT;
  for (const [lane, value] of Object.entries(given)) {
    const text = typeof value === 'string' ? value.trim() : '';
    if (text === DONE) doneLanes.add(lane);
    const position = text === DONE || text === GIVEN_UP ? DONE : parsePosition(text);
    if (lane === CHECKPOINT_KEY) checkpoint = parseCheckpoint(text);
    else if (!isLaneName(lane))
      throw invalid('cursors', `keyed by lane names, unlike ${JSON.stringify(lane.slice(0, 40))}`);
    else if (position === undefined) throw invalidCursor(lane);
    else cursors.set(lane, position);
  }
  if (checkpoint === undefined) throw invalidCursor(CHECKPOINT_KEY);
  // Any other cursor shows that the consumer has dealt with the lane since.
  const recent = checkpoint.recent.filter(({ name }) => doneLanes.has(name));
  return {
    cursors,
    checkpoint: { ...checkpoint, recent },
    isCheckpointStale: recent.length < checkpoint.recent.length,
  };
}

function parseStart(from: unknown, since: unknown): LanePosition {
  if (since === undefined) {
    const start = from === undefined || typeof from === 'number' ? parsePosition(`h1-${from ?? 1}`) : undefined;
    if (start === undefined) throw invalid('from', 'a height');
    return start;
  }
  if (from !== undefined) throw invalid('from', 'absent if "since" is given');
  const moment = typeof since === 'string' ? tryParseSince(since, Date.now()) : undefined;
  if (moment === undefined) throw invalid('since', 'a string with a time and its zone, or with an age such as 8h');
  return { kind: 'time', sinceMs: Math.max(0, Math.floor(moment.ms)) };
}

function invalid(field: string, expected: string): Error {
  return malformed(`the field "${field}" is invalid`, `it must be ${expected}`, EXAMPLE);
}

function invalidCursor(lane: string): Error {
  return malformed(`the cursor of "${lane}" is invalid`, 'it must be posted exactly as it was received', EXAMPLE);
}
