// Refuses to recover a lane from the old copy of a group that the lane has left (docs/PROTOCOL.md section 2, "Groups").
// The new generation would outrank the stores of the lane's own group, and discard every block since the move. Pure.
import { EXIT, SeqError } from '../../errors/errors.js';
import { asDryRun, withFlags, withoutFlags } from '../../errors/given-step.js';
import { advice, manual } from '../../errors/steps.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { groupOfStore, runsElsewhere } from '../../fleet/old-copies.js';
import { riskOf } from './doubts.js';
import { topOf, type Chain, type StoreEvidence } from './evidence.js';
import type { LaneProbe, ProbeOptions } from './probe.js';

/** Throws NOTHING_TO_RECOVER_FROM if only old copies reach the head of the plan, and no current store was read. */
export function rejectOldCopy(
  entry: LaneEntry | undefined,
  { decision, evidence }: LaneProbe,
  { stores, known = [], vouched, command }: ProbeOptions,
): void {
  if (entry?.group === undefined || vouched || decision.outcome !== 'plan' || riskOf(decision.plan) === 'none') return;
  const { name: lane, group } = entry;
  const { height } = decision.plan.top;
  const oldDirs = [...stores, ...known.flatMap(({ folder }) => folder ?? [])]
    .filter(({ registry }) => runsElsewhere(entry, groupOfStore(registry)))
    .map((folder) => folder.chainOf(lane)?.url);
  const isCurrent = (store: StoreEvidence): boolean =>
    !store.isHeadOnly && heightOf(store) > 0 && !oldDirs.includes(store.url);
  if (evidence.stores.some(isCurrent) || evidence.nodes.some((node) => heightOf(node) >= height)) return;
  throw new SeqError({
    code: 'NOTHING_TO_RECOVER_FROM',
    exit: EXIT.precondition,
    message: `lane ${lane} has moved to group ${group}, and only an old copy was read, which ends at block ${height}`,
    why: 'a recovery from that copy would discard every block since the move',
    changed: 'nothing',
    next: [
      manual({ type: 'pass-stores' }, `pass a store of group ${group}, or a restored backup, with --store DIR`),
      advice(
        'if all of those are lost, name the lane to continue from the old copy',
        asDryRun(withFlags(withoutFlags(command, ['lanes']), { lane })),
      ),
    ],
  });
}

function heightOf({ chain }: { chain: Chain | null }): number {
  return chain === null ? 0 : topOf(chain).height;
}
