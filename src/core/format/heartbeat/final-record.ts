// A sequencer that ends on a failure writes the reason into its final presence record (the field `lastWord`). The
// record stays for a day, or until the sequencer runs again (docs/PROTOCOL.md section 2). Pure.
import type { NodeView, Presence } from '../../protocol/types.js';
import { generationOf } from '../chain/generation.js';
import { factOf, runsManyLanes } from './presence.js';

/** As long as a node remembers the id of a sequencer. */
export const FINAL_RECORD_TTL_MS = 86_400_000;
const MAX_FAILURE_LENGTH = 250;

/** `CODE: reason`. */
export function lastWordOf(code: string, reason: string): string {
  return `${code}: ${reason}`.slice(0, MAX_FAILURE_LENGTH);
}

export function codeOfLastWord(lastWord: string | undefined): string | undefined {
  return /^[A-Z_]+(?=:)/.exec(lastWord ?? '')?.[0];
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
  const ended = view.sequencers.filter(isOver).map((record) => ({
    id: record.id,
    seenAtMs: hasEnded(record) ? Math.max(0, view.timeMs - FINAL_RECORD_TTL_MS + record.pttlMs) : view.timeMs,
    ...(hasEnded(record) && { lastWord: factOf(record, 'lastWord')!.slice(0, MAX_FAILURE_LENGTH) }),
    ...(runsManyLanes(record) && { lanes: 'many' as const }),
  }));
  return {
    ...view,
    sequencers: view.sequencers.filter((one) => !isOver(one)),
    absent: [...(view.absent ?? []), ...ended],
  };
}
