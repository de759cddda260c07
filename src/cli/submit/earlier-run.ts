// Where does `--resume` go on? The keys of a file are made from its content when the first run began. So a file that
// has grown since is recognised only through the state of that run, and without it every line would be sequenced again.
// Where a run may have existed and its state cannot be used, this refuses.
import { basename, dirname } from 'node:path';
import { advice, program, type NextStep } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { formatNewer } from '../../core/format/versions/newer.js';
import { familyOf, generationOf } from '../../core/format/chain/generation.js';
import { NOTHING_DONE } from '../../core/submit/checkpoint.js';
import { readStates, statePath, type ResumeState, type Run, type StateFile } from '../../core/submit/state-files.js';

export interface Resuming {
  stateHome: string;
  run: Run;
  /** The file of this very run. */
  own: StateFile;
  /** Whether the sequencer remembers an item with this key. Undefined when it does not say. */
  remembers(key: string): Promise<boolean | undefined>;
}

/** Undefined when this machine knows of no earlier run. Throws RESUME_UNSAFE or FORMAT_NEWER. */
export async function earlierRun(resuming: Resuming): Promise<ResumeState | undefined> {
  const { stateHome, run, own } = resuming;
  if (own.state) return own.state;
  refuseUnusable(own, run);
  const files = await readStates(dirname(own.path));
  const ofChain = files.filter(({ names }) => names?.path === run.path && isEarlier(names, run));
  ofChain.sort((a, b) => generationOf(b.names!.cluster) - generationOf(a.names!.cluster));
  const isSameRun = ({ path, names }: StateFile) =>
    basename(path) === basename(statePath(stateHome, { ...run, cluster: names!.cluster }));
  const found = ofChain.find(isSameRun) ?? ofChain.find(({ problem }) => problem === 'newer');
  if (found) refuseUnusable(found, run);
  if (found?.state) return acrossRecovery(found.state, resuming);
  // A prefix of its own says that this input is meant to be another one.
  const other = run.keyPrefix === undefined ? ofChain.find(({ state }) => state)?.state : undefined;
  if (other === undefined) return undefined;
  throw unsafe(
    `${run.path} was previously submitted with different flags, using the keys ${other.keyPrefix}:N`,
    'with the current flags its lines get different keys, and would be sequenced again',
    [advice('use the same --key-prefix, --text and --binary flags as in that run')],
  );
}

/** The same lane of the same cluster, in this generation or before a recovery. */
export function isEarlier({ cluster, lane }: Pick<Run, 'cluster' | 'lane'>, run: Run): boolean {
  return (
    lane === run.lane &&
    familyOf(cluster) === familyOf(run.cluster) &&
    generationOf(cluster) <= generationOf(run.cluster)
  );
}

function refuseUnusable({ path, problem }: StateFile, run: Run): void {
  if (problem === 'newer') throw formatNewer(`the resume state in ${path} was written by a newer release of seq`);
  // With a given prefix the keys do not depend on the state.
  if (problem === 'damaged' && run.keyPrefix === undefined)
    throw unsafe(
      `the resume state in ${path} cannot be read`,
      'only the resume state file records the idempotency keys that the earlier lines were sent with',
      [program('cat', path), advice('if the earlier run printed its keys as PREFIX:1 …, add --key-prefix PREFIX')],
    );
}

/** A recovery keeps the beginning of the chain, and may leave out its end. */
export async function acrossRecovery(state: ResumeState, { run, remembers }: Resuming): Promise<ResumeState> {
  const { keyPrefix, items } = state;
  if (items === 0 || (await remembers(`${keyPrefix}:${items}`))) return state;
  // Keys are forgotten oldest first. While the first is known, every line that was kept is recognised.
  if (await remembers(`${keyPrefix}:1`)) return { ...state, ...NOTHING_DONE };
  throw unsafe(
    `cannot confirm that ${run.cluster} has the ${items} items that the earlier run sequenced in ${state.cluster}`,
    'either the recovery of the cluster discarded the items of the earlier run, their idempotency ' +
      'keys have left the de-duplication window, or this token has no read access',
    [
      advice(
        `look for the last item of the earlier run in block ${state.last?.height}: seq stream tail ` +
          '--items --from HEIGHT',
      ),
      advice(`if that item is in the block, submit only the items after item ${items}, with a new --key-prefix`),
    ],
  );
}

function unsafe(message: string, why: string, steps: NextStep[]): SeqError {
  return new SeqError({
    code: 'RESUME_UNSAFE',
    message,
    why,
    changed: 'nothing',
    next: [...steps, advice('to sequence the whole input as new items, omit --resume and use a new --key-prefix')],
  });
}
