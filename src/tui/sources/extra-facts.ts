// What `seq status` reads in addition to the probes: the roster of stores, the fleet's view of a lane that stands
// still, and the first divergent height. `seq watch` needs the same facts to arrive at the same findings.
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Clock, NodePort } from '../../core/ports/ports.js';
import { fleetFacts } from '../../core/inspect/view/fleet-facts.js';
import { findForks } from '../../core/inspect/view/nodes/forks.js';
import { postsBeside } from '../../core/inspect/view/inspect.js';
import { summarize } from '../../core/inspect/view/model.js';
import type { ExtraFacts, LaneState } from '../model/lane-state.js';

export async function readExtraFacts(
  { data, options }: LaneState,
  access: { nodes: readonly NodePort[]; limitMs: number; clock: Clock },
): Promise<ExtraFacts> {
  const { view } = data;
  const probes = data.nodes.flatMap(({ probe }) => probe ?? []);
  // The view may still list a node that is no longer open, after a membership change.
  const isOpen = (id: string): boolean => access.nodes.some((node) => node.id === id);
  if (
    view === null ||
    probes.length < data.nodes.length ||
    view.nodes.some(({ id, admitted }) => admitted && !isOpen(id))
  )
    return {};
  const asking = { ...options, ...access, lane: options.lane ?? DEFAULT_LANE };
  const [roster, ofFleet, forks] = await Promise.all([
    postsBeside(probes, asking),
    // These facts change the verdict, so the view that asks for them must not contain them already.
    fleetFacts(summarize(probes, options), asking),
    findForks(view, asking),
  ]);
  return { ...(roster && { roster }), ...ofFleet, ...(forks.length > 0 && { forks }) };
}
