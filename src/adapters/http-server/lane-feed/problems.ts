// Why a feed of many lanes cannot deliver a lane, and the cursor with which a consumer accepts that. Pure.
import type { ErrorCode } from '../../../core/errors/error-codes.js';
import { countText } from '../../../core/text/names-text.js';
import type { CheckpointDoubt } from '../../../core/fleet/consumer-ledger.js';
import { whyNewerEntry, type LaneEntry } from '../../../core/fleet/entries.js';
import {
  CHECKPOINT_KEY,
  DONE,
  formatPosition,
  nextHeightOf,
  type LanePosition,
} from '../../../core/format/chain/lane-position.js';
import { formatCheckpoint } from '../../../core/format/chain/removal-checkpoint.js';
import { envelope, type HttpFailure } from '../../../core/routing/envelope.js';
import type { FollowedLane, LaneFailure } from './followed-lane.js';
import { hasLostItem } from './lane-end.js';

/** A consumer may log only a problem's text, so that has more names than usual. */
const MAX_NAMES_IN_TEXT = 100;
const RESUME_STEP =
  'undo what your application did with the items above resume.height, then save resume.cursor for the lane';

function problem(code: ErrorCode, message: string, why: string, retryable = false): HttpFailure {
  return { status: retryable ? 503 : 409, code, message, why, next: [], retryable };
}

export function problemLine(lane: string, failure: LaneFailure, acknowledge: string): object {
  const { resume } = failure;
  return {
    type: 'problem',
    lane,
    ...envelope(resume ? { ...failure, next: [RESUME_STEP] } : failure),
    acknowledge,
    resume,
  };
}

/** Skips as little as possible. */
export function acknowledgementOf({ code, facts }: HttpFailure, position: LanePosition): string {
  if (code === 'BLOCK_TRIMMED' && facts?.firstHeight)
    return formatPosition({ kind: 'height', height: facts.firstHeight });
  if (code !== 'BLOCK_UNREADABLE' || position.kind === 'time') return DONE;
  return formatPosition({ kind: 'height', height: nextHeightOf(position) + 1 });
}

/** The reason that no source needs to be asked for, if there is one. */
export function findEntryProblem(followed: FollowedLane, entry: LaneEntry | undefined): HttpFailure | undefined {
  const { name: lane } = followed;
  if (entry === undefined) {
    const why = 'the cursor belongs to another cluster, or a recovery or a restore has lost the lane';
    return problem('LANE_NOT_FOUND', `lane ${lane} is not in the lane registry`, why, true);
  }
  if (entry.state === 'newer') return problem('FORMAT_NEWER', `lane ${lane} cannot be read`, whyNewerEntry(lane), true);
  return entry.purge === undefined ? undefined : purgedLane(followed, entry);
}

function purgedLane(lane: FollowedLane, entry: LaneEntry): HttpFailure {
  if (hasLostItem(lane, entry))
    return problem(
      'LANE_REMOVED',
      `lane ${lane.name} was purged, and its chain did not have the last item that the consumer received`,
      'a recovery or a restore has lost delivered items, or the cursor belongs to another cluster; ' +
        'the lane may also have had unread items',
    );
  const isUnverified = 'hash' in lane.position && !lane.hasAdvanced;
  const why = isUnverified
    ? 'its blocks are deleted, so it is unknown which items were unread, and whether a restore lost delivered ones'
    : 'its blocks are deleted, and may have had unread items';
  return problem('LANE_REMOVED', `lane ${lane.name} was purged, and the consumer may have missed items`, why);
}

/** What to report once every source has failed. A lane is lost for good only if no source may still have it. */
export function chooseProblem({ name, state }: LaneEntry, failures: readonly HttpFailure[]): HttpFailure {
  const informative = failures.filter(({ code }) => code !== 'LANE_NOT_FOUND');
  const firstHeightOf = ({ facts }: HttpFailure): number => facts?.firstHeight ?? Number.MAX_SAFE_INTEGER;
  const [best] = informative.sort(
    (a, b) => Number(b.retryable) - Number(a.retryable) || firstHeightOf(a) - firstHeightOf(b),
  );
  if (best) return best;
  const why =
    state === 'open'
      ? 'its group is down, or no process with --lanes and --http matches it'
      : 'it is removed, and the processes that stored it are down or retired';
  return problem('NO_SEQUENCER', `no running process has lane ${name}`, why, true);
}

export function outOfScope(lane: string): HttpFailure {
  return problem('TOKEN_SCOPE', `this token may not read lane ${lane}`, 'the token has no scope read for it');
}

export function doubtLine({ skips, restarts, accepted }: CheckpointDoubt): object {
  const failure = problem(
    'CURSOR_LOST',
    'it is unknown which removed lanes the consumer has finished' +
      (skips.length > 0 ? `; an acknowledgement gives up ${listLanes(skips)}` : '') +
      (restarts.length > 0 ? `; the feed holds back ${listLanes(restarts)}, which an acknowledgement starts over` : ''),
    'the pattern or the scopes have changed, or a recovery or a restore has changed the list of removed lanes',
  );
  const next = ['save the cursor h1-1 for each lane in skips that the consumer has not read, then acknowledge'];
  return {
    ...problemLine(CHECKPOINT_KEY, skips.length > 0 ? { ...failure, next } : failure, formatCheckpoint(accepted)),
    skips,
    restarts,
  };
}

/** It depends only on the request and the token, so it tells nothing about other lanes. */
export function scopeNotice(scopes: string): object {
  const message = `the token's read scope is ${scopes}, so the feed omits any other lanes that match the pattern`;
  return { type: 'notice', reason: 'scope', message };
}

export function skippedNotice(lanes: readonly string[]): object {
  const message = `the feed omits open lanes that the consumer has given up: ${listLanes(lanes)}`;
  return { type: 'notice', reason: 'skipped', message, lanes };
}

function listLanes(names: readonly string[]): string {
  const shown = names.length > MAX_NAMES_IN_TEXT ? [...names.slice(0, MAX_NAMES_IN_TEXT), '…'] : names;
  return `${countText(names.length, 'lane')} (${shown.join(', ')})`;
}

/** A lane of which the consumer is not known to have any block starts over. */
export function reopenedLane({ name, position }: FollowedLane): LaneFailure {
  const failure = problem(
    'CURSOR_LOST',
    `lane ${name} was finished, but may have new items`,
    'a recovery or a restore has undone its removal',
  );
  if (position.kind !== 'block' || position.height > 1) return failure;
  return { ...failure, resume: { height: 0, cursor: formatPosition({ kind: 'height', height: 1 }) } };
}

export function erasedLane(lane: string): HttpFailure {
  const failure = problem(
    'LANE_NOT_FOUND',
    `lane ${lane} was finished, but is no longer in the lane registry`,
    'a recovery or a restore has lost the lane, or the cursor belongs to another cluster',
  );
  return { ...failure, next: ["undo what your application did with the lane's items, then delete its cursor"] };
}

export function lostRegistry(): HttpFailure {
  const failure = problem(
    'LANES_FORGOTTEN',
    'the lane registry was lost, so it is unknown whether this feed has every lane',
    'a lane that no node, store or cursor remembers cannot be listed, ' +
      'such as one that was added after a restored backup',
  );
  return { ...failure, next: ['acknowledge this report, which gives up no lane'] };
}
