// What to do about a lane that no node knows. A lane of `cluster init --lane` is listed nowhere, so nodes that have
// lost it look the same. Adding it would begin a second chain of its name, and is therefore no command.
import { advice, blank, essential, seq, type NextStep } from '../../errors/steps.js';

/** Nodes that have lost all their data look like new ones, and the stores that show it may start later. */
export const INIT_IF_NEW: NextStep = essential(advice('only if the cluster is new', seq('cluster init')));

export function addIfNew(lane: string): NextStep {
  return essential(advice('only if the lane is new', seq('lane add', lane)));
}

export function unknownLaneSteps(lane: string, ifNew: readonly NextStep[] = [addIfNew(lane)]): NextStep[] {
  const recover = seq('cluster recover', { lane, store: blank('DIR'), 'dry-run': true });
  const ifLost = advice('if the lane existed before, the nodes have lost its data', recover);
  // Tables show the default lane as `default`, but that is also a valid name for another lane.
  if (lane === 'default')
    return [
      advice('if you mean the default lane, omit --lane'),
      seq('lane ls'),
      advice('if you had created a lane with that name, the nodes have lost its data', recover),
    ];
  return [seq('lane ls'), ifLost, ...ifNew];
}
