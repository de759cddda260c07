// What does `seq submit` read, under which keys, and from which position? Decided once the cluster is known, because a
// run on one cluster says nothing about another. Keeps the state file that --resume continues from.
import { advice, blank, seq } from '../../core/errors/steps.js';
import { duration } from '../../core/text/duration.js';
import { amended, SeqError } from '../../core/errors/errors.js';
import { keyProblem } from '../../core/format/chain/items.js';
import { stateHome } from '../../core/base/home.js';
import { isRecorded, withAttempt, type Attempt } from '../../core/submit/attempts.js';
import { NOTHING_DONE, inputChanged, type Checkpoint } from '../../core/submit/checkpoint.js';
import type { FoundChain, SubmitPlan } from '../../core/submit/submit.js';
import { identifySource, keyPrefixOf, readSource, type SourceIdentity } from '../../core/submit/source.js';
import { prepareState, readState, statePath, writeState, type ResumeState } from '../../core/submit/state-files.js';
import { asLines, cautionOf, reportingForms } from '../../core/submit/text-form.js';
import { usageError } from '../support/terminal/failure.js';
import { earlierRun } from './earlier-run.js';
import { inheritAttempts, type OlderRunInput } from './older-run.js';
import { windowWarning } from './window-warning.js';

export interface SubmitInput {
  /** undefined or `-`: stdin. */
  file: string | undefined;
  binary: boolean;
  /** Lines of UTF-8 are made of the input. */
  text: boolean;
  keyPrefix: string | undefined;
  resume: boolean;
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
  const job: SubmitJob = {
    source,
    keyPrefix: '',
    lastCheckpoint: () => saved,
    async plan(chain) {
      const { cluster, lane, remembers, dedupWindow } = chain;
      const home = stateHome(input.env);
      const run = { cluster, lane, path: source.path, keyPrefix, binary: input.binary, text: input.text };
      path = statePath(home, run);
      const own = await readState(path);
      const found = input.resume ? await earlierRun({ stateHome: home, run, own, remembers }) : undefined;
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
      const inheritance = found && (await inheritAttempts(found, chain, { ...input, source }));
      const warning = inheritance ? inheritance.warning : earlier && windowWarning(earlier, dedupWindow, Date.now());
      if (warning) input.cautionNow(warning);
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
      // A pipe without a name can never be resumed: nothing identifies its state file.
      if (isUnnamedPipe) state = undefined;
      else if (own.problem === 'newer') {
        state = undefined;
        input.warning(`progress is not saved for --resume, because ${path} was written by a newer version of seq`);
      } else
        await prepareState(path).catch((error: Error) => {
          state = undefined;
          input.warning(`progress is not saved for --resume: ${error.message}`);
        });
      // Saved before anything is sent. The keys of a first batch whose answer is never received must outlive this
      // process, and the file may grow meanwhile.
      if (own.state?.keyPrefix !== job.keyPrefix) job.checkpoint(saved);
      return {
        input: await chunksOf(source, input),
        binary: input.binary,
        keyPrefix: job.keyPrefix,
        ...(found ? { from: found, earlierAttempts: inherited } : {}),
      };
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
      if (!state) return;
      const unconfirmed = attempts.reduce((all, attempt) => withAttempt(all, attempt), inherited);
      try {
        writeState(path, { ...checkpoint, ...state, unconfirmed });
      } catch (error) {
        state = undefined;
        input.warning(`progress is no longer saved for --resume: ${(error as Error).message}`);
      }
    },
    withKeyAdvice(error) {
      if (randomPrefix === undefined || !(error instanceof SeqError)) return error;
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

/** Other items are made of the same file with --text: they have keys of their own. */
async function ownPrefix(source: SourceIdentity, { text, signal }: SubmitInput): Promise<string> {
  const prefix = await keyPrefixOf(source, signal);
  return text ? `t-${prefix}` : prefix;
}

/** A file is looked through first, so that its form is reported before its first item. A pipe can be read only once. */
async function chunksOf(source: SourceIdentity, input: SubmitInput): Promise<AsyncIterable<Buffer>> {
  const read = (): AsyncIterable<Buffer> => {
    const chunks = source.path === '' ? (process.stdin as AsyncIterable<Buffer>) : readSource(source);
    return input.text ? asLines(chunks) : chunks;
  };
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
