// A resume state without a record of what was sent does not show whether the lines after the last receipt are
// committed. Scripts resume a finished job whenever its input has grown, and must keep working however old its keys
// are. An interrupted job must not have its lines committed twice.
import { searchKey, type KeySearchOptions } from '../../core/sequencer-api/key-search.js';
import { isRecorded, type Attempt } from '../../core/submit/attempts.js';
import { readSource, type SourceIdentity } from '../../core/submit/source.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { FoundChain } from '../../core/submit/submit.js';
import { asLines } from '../../core/submit/text-form.js';
import { duration } from '../../core/text/duration.js';

const STATUS_TIMEOUT_MS = 5000;

export interface OlderRunInput extends Pick<KeySearchOptions, 'signal' | 'progress'> {
  source: SourceIdentity;
  /** The state counts the bytes after the conversion of --text. */
  text: boolean;
}

export interface Inheritance {
  /** The attempts whose age the new run states, so that the sequencer refuses a line that it may have forgotten. */
  attempts: readonly Attempt[];
  warning?: string;
}

export async function inheritAttempts(
  state: ResumeState,
  chain: FoundChain,
  input: OlderRunInput,
): Promise<Inheritance> {
  const { items, last, size, unconfirmed } = state;
  if (unconfirmed.every(isRecorded)) return { attempts: unconfirmed };
  const recorded = unconfirmed.filter(isRecorded);
  const window = chain.dedupWindow;
  const isFinished = await isFinishedFile(state, input);
  if (!window || (last && last.height > window.evictedHeight)) return { attempts: isFinished ? recorded : unconfirmed };
  const unproven: Inheritance = {
    attempts: recorded,
    warning:
      `the de-duplication window reaches back only ${duration(window.lengthMs)}. If an older release was interrupted ` +
      `while it sent the lines after line ${items}, this run may sequence some of them a second time`,
  };
  // Only the chain shows whether a pipe had ended, or whether a later resume of a finished file was interrupted.
  if (isFinished || size === null || size === undefined) {
    const laterLines = await searchLaterLines(state, chain, input);
    if (laterLines !== 'present') return laterLines === 'absent' ? { attempts: recorded } : unproven;
  } else if (!last) return { attempts: unconfirmed };
  // The state file may have been written long after the lines were sent, which may be as old as the last receipt.
  const windowStartMs = Math.max(0, Math.floor(Date.now() - window.lengthMs));
  const backdate = (attempt: Attempt): Attempt =>
    isRecorded(attempt) ? attempt : { ...attempt, sentAtWallMs: Math.min(attempt.sentAtWallMs, windowStartMs) };
  return { attempts: unconfirmed.map(backdate) };
}

/** The run got receipts for the whole file as it first saw it. */
async function isFinishedFile({ items, bytes, size }: ResumeState, { source, text }: OlderRunInput): Promise<boolean> {
  if (items === 0 || size === null || size === undefined) return false;
  // A pipe that has replaced the file cannot be read twice.
  if (!text || source.size === null) return bytes >= size;
  let converted = 0;
  for await (const chunk of asLines(readSource({ ...source, size }))) converted += chunk.length;
  return bytes >= converted;
}

/** Any later line counts, because the application may have refused the next one. */
async function searchLaterLines(
  { items, keyPrefix, last }: ResumeState,
  { url, access }: FoundChain,
  { signal, progress }: OlderRunInput,
): Promise<'present' | 'absent' | 'unknown'> {
  const prefix = `${keyPrefix}:`;
  const from = last?.height ?? 1;
  const { position, unreadTo } = await searchKey({
    urls: [url],
    access,
    matches: (key) => key.startsWith(prefix) && Number(key.slice(prefix.length)) > items,
    from,
    to: undefined,
    statusTimeoutMs: STATUS_TIMEOUT_MS,
    signal,
    progress,
  });
  if (position) return 'present';
  return unreadTo !== undefined && unreadTo < from ? 'absent' : 'unknown';
}
