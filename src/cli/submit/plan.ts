// What does `seq submit` read, under which keys, and from which position? Decided once the cluster is known, because a
// run on one cluster says nothing about another. Keeps the state file that --resume continues from.
import { dirname } from 'node:path';
import { advice, blank, seq, type NextStep } from '../../core/errors/steps.js';
import { duration } from '../../core/text/duration.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { keyProblem } from '../../core/format/chain/items.js';
import { stateHome } from '../../core/base/home.js';
import { isRecorded, withAttempt, type Attempt } from '../../core/submit/attempts.js';
import { NOTHING_DONE, inputChanged, type Checkpoint } from '../../core/submit/checkpoint.js';
import type { FoundChain, SubmitPlan } from '../../core/submit/submit.js';
import { identifySource, type SourceIdentity } from '../../core/submit/source.js';
import {
  prepareState,
  pruneStates,
  readState,
  readStates,
  statePath,
  writeState,
  type ResumeState,
} from '../../core/submit/state-files.js';
import { cautionOf, reportingForms, requireText } from '../../core/submit/text-form.js';
import { usageError } from '../support/terminal/failure.js';
import type { Outgoing, Settled } from '../../core/submit/call.js';
import { acrossRecovery, earlierRun, isEarlier } from './earlier-run.js';
import { findBegun, findRepeat, ownPrefix } from './find-repeat.js';
import { convertToLines, isStdinNamedFile, openInput, type JobInput } from './job-input.js';
import { inheritAttempts, type OlderRunInput } from './older-run.js';
import { repeatRefusal, resumeStep, type RepeatFlags } from './repeat-refusal.js';
import { areKeysRemembered, itemDigest, MIN_COMMON_ITEMS, SAMPLE_ITEMS } from './repeated-lines.js';

export interface SubmitInput {
  /** undefined or `-`: stdin. */
  file: string | undefined;
  binary: boolean;
  /** Lines of UTF-8 are made of the input. */
  text: boolean;
  keyPrefix: string | undefined;
  resume: boolean;
  /** For the command that a refusal prints. */
  flags: RepeatFlags;
  env: NodeJS.ProcessEnv;
  signal: AbortSignal;
  /** For a search of the chain, which a resumed run may need. */
  progress?: OlderRunInput['progress'];
  warning: (text: string) => void;
  /** Something about the input that must be reported before its first item is sent. */
  caution: (text: string) => void;
  /** A caution that this run may sequence lines twice. It cannot wait for the result, whatever the format. */
  cautionNow: (text: string) => void;
}

export interface SubmitJob {
  source: SourceIdentity;
  keyPrefix: string;
  /** The last checkpoint, of this run or of the one that it resumes. */
  lastCheckpoint(): Checkpoint;
  plan(chain: FoundChain): Promise<SubmitPlan>;
  checkpoint(checkpoint: Checkpoint): void;
  /** Call it before the checkpoint that covers these items. */
  recordOutcomes(items: readonly Outgoing[], outcomes: readonly Settled[]): void;
  /** Call it when the run fails. The state of a pipe without a --key-prefix is then kept for --resume. */
  recordFailure(): void;
  /** Call it before items are sent, because the process may be killed before their receipts arrive. */
  recordSending(lastItem: number): void;
  /** Replaces what `recordSending` has recorded, once it is known which attempts may have had an effect. */
  recordUnconfirmed(attempts: readonly Attempt[]): void;
  /** Call it once no earlier run can have committed an item after the checkpoint. */
  dropAssumedAttempt(): void;
  /** Adds what a repeated run needs to the error that has ended this one. */
  withKeyAdvice(error: unknown): unknown;
}

/** Room for `:` and the number after the prefix. */
const MAX_PREFIX_BYTES = 200;

