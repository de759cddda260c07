// The steps for a lane whose running sequencers all end below the nodes' oldest block (docs/RECOVERY.md). Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, essential, manual, type NextStep } from '../../../errors/steps.js';
import { holdsOtherChain } from '../sequencers/why-unable.js';
import { members, type Facts } from './facts.js';
import { RECOVER, RECOVER_ALL, type Intent } from './intents.js';

/** The last block that the nodes have trimmed, if no running sequencer has it. */
export function findMissingBlock(facts: Facts): number | undefined {
  const floor = Math.min(...members(facts).flatMap((node) => (node.admitted ? (node.floor ?? 0) : [])));
  return floor === Infinity || facts.sequencers.some(({ alive, height }) => alive && height >= floor)
    ? undefined
    : floor;
}

/** Every lossless way comes before the recovery. `starts` bring back the sequencers that are still expected. */
export function closeGap(facts: Facts, floor: number, starts: readonly Intent[]): Intent[] {
  const isFleet = facts.sequencers.some(({ lanes }) => lanes === 'many');
  const recovery = 'only if no store or backup has the trimmed blocks, see how to give up those and all later ones';
  return [
    // The nodes may not know the sequencer that has the blocks, as after a recovery from its store.
    manual(
      { type: 'start-sequencers' },
      `start a sequencer whose store has block ${floor}; the nodes have trimmed that block, and no ` +
        'running sequencer has it',
    ),
    ...starts,
    essential(
      manual(
        { type: 'use-backup' },
        'if every store that has the trimmed blocks is lost, only a backup has them: start a sequencer ' +
          'with --backup TARGET',
      ),
    ),
    ...fromAbandonedStore(facts, floor),
    essential(advice(recovery, isFleet ? RECOVER_ALL : RECOVER)),
  ];
}

/** Its chain is the cluster's up to the block at which they part. If that is lower, the new store is refused too. */
function fromAbandonedStore({ absent, lane }: Facts, floor: number): NextStep[] {
  const abandoned = absent.find(holdsOtherChain);
  if (abandoned === undefined) return [];
  const which = lane === DEFAULT_LANE ? ' --lanes default' : ` --lane ${lane}`;
  return [
    manual(
      { type: 'use-backup', from: abandoned.id },
      `the store DIR of ${abandoned.id} may still have these blocks: seq backup create TARGET --store ` +
        `DIR, then seq backup restore TARGET${which} --to-height ${floor} --store NEW, and start another ` +
        'sequencer on NEW',
    ),
  ];
}
