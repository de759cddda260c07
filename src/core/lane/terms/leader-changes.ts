// Decides which leader changes a sequencer has not logged yet, and what it knows about each. Pure.
import type { LeaderChange } from '../../ports/events.js';
import type { StoredTerm } from '../../ports/ports.js';
import { describeTermEnd, recordedTerms, type RecordedTerm } from '../../format/node-records/recorded-terms.js';
import type { TermEndRecord, TermRecord } from '../../format/node-records/term-record.js';
import type { Epoch } from '../../protocol/types.js';

export interface KnownLeader {
  leader: string;
  epoch: Epoch;
}

export interface ChangeContext {
  cluster: string;
  ttlMs: number;
  records: readonly TermRecord[];
  /** The last term that was logged, or that was running when the sequencer started. */
  last: KnownLeader | null;
  /** The terms that were seen to hold the lease since then, oldest first. */
  seen: readonly KnownLeader[];
  /** The store's newest terms. They stand in for the records that the term log lacks. */
  stored: readonly StoredTerm[];
}

type Term = KnownLeader & Pick<RecordedTerm, 'heightFrom' | 'gapBeforeMs'>;

/** Also returns the new value of `last`. A renewal changes the epoch, but is no leader change. */
export function leaderChanges(context: ChangeContext): { changes: LeaderChange[]; last: KnownLeader | null } {
  const { cluster, records, seen, stored } = context;
  let { last } = context;
  const recorded = recordedTerms(records);
  const lowestEpoch = last === null ? (seen[0]?.epoch ?? Infinity) : last.epoch + 1;
  const terms: Term[] = recorded.filter((term) => term.cluster === cluster && term.epoch >= lowestEpoch);
  for (const leader of seen) {
    const blocks = stored.find(({ epoch }) => epoch === leader.epoch);
    if (blocks && terms.every(({ epoch }) => epoch !== leader.epoch)) terms.push({ ...blocks, ...leader });
  }
  const changes: LeaderChange[] = [];
  for (const term of terms.sort((a, b) => a.epoch - b.epoch)) {
    const previous = recorded.find(({ heightTo }) => heightTo === term.heightFrom - 1);
    // The last leader may have produced no block, or have recorded nothing.
    const isLastNewer = last !== null && (previous?.cluster !== cluster || previous.epoch < last.epoch);
    const from = isLastNewer ? last : (previous ?? null);
    const { cause, reason } = causeOf(context, from, term);
    if (cause !== 'renewal') {
      const { leader: to, epoch, heightFrom: height, gapBeforeMs: gapMs } = term;
      const unplanned = ['failure', 'lost', 'recovery'].includes(cause) || (cause === 'unknown' && from !== null);
      changes.push({ from: from?.leader ?? '', to, epoch, cause, reason, unplanned, height, gapMs });
    }
    last = { leader: term.leader, epoch: term.epoch };
  }
  return { changes, last };
}

function causeOf(
  context: ChangeContext,
  from: (KnownLeader & { cluster?: string }) | null,
  to: Term,
): { cause: LeaderChange['cause'] | 'renewal'; reason: string } {
  if (from === null) return to.heightFrom === 1 ? { cause: 'first', reason: '' } : { cause: 'unknown', reason: '' };
  const cluster = from.cluster ?? context.cluster;
  const own = context.records.filter((record) => record.cluster === cluster && record.epoch === from.epoch);
  if (own.length > 0) {
    const end = own.find((record): record is TermEndRecord => record.kind === 'end');
    const { cause, text } = describeTermEnd(end, cluster === context.cluster ? undefined : context.cluster);
    // A leader that crashed during a renewal has a successor.
    if (cause !== 'renewal' || from.leader === to.leader) return { cause, reason: text };
    return { cause: 'unknown', reason: '' };
  }
  // A lease cannot expire this soon after a block.
  const wasReleased = to.gapBeforeMs !== null && to.gapBeforeMs < context.ttlMs / 2;
  if (!wasReleased) return { cause: 'unknown', reason: '' };
  return { cause: from.leader === to.leader ? 'renewal' : 'released', reason: 'released the lease' };
}
