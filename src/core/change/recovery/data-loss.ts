// The statement that opens every recovery plan: whether acknowledged items can be lost (docs/PROTOCOL.md section 8,
// "The risk of data loss"). Pure. Invariant: the risk is `none` only with a proof.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { namesText } from '../../text/names-text.js';
import type { Height } from '../../protocol/types.js';
import { riskOf, type Doubt, type Risk } from './doubts.js';
import { describeGap, unreadBackups, type LaneGap } from './lane-gaps.js';
import type { RecoveryPlan } from './plan.js';
import type { TwoChains } from './two-chains.js';

const RISKS: readonly Risk[] = ['none', 'possible', 'unknown'];
/** Groups of holders that the statement names. JSON lists all of them. */
const MAX_SENTENCES = 5;

export interface DataLoss {
  risk: Risk;
  statement: string;
  /** Acknowledged items of `lane` above `aboveHeight` may exist only in `source`. Without `isExact`, lower ones too. */
  holders: { lane: string; source: string; aboveHeight: Height; isExact: boolean }[];
  storesRead: string[];
  /** Absent if no lane has two chains. */
  chains?: ({ lane: string } & TwoChains)[] | undefined;
  /** Absent if no lane has a gap. */
  gaps?: LaneGap[] | undefined;
}

type LanePlan = { lane: string } & Pick<
  RecoveryPlan,
  'doubts' | 'unproven' | 'hasRoster' | 'top' | 'riskFloor' | 'isRiskFloorExact' | 'storesRead' | 'backupHeight'
> &
  Partial<Pick<RecoveryPlan, 'chains' | 'gap'>>;

export function dataLossOf(plans: readonly LanePlan[], gaps: LaneGap[] = []): DataLoss {
  const risks = plans.map(riskOf);
  const risk = RISKS.findLast((one) => risks.includes(one)) ?? 'none';
  const holders = plans.filter((_, at) => risks[at] !== 'none').flatMap(holdersOf);
  const storesRead = [...new Set(plans.flatMap((plan) => plan.storesRead))].sort();
  const chains = plans.flatMap(({ lane, chains: own = [] }) => own.map((one) => ({ lane, ...one })));
  const facts = { holders, storesRead, ...(chains.length > 0 && { chains }), ...(gaps.length > 0 && { gaps }) };
  if (plans.length === 0 && gaps.length > 0) return { risk, statement: 'This command abandons no block.', ...facts };
  if (risk === 'none') return { risk, statement: proofText(plans, storesRead), ...facts };
  const backupHeads = plans.flatMap(({ lane, backupHeight }) =>
    backupHeight === undefined ? [] : heightText(backupHeight, lane, plans.length === 1),
  );
  const compare =
    storesRead.length === 0
      ? "No store was read, so check whether any sequencer's host still has a store."
      : `Check that every sequencer's store is among those that were read: ${storesRead.join(', ')}.`;
  const sentences = [
    ...abandonedText(gaps.filter(({ isAbandoned }) => isAbandoned)),
    ...holdersText(holders),
    ...missedRecoveryText(plans.filter(hasUnreadHolder)),
    plans.some(mayMissLanes) && 'A store that was not read may also hold lanes that this plan does not list.',
    backupHeads.length > 0 &&
      `Items that were acknowledged after the backup, above ${namesText(backupHeads)}, are lost unless another ` +
        'store has them.',
    (risk === 'unknown' || plans.some(({ hasRoster }) => !hasRoster)) &&
      `There is no complete list of the sequencers' stores, so the plan may have missed a store. ${compare}`,
  ];
  return { risk, statement: sentences.filter((one) => one !== false).join(' '), ...facts };
}

function abandonedText(gaps: readonly LaneGap[]): string[] {
  const backups = unreadBackups(gaps);
  return [
    ...gaps.slice(0, MAX_SENTENCES).map(describeGap),
    gaps.length > MAX_SENTENCES && `It abandons blocks in ${gaps.length} lanes; add -o json to see them all.`,
    backups.length > 0 && `The backup ${namesText(backups)} was not read, and may hold blocks that could be kept.`,
  ].filter((one) => one !== false);
}

