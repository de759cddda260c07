// The steps that the planner makes of intents, in a lane of which only some facts matter.
import { isSeq, type NextStep } from '../../src/core/errors/steps.js';
import type { SummarizeOptions } from '../../src/core/inspect/view/cluster-view.js';
import type { Facts } from '../../src/core/inspect/view/findings/facts.js';
import type { Intent } from '../../src/core/inspect/view/findings/intents.js';
import { observed } from '../../src/core/inspect/view/findings/topic.js';
import { planFinding } from '../../src/core/inspect/view/planner/lane-plan.js';
import { startFactsIn } from '../../src/core/inspect/view/sequencers/start-facts.js';

export function factsWith(some: Partial<Facts>): Facts {
  const lists = { nodes: [], sequencers: [], absent: [], heldOn: [], copied: [] };
  return { lane: '', producer: '', leader: null, start: startFactsIn('', []), ...lists, ...some } as Facts;
}

export function plannedSteps(
  intents: readonly Intent[],
  facts: Partial<Facts> = {},
  options: SummarizeOptions = {},
): NextStep[] {
  const { next } = planFinding(observed('NO_LEADER', '', [], intents), [], { facts: factsWith(facts), options });
  return next.filter((step) => !(isSeq(step) && step.fallback));
}
