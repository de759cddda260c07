// A sequencer that ends on a failure writes the reason into its final presence record (the field `lastWord`). The
// record stays for a day, or until the sequencer runs again (docs/PROTOCOL.md section 2). `seq store forget` writes
// such a record for a sequencer whose store is lost. Pure.
import type { NodeView, Presence } from '../../protocol/types.js';
import { generationOf } from '../chain/generation.js';
import { factOf, presenceRecord, runsManyLanes } from './presence.js';

/** As long as a node remembers the id of a sequencer. */
export const FINAL_RECORD_TTL_MS = 86_400_000;
const MAX_FAILURE_LENGTH = 250;
/** A record without a `lastWord` would stand for a running sequencer. */
const DECLARED_LOST = 'its store was declared lost with seq store forget';

/** `CODE: reason`. */
export function lastWordOf(code: string, reason: string): string {
  return `${code}: ${reason}`.slice(0, MAX_FAILURE_LENGTH);
}

export function codeOfLastWord(lastWord: string | undefined): string | undefined {
  return /^[A-Z_]+(?=:)/.exec(lastWord ?? '')?.[0];
}

/** It keeps what the nodes know of the sequencer. A process of a fleet has its entry under another key. */
export function forgottenRecord(id: string, views: readonly NodeView[]): Omit<Presence, 'pttlMs'> {
  const [last] = views
    .flatMap(({ absent = [] }) => absent.filter((one) => one.id === id && one.lanes === undefined))
    .sort((a, b) => b.seenAtMs - a.seenAtMs);
  const facts = { forgotten: true, lastWord: last?.lastWord ?? DECLARED_LOST, seenAtMs: last?.seenAtMs };
  return presenceRecord({ id, role: 'stopping', pid: 0, facts, height: 0, version: '', url: '', configDigest: '' });
}

/** Whether the store of this stopped sequencer was declared lost after its last heartbeat. */
export function isForgotten(views: readonly NodeView[], id: string): boolean {
  const declared = views.flatMap(({ forgotten = [] }) => forgotten.filter((one) => one.id === id));
  const listed = views.flatMap(({ absent = [] }) => absent.filter((one) => one.id === id));
  return declared.some(({ atMs }) => listed.every(({ seenAtMs }) => seenAtMs <= atMs));
}

const hasEnded = (record: Presence): boolean => factOf(record, 'lastWord') !== undefined;

/**
 * The record of a fleet's lane counts as long as its process runs. After a recovery the node refuses the call that
 * would withdraw it, and the process may never open the lane again.
 */
function isOutdated(record: Presence, { cluster, pending }: NodeView): boolean {
  const generation = factOf(record, 'generation');
  return generation !== undefined && pending === '' && generation < generationOf(cluster);
}

/** Moves such records from `sequencers` to `absent`, so that no reader takes one for a process that runs. */
export function withEndedAsAbsent(view: NodeView): NodeView {
  const isOver = (record: Presence): boolean => hasEnded(record) || isOutdated(record, view);
  if (!view.sequencers.some(isOver)) return view;
  const writtenAtMs = ({ pttlMs }: Presence): number => Math.max(0, view.timeMs - FINAL_RECORD_TTL_MS + pttlMs);
  const ended = view.sequencers.filter(isOver).flatMap((record) => {
    const { id } = record;
    const lanes = runsManyLanes(record) && { lanes: 'many' as const };
    const lastWord = factOf(record, 'lastWord')?.slice(0, MAX_FAILURE_LENGTH);
    if (lastWord === undefined) return { id, seenAtMs: view.timeMs, ...lanes };
    if (!factOf(record, 'forgotten')) return { id, seenAtMs: writtenAtMs(record), lastWord, ...lanes };
    // The declaration does not change whether, or how long, the nodes list the sequencer.
    const seenAtMs = factOf(record, 'seenAtMs') ?? -Infinity;
    if (view.timeMs - seenAtMs > FINAL_RECORD_TTL_MS) return [];
    return { id, seenAtMs, ...(codeOfLastWord(lastWord) && { lastWord }) };
  });
  const forgotten = view.sequencers
    .filter((record) => factOf(record, 'forgotten'))
    .map((record) => ({ id: record.id, atMs: writtenAtMs(record) }));
  return {
    ...view,
    sequencers: view.sequencers.filter((one) => !isOver(one)),
    absent: [...(view.absent ?? []), ...ended],
    ...(forgotten.length > 0 && { forgotten }),
  };
}
