// The steps that take the leadership away from an impaired sequencer, and what stands in their way. Pure.
import { isSeq, seq, type NextStep } from '../../../base/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import { stageOf } from '../plan.js';
import type { SequencerRow } from '../presence.js';
import { isHeld } from '../standstill.js';
import { canLead } from '../why-unable.js';
import { uncordonSteps } from './cordon.js';
import { idsOf, isSilent, type Facts } from './facts.js';
import type { Observation } from './topic.js';

/** Empty unless one of the `others` is known to be better off. */
export function handOverSteps(impaired: SequencerRow, others: readonly SequencerRow[], facts: Facts): NextStep[] {
  const successor = others.find((one) => one !== impaired && isBetterOff(one, impaired, facts));
  if (successor === undefined) return [];
  if (impaired.lanes === undefined) return [seq('stepdown', { to: successor.id })];
  // After a stepdown, a fleet would move the lane back. A cordon covers all lanes, so it names none.
  return impaired.cordoned ? [] : [{ ...seq('cordon', impaired.id), lane: '' }];
}

/** The remedies for a hold and for cordons, where they would keep the next leader from ending the finding. */
export function obstaclesTo({ code, verdict, next: [first] }: Observation, facts: Facts): NextStep[][] {
  const isHandOver = stageOf(first) === 'hand-over';
  const needsNewLeader = isHandOver || code === 'LEADER_STALLED' || (code === 'LEADER_SILENT' && verdict !== 'WARN');
  if (!needsNewLeader) return [];
  const named = isSeq(first) ? first.flags['to'] : undefined;
  const successors = facts.sequencers.filter(
    (one) => one.id !== facts.leader?.id && canLead(one) && one.id === (named ?? one.id),
  );
  // A cordoned sequencer takes over when the leader is gone, but no command hands a lane over to it.
  const areCordoned = isHandOver && successors.every(({ cordoned }) => cordoned);
  return [isHeld(facts) ? [seq('resume')] : [], areCordoned ? uncordonSteps(successors.slice(0, 1)) : []];
}

function isBetterOff(candidate: SequencerRow, impaired: SequencerRow, { nodes }: Facts): boolean {
  const { ready, cordoned, load, diskLow, outOfDescriptors } = candidate;
  if (!ready || cordoned || outOfDescriptors || diskLow || load === undefined) return false;
  const { disk, cpu } = impaired.load?.sustained ?? {};
  const lostToBoth = [...idsOf(nodes.filter(isSilent)), ...failingNodes(impaired)];
  return (
    failingNodes(candidate).every((node) => lostToBoth.includes(node)) &&
    !(load.sustained.disk ?? load.sustained.cpu) &&
    (load.latency.sync?.p50Ms ?? 0) < (disk?.delayMs ?? Infinity) / 2 &&
    (load.eventLoopDelayMs ?? 0) < (cpu?.delayMs ?? Infinity) / 2
  );
}

function failingNodes({ links = [] }: SequencerRow): string[] {
  return links.flatMap(({ node, failures }) => (failures > 0 ? node : []));
}

/** Adds the links that a fleet's processes report only in the default lane. */
export function withHostLinks(facts: Facts, { hosts = [] }: SummarizeOptions): Facts {
  const sequencers = facts.sequencers.map((one) => {
    const links = one.lanes && hosts.find(({ id }) => id === one.id)?.links;
    return links ? { ...one, links } : one;
  });
  return { ...facts, sequencers };
}
