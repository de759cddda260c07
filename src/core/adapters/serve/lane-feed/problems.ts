// Why a feed of many lanes cannot deliver a lane, and the cursor with which a consumer accepts that. Pure.
import type { ErrorCode } from '../../../base/error-codes.js';
import { namesText } from '../../../base/names-text.js';
import { whyNewerEntry, type LaneEntry } from '../../../fleet/entries.js';
import { DONE, formatPosition, nextHeightOf, type LanePosition } from '../../../format/lane-position.js';
import { envelope, type HttpFailure } from '../../../routing/envelope.js';

function problem(code: ErrorCode, message: string, why: string, retryable = false): HttpFailure {
  return { status: retryable ? 503 : 409, code, message, why, next: [], retryable };
}

export function problemLine(lane: string, failure: HttpFailure, acknowledge: string): object {
  return { type: 'problem', lane, ...envelope(failure), acknowledge };
}

/** Skips as little as possible. */
export function acknowledgementOf({ code, facts }: HttpFailure, position: LanePosition): string {
  if (code === 'BLOCK_TRIMMED' && facts?.firstHeight)
    return formatPosition({ kind: 'height', height: facts.firstHeight });
  if (code !== 'BLOCK_UNREADABLE' || position.kind === 'time') return DONE;
  return formatPosition({ kind: 'height', height: nextHeightOf(position) + 1 });
}

/** The reason that no source needs to be asked for, if there is one. */
export function findEntryProblem(lane: string, entry: LaneEntry | undefined): HttpFailure | undefined {
  if (entry === undefined) {
    const why = 'the cursor belongs to another cluster, or a recovery or a restore has lost the lane';
    return problem('LANE_NOT_FOUND', `lane ${lane} is not in the lane registry`, why, true);
  }
  if (entry.state === 'newer') return problem('FORMAT_NEWER', `lane ${lane} cannot be read`, whyNewerEntry(lane), true);
  if (entry.purge === undefined) return undefined;
  return problem('LANE_REMOVED', `lane ${lane} was purged`, 'its blocks are deleted, and may have had unread items');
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

export function unverifiedCheckpoint(withheld: readonly string[]): HttpFailure {
  return problem(
    'CURSOR_LOST',
    'it is unknown which removed lanes the consumer has finished, so lanes without a cursor are held back' +
      (withheld.length > 0 ? ` (${namesText(withheld)})` : ''),
    'the pattern or the scopes have changed, or a recovery or a restore has changed the list of removed lanes',
  );
}

export function lostRegistry(): HttpFailure {
  return problem(
    'LANES_FORGOTTEN',
    'the lane registry was lost, so it is unknown whether this feed has every lane',
    'a lane that no node, store or cursor remembers cannot be listed',
  );
}
