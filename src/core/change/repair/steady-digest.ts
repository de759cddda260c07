// The part of a lane's plan that the digest of a fleet covers. Pure.
import type { RepairEvidence } from './evidence.js';
import { planRepair, type RepairPlan, type RepairWish } from './plan.js';

/**
 * The digest that the plan has while no node lags behind the leader, or undefined if it then has no steps. Under load,
 * nodes fall behind and catch up all the time, and the leader backfills them whether or not anybody confirms that.
 */
export function steadyDigest(plan: RepairPlan, evidence: RepairEvidence, wish: RepairWish): string | undefined {
  const lagging = plan.hand.by === 'leader' ? plan.steps.filter(({ kind }) => kind === 'backfill') : [];
  if (lagging.length === plan.steps.length) return undefined;
  if (lagging.length === 0) return plan.digest;
  const nodes = evidence.nodes.map((one) => (lagging.some(({ node }) => node === one.id) ? { ...one, lacks: 0 } : one));
  return planRepair({ ...evidence, nodes }, wish).digest;
}
