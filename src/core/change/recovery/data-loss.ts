// The statement that opens every recovery plan: whether acknowledged items can be lost (docs/PROTOCOL.md section 8,
// "The risk of data loss"). Pure. Invariant: the risk is `none` only with a proof.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { countText, namesText } from '../../base/names-text.js';
import type { Height } from '../../protocol/types.js';
import type { RecoveryPlan } from './plan.js';

const RISKS = ['none', 'possible', 'unknown'] as const;
/** Holders that the statement names. JSON lists all of them. */
const MAX_NAMED = 5;

type Risk = (typeof RISKS)[number];

export interface DataLoss {
  risk: Risk;
  statement: string;
  /** Acknowledged items of `lane` above `aboveHeight` may exist only in `source`. */
  holders: { lane: string; source: string; aboveHeight: Height }[];
  storesRead: string[];
}

type LanePlan = { lane: string } & Pick<
  RecoveryPlan,
  'doubts' | 'unproven' | 'hasRoster' | 'nodes' | 'top' | 'storesRead'
>;

/** `durableUrls`: the nodes that are known to run with `appendfsync always`. */
export function riskOf(plan: Omit<LanePlan, 'lane'>, durableUrls: readonly string[]): Risk {
  const { doubts, unproven, hasRoster, nodes } = plan;
  if (doubts.length === 0 && nodes.every(({ url }) => durableUrls.includes(url))) return 'none';
  const open = [...doubts, ...unproven].filter(({ kind }) => kind !== 'gap');
  if (open.some(({ holder }) => holder !== undefined)) return 'possible';
  // Each store of the roster that was not read is a doubt with a holder.
  return hasRoster && open.length === 0 ? 'none' : 'unknown';
}

export function dataLossOf(plans: readonly LanePlan[], durableUrls: readonly string[]): DataLoss {
  const risks = plans.map((plan) => riskOf(plan, durableUrls));
  const risk = RISKS.findLast((one) => risks.includes(one)) ?? 'none';
  const holders = plans.filter((_, at) => risks[at] !== 'none').flatMap(holdersOf);
  const storesRead = [...new Set(plans.flatMap((plan) => plan.storesRead))].sort();
  const compare =
    storesRead.length === 0
      ? "No store was read, so check whether any sequencer's host still has a store."
      : `Check that every sequencer's store is among those that were read: ${storesRead.join(', ')}.`;
  const mayMissStores = risk === 'unknown' || plans.some(({ hasRoster }) => !hasRoster);
  const sentences = [
    ...(holders.length > 0 ? [holdersText(holders)] : []),
    ...(mayMissStores
      ? ["There is no complete list of the sequencers' stores, so the plan may have missed a store.", compare]
      : []),
  ];
  return { risk, statement: risk === 'none' ? proofText(plans) : sentences.join(' '), holders, storesRead };
}

function holdersOf({ lane, doubts, unproven, top }: LanePlan): DataLoss['holders'] {
  const all = [...doubts, ...unproven].flatMap(({ holder }) => holder ?? []);
  const lowest = new Map<string, Height>();
  for (const one of all) {
    // The roster and a presence record may name the same store.
    const { name } = all.find(({ owner }) => one.name === `the store of ${owner}`) ?? one;
    lowest.set(name, Math.min(one.aboveHeight ?? top.height, lowest.get(name) ?? Infinity));
  }
  return [...lowest].map(([source, aboveHeight]) => ({ lane, source, aboveHeight }));
}

function proofText(plans: readonly LanePlan[]): string {
  if (plans.length === 0) return 'No lane needs a recovery.';
  return plans.every((plan) => riskOf(plan, []) === 'none')
    ? 'Every store that is registered for automatic recovery was read, so the plan keeps every ' + 'acknowledged item.'
    : 'Every node syncs each write (appendfsync always), so the plan keeps every acknowledged item. ' +
        'This assumes that the nodes had that setting before the outage, and were not restored from older files.';
}

/** One sentence for all holders that have the same heights at risk. */
function holdersText(holders: DataLoss['holders']): string {
  const names = [...new Set(holders.map(({ source }) => source))];
  const isOneLane = holders.every(({ lane }) => lane === DEFAULT_LANE);
  const byHeights = new Map<string, string[]>();
  for (const name of names.slice(0, MAX_NAMED)) {
    const heights = holders
      .filter(({ source }) => source === name)
      .map(({ lane, aboveHeight }) => `height ${aboveHeight}${isOneLane ? '' : ` of lane ${lane || 'default'}`}`);
    byHeights.set(namesText(heights), [...(byHeights.get(namesText(heights)) ?? []), name]);
  }
  const sentences = [...byHeights].map(
    ([heights, some]) => `Items above ${heights} may exist only in ${some.join(' or ')}.`,
  );
  const rest = names.length - MAX_NAMED;
  return [...sentences, ...(rest > 0 ? [`-o json lists ${countText(rest, 'more store')}.`] : [])].join(' ');
}
