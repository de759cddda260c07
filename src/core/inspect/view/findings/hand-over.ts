// The steps that take the leadership away from an impaired sequencer. Pure.
import { seq, type NextStep } from '../../../errors/steps.js';
import type { SummarizeOptions } from '../cluster-view.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { idsOf, isSilent, type Facts } from './facts.js';

/** Empty unless one of the `others` is known to be better off. */
export function handOverSteps(impaired: SequencerRow, others: readonly SequencerRow[], facts: Facts): NextStep[] {
  const successor = others.find((one) => one !== impaired && isBetterOff(one, impaired, facts));
  if (successor === undefined) return [];
  if (impaired.lanes === undefined) return [seq('stepdown', { to: successor.id })];
  // After a stepdown, a fleet would move the lane back. A cordon covers all lanes, so it names none.
  return impaired.cordoned ? [] : [{ ...seq('cordon', impaired.id), lane: '' }];
}

function isBetterOff(candidate: SequencerRow, impaired: SequencerRow, { nodes }: Facts): boolean {
  const { ready, cordoned, load, diskLow, storeDeleted, outOfDescriptors } = candidate;
  if (!ready || cordoned || outOfDescriptors || diskLow || storeDeleted || load === undefined) return false;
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

/** Adds what a fleet's processes report only in the default lane. */
export function withHostReports(facts: Facts, { hosts = [] }: SummarizeOptions): Facts {
  const sequencers = facts.sequencers.map((one) => {
    const host = one.lanes && hosts.find(({ id }) => id === one.id);
    if (!host) return one;
    return { ...one, links: host.links ?? one.links, backupFailure: host.backupFailure ?? one.backupFailure };
  });
  return { ...facts, sequencers };
}
