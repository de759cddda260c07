// Asks the sequencers' stores which block they hold at a height that a repair decides. What a store holds was
// acknowledged. A store answers "this block", "my chain ends below that height", or it gives no answer. A store without
// an answer may hold the block that would be set aside. So the operator must name that store explicitly to continue
// without it.
import { shellWord } from '../../errors/step-lines.js';
import { withFlags } from '../../errors/given-step.js';
import { advice, manual, type GivenStep } from '../../errors/steps.js';
import { SeqError } from '../../errors/errors.js';
import type { AbsentSequencer, SequencerRow } from '../../inspect/view/sequencers/presence.js';
import { inWords } from '../../inspect/view/sequencers/lease.js';
import type { Hash, Height } from '../../protocol/types.js';
import { NotReached } from '../../block-source/block-source.js';
import { AccessDenied, stepsToGainAccess, type AccessDenial } from '../../sequencer-api/access-denial.js';
import type { Archive } from '../../read/tail-archive.js';

export interface StoreCopy {
  store: string;
  /** What --without-store calls it. */
  id: string;
  height: Height;
  /** Null when it does not hold the height, or did not answer. */
  hash: Hash | null;
  /** Why it shows no block. '' when it shows one. */
  why: string;
  answered: boolean;
  /** Its sequencer is not running, so the store was not asked. */
  isAbsent?: true;
  /** Its sequencer runs, but the command lacks the credentials to read from it. */
  denial?: AccessDenial;
}

/** The part of a repair's options that says what is known about silent stores. */
export interface SilentStores {
  /** Stores for which the operator answers, although they do not answer. */
  without?: readonly string[];
  /** The command as it was given, to be repeated with one more flag. */
  command?: GivenStep;
}

const STORE_MS = 2000;

interface KnownSequencers {
  sequencers: readonly Pick<SequencerRow, 'id' | 'alive'>[];
  absent: readonly AbsentSequencer[];
}

/** The store of a sequencer that no longer sends heartbeats is silent, unless an archive stands for it. */
export async function askStores(
  archives: readonly Archive[],
  { sequencers, absent }: KnownSequencers,
  heights: readonly Height[],
  signal: AbortSignal | undefined,
): Promise<StoreCopy[]> {
  const asked = archives
    .filter(({ isFallback }) => !isFallback)
    .flatMap((archive) => heights.map((height) => askStore(archive, height, signal)));
  const unread = absent
    .filter(({ id }) => !archives.some((archive) => archive.id === id || archive.owner === id))
    .flatMap(({ id, seenMs }) => {
      const why = `its sequencer was last seen ${inWords(seenMs)} ago`;
      const copy = { store: `the store of ${id}`, id, hash: null, why, answered: false, isAbsent: true as const };
      return heights.map((height) => ({ ...copy, height }));
    });
  // The last heartbeat of a stopped sequencer still names its address for a few seconds.
  const isReadFromDisk = (id: string): boolean =>
    sequencers.some((one) => one.id === id && !one.alive) && archives.some(({ owner }) => owner === id);
  return [...(await Promise.all(asked)).filter(({ id, answered }) => answered || !isReadFromDisk(id)), ...unread];
}

async function askStore(archive: Archive, height: Height, signal: AbortSignal | undefined): Promise<StoreCopy> {
  const limit = AbortSignal.any([AbortSignal.timeout(STORE_MS), ...(signal ? [signal] : [])]);
  const none = { store: archive.name, id: archive.id ?? archive.name, height, hash: null };
  try {
    for await (const block of archive.read(height, height, limit))
      return { ...none, hash: block.hash, why: '', answered: true };
    return { ...none, why: 'the store has no block at that height', answered: true };
  } catch (error) {
    const why = limit.aborted
      ? `no response within ${STORE_MS} ms`
      : error instanceof Error
        ? error.message
        : String(error);
    if (error instanceof AccessDenied) return { ...none, why, answered: false, denial: error.denial };
    return { ...none, why, answered: error instanceof NotReached };
  }
}

/** Throws when a store that did not answer is not named by the operator. Returns a sentence for each that is. */
export function refuseSilentStores(
  copies: readonly StoreCopy[],
  what: string,
  { without = [], command }: SilentStores,
): string[] {
  const silent = copies.filter(({ answered }, at) => !answered && copies.findIndex(sameStore(copies[at]!)) === at);
  const unknown = silent.filter(({ id }) => !without.includes(id));
  if (unknown.length === 0)
    return silent.map(({ store, why }) => `${store} could not be read (${why}), and was skipped with --without-store`);
  const ids = unknown.map(({ id }) => id);
  const stoppedIds = unknown.flatMap(({ id, denial }) => (denial ? [] : id));
  const start = manual(
    { type: 'read-stores', ids: stoppedIds },
    `start ${stoppedIds.length < ids.length ? stoppedIds.join(', ') : 'these sequencers'}, ` +
      'or give their stores with --store or --peer, and try again',
  );
  throw new SeqError({
    code: 'STORE_SILENT',
    message: `${what}; ${unknown.map(({ store, why }) => `${store} could not be read (${why})`).join('; ')}`,
    why:
      'a store that could not be read may hold the block that the repair would discard; if so, that ' +
      'block was acknowledged, and discarding it would fork the chain',
    changed: 'nothing',
    next: [
      ...stepsToGainAccess(unknown),
      ...(stoppedIds.length > 0 ? [start] : []),
      command === undefined
        ? advice(ids.map((id) => `--without-store ${shellWord(id)}`).join(' '))
        : advice('only if these stores are lost for good', withFlags(command, { 'without-store': ids })),
    ],
    retryable: true,
  });
}

function sameStore(one: StoreCopy): (other: StoreCopy) => boolean {
  return (other) => other.store === one.store && !other.answered;
}
