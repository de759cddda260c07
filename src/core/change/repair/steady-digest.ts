// The part of a lane's plan that the digest of a fleet covers. Pure.
import type { RepairEvidence } from './evidence.js';
import { digestOf, type RepairPlan } from './plan.js';

/**
 * The plan's digest without what a running fleet changes by itself, or undefined if no step then remains. A fleet moves
 * its lanes between leaders. Under load, nodes fall behind all the time, and the leader backfills them unasked.
 */
export function steadyDigest(plan: RepairPlan, evidence: RepairEvidence): string | undefined {
  const { hand } = plan;
  const steps = plan.steps.filter(({ kind }) => hand.by !== 'leader' || kind !== 'backfill');
  if (steps.length === 0) return undefined;
  if (hand.by !== 'leader') return plan.digest;
  return digestOf(evidence, { ...plan, steps, hand: { ...hand, leader: { ...hand.leader, owner: '', epoch: 0 } } });
}