/** Checks the input before any sequencer is asked. A missing file or a bad prefix then has no effect. */
export async function submitJob(input: SubmitInput): Promise<SubmitJob> {
  const { keyPrefix } = input;
  const problem =
    keyPrefix === undefined
      ? null
      : (keyProblem(keyPrefix) ??
        (Buffer.byteLength(keyPrefix) > MAX_PREFIX_BYTES
          ? `a key prefix must be at most ${MAX_PREFIX_BYTES} bytes long`
          : null));
  if (problem !== null) throw usageError(`--key-prefix: ${problem}`, [advice('--key-prefix NAME')]);
  const source: SourceIdentity =
    input.file === undefined || input.file === '-' ? { path: '', size: null } : await identifySource(input.file);
  const isUnnamedPipe = source.size === null && keyPrefix === undefined;
  if (input.resume && isUnnamedPipe) {
    throw usageError('--resume needs a file or a --key-prefix', [
      seq('submit', blank('FILE'), { resume: true }),
      seq('submit', { resume: true, 'key-prefix': blank('NAME') }),
      advice('input from a pipe needs the same --key-prefix as before'),
    ]);
  }
  const randomPrefix = isUnnamedPipe ? await ownPrefix(source, input) : undefined;
  let state: Omit<ResumeState, keyof Checkpoint | 'unconfirmed'> | undefined;
  let path = '';
  let saved = NOTHING_DONE;
  let inherited: readonly Attempt[] = [];
  let attempts: readonly Attempt[] = [];
  /** A repetition of a run must not make its state forget lines that are committed. */
  let repeated: Checkpoint & Pick<ResumeState, 'sample'> = NOTHING_DONE;
  let sample: string[] = [];
  let hasRefusals = false;
  let isSaving = !isUnnamedPipe;
  let isDisposable = isUnnamedPipe;
  // A script may pipe the same few lines on purpose, so a short pipe leaves no state.
  const minSavedItems = source.path === '' && isStdinNamedFile() ? 2 : MIN_COMMON_ITEMS;
  const file = source.size === null ? undefined : input.file;
  const raw = openInput(source, input.signal);
  const [bytes, otherBytes] = input.text ? [convertToLines(raw), raw] : [raw, convertToLines(raw)];
  const reading = { ...input, source, bytes };
  const job: SubmitJob = {
    source,
    keyPrefix: '',
    lastCheckpoint: () => saved,
    async plan(chain) {
      const { cluster, lane, remembers, dedupWindow } = chain;
      const home = stateHome(input.env);
      const run = { cluster, lane, path: source.path, keyPrefix, binary: input.binary, text: input.text };
      path = statePath(home, { ...run, keyPrefix: keyPrefix ?? randomPrefix });
      const own = await readState(path);
      const resuming = { stateHome: home, run, own, remembers };
      let found = input.resume ? await earlierRun(resuming) : undefined;
      // A run that has begun may finish, because its lines cannot be submitted in any other way.
      if (!input.binary && !found?.items) await requireText(bytes.preview());
      // A key prefix that no earlier run has used says that the items are meant to be new.
      const files = await readStates(dirname(path));
      if (isUnnamedPipe) await pruneStates(files);
      const states = files
        .flatMap((one) => one.state ?? [])
        .filter((one) => isEarlier(one, run) && one.binary === input.binary)
        .filter((one) => keyPrefix === undefined || one.keyPrefix === keyPrefix);
      const begun = await findBegun(states, reading);
      // The input was copied or renamed, or a run under another name got further.
      const [longest] = begun;
      if (input.resume && longest && (!found || isOvertaken(found, longest, begun)))
        found = longest.cluster === cluster ? longest : await acrossRecovery(longest, resuming);
      if (input.resume && !found)
        input.cautionNow(
          'this machine has no resume state from an earlier run, so all lines are sent. Lines that were ' +
            'already sequenced are ' +
            (keyPrefix === undefined
              ? 'detected as duplicates only if the file has not changed or grown since the earlier run'
              : 'detected as duplicates by their keys, within the de-duplication window') +
            (dedupWindow ? `. Keys older than ${duration(dedupWindow.lengthMs)} are forgotten` : ''),
        );
      if (found && found.items === 0 && keyPrefix === undefined) await checkBegun(source, found, input);
      job.keyPrefix = found?.keyPrefix ?? keyPrefix ?? randomPrefix ?? (await ownPrefix(source, input));
      const earlier = found ?? (own.state?.keyPrefix === job.keyPrefix ? own.state : undefined);
      if (!found) {
        const hasSameKeys = (one: ResumeState): boolean => one.keyPrefix === job.keyPrefix;
        const isProtected = (one: ResumeState): boolean =>
          hasSameKeys(one) && areKeysRemembered(one, dedupWindow, Date.now());
        const unsafe = await findRepeat({ states, begun, reading, otherBytes, isProtected });
        if (unsafe) {
          const { keyPrefix: earlierPrefix } = unsafe.earlier;
          const repeat = {
            ...unsafe,
            hasSameKeys: hasSameKeys(unsafe.earlier),
            resumePrefix: earlierPrefix === own.state?.keyPrefix ? keyPrefix : earlierPrefix,
          };
          // This run has sent nothing, so no advice may name its keys.
          job.keyPrefix = '';
          throw repeatRefusal(repeat, file, input.flags);
        }
        if (earlier && begun.some((one) => hasSameKeys(one) && one.sha256 === earlier.sha256)) repeated = earlier;
      }
      const chunks = await chunksOf(source, bytes, input);
      const inheritance = found && (await inheritAttempts(found, chain, { ...input, source }));
      if (inheritance?.warning) input.cautionNow(inheritance.warning);
      sample = [...(found?.sample ?? [])];
      hasRefusals = earlier?.hasRefusals ?? false;
      saved = earlier ?? NOTHING_DONE;
      inherited = inheritance?.attempts ?? earlier?.unconfirmed ?? [];
      state = {
        version: 1,
        cluster,
        lane,
        path: source.path,
        keyPrefix: job.keyPrefix,
        binary: input.binary,
        size: found?.size ?? source.size,
      };
      if (own.problem === 'newer') {
        state = undefined;
        input.warning(`progress is not saved for --resume, because ${path} was written by a newer version of seq`);
      } else
        await prepareState(path).catch((error: Error) => {
          state = undefined;
          if (isSaving) input.warning(`progress is not saved for --resume: ${error.message}`);
        });
      // Saved before anything is sent. The keys of a first batch whose answer is never received must outlive this
      // process, and the file may grow meanwhile.
      if (own.state?.keyPrefix !== job.keyPrefix) job.checkpoint(saved);
      return {
        input: chunks,
        binary: input.binary,
        keyPrefix: job.keyPrefix,
        ...(found ? { from: found, earlierAttempts: inherited } : {}),
      };
    },
    recordOutcomes(items, outcomes) {
      for (const [at, outcome] of outcomes.entries()) {
        if ('refused' in outcome) hasRefusals = true;
        else if (sample.length < SAMPLE_ITEMS) sample.push(itemDigest(Buffer.from(items[at]!.data)));
      }
    },
    recordFailure() {
      if (!isDisposable || saved.items === 0) return;
      isSaving = true;
      isDisposable = false;
      job.checkpoint(saved);
    },
    recordSending(lastItem) {
      attempts = withAttempt(attempts, { lastItem, sentAtWallMs: Date.now() });
      job.checkpoint(saved);
    },
    recordUnconfirmed(unconfirmed) {
      attempts = unconfirmed.map(({ lastItem, sentAtWallMs }) => ({ lastItem, sentAtWallMs }));
      job.checkpoint(saved);
    },
    dropAssumedAttempt() {
      if (inherited.every(isRecorded)) return;
      inherited = inherited.filter(isRecorded);
      job.checkpoint(saved);
    },
    checkpoint(checkpoint) {
      saved = checkpoint;
      const isOpen = ({ lastItem }: Attempt): boolean => lastItem > checkpoint.items;
      inherited = inherited.filter(isOpen);
      attempts = attempts.filter(isOpen);
      isSaving ||= checkpoint.items >= minSavedItems;
      if (!state || !isSaving) return;
      const unconfirmed = attempts.reduce((all, attempt) => withAttempt(all, attempt), inherited);
      try {
        const furthest = checkpoint.items < repeated.items ? repeated : { ...checkpoint, sample };
        writeState(path, { ...furthest, ...state, unconfirmed, hasRefusals, isDisposable });
      } catch (error) {
        state = undefined;
        input.warning(`progress is no longer saved for --resume: ${(error as Error).message}`);
      }
    },
    withKeyAdvice(error) {
      if (!(error instanceof SeqError)) return error;
      if (error.code === 'ITEM_TOO_LARGE') {
        const retry: NextStep =
          saved.items === 0
            ? advice('then run the same command again, without --resume')
            : resumeStep(file, file === undefined ? job.keyPrefix : keyPrefix, input.flags);
        return amended(error, { next: [...error.steps, retry] });
      }
      if (randomPrefix === undefined) return error;
      if (job.keyPrefix === '' && !error.retryable) return error;
      const keys = advice(
        'piped input gets new keys on every run; to send the same input again without duplicates, also add ' +
          `--key-prefix ${randomPrefix}`,
      );
      return amended(error, { next: [...error.steps, keys] });
    },
  };
  return job;
}