/** Explains a stated height that is below the plan's head, and names the assumption behind any height above 0. */
function missedRecoveryText(plans: readonly LanePlan[]): string[] {
  const lanes = plans.filter(({ riskFloor, top }) => riskFloor < top.height).map(({ lane }) => lane);
  const names = namesText(lanes.map((lane) => `lane ${lane || 'default'}`));
  const scope = lanes.every((lane) => lane === DEFAULT_LANE) ? '' : ` in ${names}`;
  return [
    lanes.length > 0 &&
      `The chain that this plan keeps${scope} is older than the last recovery, so an unread store may have newer ` +
        'items even if its chain is shorter.',
    // Only the stores and nodes that took part in a recovery are sure to know of it.
    plans.some(({ riskFloor, isRiskFloorExact }) => riskFloor > 0 && !isRiskFloorExact) &&
      'If there was a recovery that only unread stores know of, items at lower heights are at risk too.',
  ].filter((one) => one !== false);
}

/** The list of lanes is kept in the default lane, so it may be as outdated as that lane's blocks. */
function mayMissLanes(plan: LanePlan): boolean {
  return plan.lane === DEFAULT_LANE && plan.gap === undefined && hasUnreadHolder(plan);
}

function hasUnreadHolder({ doubts, unproven }: LanePlan): boolean {
  return [...doubts, ...unproven].some(({ kind, holder }) => kind === 'unread' && holder);
}

function holdersOf({ lane, doubts, unproven, riskFloor, isRiskFloorExact }: LanePlan): DataLoss['holders'] {
  const forkBase = doubts.find(({ holder }) => holder?.isSideOfFork)?.holder?.aboveHeight;
  // A fork names the losing chain once, for all its nodes and stores. Only an exact, lower height adds to that.
  const isCoveredByFork = ({ kind, holder }: Doubt): boolean =>
    forkBase !== undefined &&
    kind === 'contradiction' &&
    !holder?.isSideOfFork &&
    (holder?.aboveHeight || Infinity) >= forkBase;
  const all = [...doubts, ...unproven].flatMap((one) => (isCoveredByFork(one) ? [] : (one.holder ?? [])));
  const defaultHeight = Math.min(riskFloor, forkBase ?? Infinity);
  const lowest = new Map<string, Height>();
  const compared = new Set<string>();
  for (const one of all) {
    // The roster and a presence record may name the same store.
    const { name } = all.find(({ owner }) => one.name === `the store of ${owner}`) ?? one;
    lowest.set(name, Math.min(one.aboveHeight ?? defaultHeight, lowest.get(name) ?? Infinity));
    if (one.aboveHeight !== undefined) compared.add(name);
  }
  return [...lowest].map(([source, aboveHeight]) => ({
    lane,
    source,
    aboveHeight,
    isExact: isRiskFloorExact || aboveHeight === 0 || compared.has(source),
  }));
}

function proofText(plans: readonly LanePlan[], storesRead: readonly string[]): string {
  if (plans.length === 0) return 'No lane needs a recovery.';
  const named = storesRead.length > 0 ? ` (${namesText(storesRead)})` : '';
  return (
    `Every store that is registered for automatic recovery was read${named}, ` +
    'so the plan keeps every acknowledged item.'
  );
}

function heightText(height: Height, lane: string, isOnlyLane: boolean): string {
  return isOnlyLane ? `height ${height}` : `height ${height} of lane ${lane || 'default'}`;
}

/** One sentence for all holders that have the same heights at risk. */
function holdersText(holders: DataLoss['holders']): string[] {
  const isOnlyLane = holders.every(({ lane }) => lane === DEFAULT_LANE);
  const byHeights = new Map<string, string[]>();
  for (const name of new Set(holders.map(({ source }) => source))) {
    const own = holders.filter(({ source }) => source === name);
    const heights = namesText(own.map(({ lane, aboveHeight }) => heightText(aboveHeight, lane, isOnlyLane)));
    byHeights.getOrInsert(heights, []).push(name);
  }
  const sentences = [...byHeights].map(
    ([heights, names]) => `Items above ${heights} may exist only in ${namesText(names, ', or in ')}.`,
  );
  if (sentences.length <= MAX_SENTENCES) return sentences;
  return [...sentences.slice(0, MAX_SENTENCES), 'More stores may hold such items; add -o json to see them all.'];
}
