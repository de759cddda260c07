// `seq stream tail --lanes`: prints the feed of many lanes, which any process of a fleet serves.
import { LaneFeedReader, saveCursor, type LaneFeedRange, type LaneFeedSources } from '../../client/lane-feed.js';
import type { LaneNotice, LaneProblem } from '../../client/lane-events.js';
import { EXIT, SeqError, type ExitCode } from '../../core/errors/errors.js';
import { namesText } from '../../core/text/names-text.js';
import { printable } from '../../core/text/printable.js';
import { seq } from '../../core/errors/steps.js';
import { formatPosition } from '../../core/format/chain/lane-position.js';
import type { TailWriter } from './tail-writer.js';

export interface TailLanesOptions extends Pick<LaneFeedRange, 'pattern' | 'start' | 'follow' | 'signal'> {
  /** No start was given, so what is trimmed or purged is not missing. */
  isAtFloor: boolean;
  untilMs: number;
  warn(text: string): void;
  /** For the feed's notices. */
  notify(text: string): void;
}

const IDLE_MS = 10_000;

/** Resolves with whether any lane had anything, and with the error for the lanes that are missing from the output. */
export async function tailLanes(
  sources: LaneFeedSources,
  writer: TailWriter,
  options: TailLanesOptions,
): Promise<{ hasLanes: boolean; error: SeqError | undefined }> {
  const { isAtFloor, untilMs, follow, warn } = options;
  const cursors = new Map<string, string>();
  const missing = new Map<string, LaneProblem>();
  let hasLanes = false;
  const onNotice = ({ message }: LaneNotice): void => options.notify(printable(message));
  for await (const entries of new LaneFeedReader(sources, { ...options, cursors, idleMs: IDLE_MS, onNotice }).read()) {
    hasLanes = true;
    for (const entry of entries) {
      const { type, lane } = entry;
      if (type === 'block') {
        const { block } = entry;
        if (block.timestamp <= untilMs) await writer.take(block, 0, lane);
        cursors.set(lane, formatPosition({ kind: 'block', height: block.height, hash: block.hash }));
      } else if (type !== 'problem') {
        saveCursor(cursors, entry);
        if (missing.get(lane)?.retryable) missing.delete(lane);
      } else if (entry.code === 'LANES_FORGOTTEN') warn(printable(entry.message));
      else {
        warn(printable(`${lane}: ${entry.message} (${entry.why})`));
        if (entry.code === 'BLOCK_TRIMMED') entry.acknowledge();
        const isGone = entry.code === 'BLOCK_TRIMMED' || entry.code === 'LANE_REMOVED';
        if (!isGone || !isAtFloor) missing.set(lane, entry);
      }
      if (writer.full) break;
    }
    if (follow) await writer.flush();
    if (writer.full) return { hasLanes, error: undefined };
  }
  return { hasLanes, error: follow ? undefined : toError([...missing.values()]) };
}

function toError(problems: readonly LaneProblem[]): SeqError | undefined {
  const [first] = problems;
  if (first === undefined) return undefined;
  const { code, lane, message, retryable } = first;
  const exit: ExitCode = retryable ? EXIT.noQuorum : code === 'BLOCK_TRIMMED' ? EXIT.notFound : EXIT.precondition;
  return new SeqError({
    code,
    exit,
    message: `the output is incomplete for ${namesText(problems.map((problem) => problem.lane))}`,
    why: printable(`${lane}: ${message}`),
    changed: 'nothing',
    next: [seq('explain', code)],
    retryable,
  });
}
