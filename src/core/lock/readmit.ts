// Who re-admits a node where no sequencer runs? `seq lock` does, by the term of a repair (docs/PROTOCOL.md section 5).
// It carries out only what a leader would do by itself, and leaves every decision to `seq repair`.
import { DEFAULT_LANE } from '../text/default-lane.js';
import type { NodePort } from '../ports/ports.js';
import { given } from '../errors/steps.js';
import { applyRepair, plannedRepair, type RepairOptions } from '../change/repair/repair.js';
import type { RepairPlan } from '../change/repair/plan.js';
import { keepRegistry } from '../fleet/keep-registry.js';
import { askAll, type AskOptions } from '../nodes/ask-all.js';

export type ReadmitOptions = Pick<
  RepairOptions,
  'expectedCluster' | 'limitMs' | 'clock' | 'random' | 'operator' | 'host'
>;

const NOTHING = (): void => undefined;

/** Returns the nodes that were brought up to date. Throws what a repair throws. */
export async function readmitAlone(nodes: readonly NodePort[], access: ReadmitOptions): Promise<string[]> {
  const options: RepairOptions = {
    ...access,
    nodes,
    lane: DEFAULT_LANE,
    choose: [],
    without: [],
    expect: {},
    dryRun: false,
    timeoutMs: 0,
    command: given('repair'),
    progress: NOTHING,
    changing: NOTHING,
    unchanged: NOTHING,
    step: NOTHING,
    reason: 'seq lock found a node that is not admitted, and no sequencer is running to re-admit it',
    confirm: async (plan) => {
      if (!isRoutine(plan)) throw new Error('the nodes have changed since they were read');
    },
  };
  // A sequencer that does not re-admit was told not to, or is about to lead.
  if ((await hasSequencer(nodes, access)) || !isRoutine((await plannedRepair(options)).plan)) return [];
  const { done } = await applyRepair(options);
  await keepRegistry({ ...access, nodes }).catch(NOTHING);
  return done?.nodes.map(({ node }) => node) ?? [];
}

async function hasSequencer(nodes: readonly NodePort[], options: AskOptions): Promise<boolean> {
  const replies = await askAll(
    nodes,
    (node) => node.call({ script: 'inspect', brief: true }, options.limitMs),
    options,
  );
  return replies.some(
    (reply) => reply.outcome === 'accepted' && reply.value.sequencers.some(({ role }) => role !== 'stopping'),
  );
}

function isRoutine({ hand, steps, undecidable }: RepairPlan): boolean {
  return (
    hand.by === 'own-term' &&
    steps.length > 0 &&
    steps.every(({ kind }) => kind !== 'replace') &&
    undecidable.every((one) => one.class === 'silent')
  );
}