/** Whether `longest` is a better place to resume than the state of the run with the same path and flags. */
function isOvertaken(own: ResumeState, longest: ResumeState, begun: readonly ResumeState[]): boolean {
  // After a recovery, the state of the new generation is right even if an older one got further.
  if (longest.keyPrefix === own.keyPrefix && (longest.path === own.path || longest.cluster !== own.cluster))
    return false;
  return longest.items > own.items || !begun.some(({ sha256 }) => sha256 === own.sha256);
}

/** A file is looked through first, so that its form is reported before its first item. A pipe can be read only once. */
async function chunksOf(
  source: SourceIdentity,
  { read }: JobInput,
  input: SubmitInput,
): Promise<AsyncIterable<Buffer>> {
  if (input.binary) return read();
  const examined = reportingForms(read(), (form) => input.caution(cautionOf(form)));
  if (source.size === null) return examined;
  for await (const _ of examined) if (input.signal.aborted) break;
  return read();
}

/**
 * A run that ended before its first receipt. It proves nothing about the input except the identity from which its keys
 * were made.
 */
async function checkBegun(source: SourceIdentity, begun: ResumeState, input: SubmitInput): Promise<void> {
  const { size } = begun;
  if (size === null || size === undefined) return;
  if (source.size !== null && source.size < size)
    throw inputChanged(size, `the input now has only ${source.size} bytes`);
  if ((await ownPrefix({ ...source, size }, input)) !== begun.keyPrefix)
    throw inputChanged(size, 'their SHA-256 has changed');
}
