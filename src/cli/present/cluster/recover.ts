// A recovery as text and data: what is proven, what each node will do, and the doubts.
import { countText, namesText } from '../../../core/base/names-text.js';
import { seq, type NextStep } from '../../../core/base/steps.js';
import { laneNamesText } from '../../../core/change/members/every-lane.js';
import { unreadIn } from '../../../core/change/recovery/next-steps.js';
import type { Recovery } from '../../../core/change/recovery/recovery.js';
import { everyLaneLines, withLanes } from './every-lane.js';
import { EXIT } from '../../../core/base/errors.js';
import type { RecoveryDecision, RecoveryPlan } from '../../../core/change/recovery/plan.js';
import { fenceOf } from '../../../core/protocol/fence.js';
import type { Result } from '../result.js';
import { saidByAll } from '../../../core/inspect/view/standstill.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';

type NotNeeded = Extract<RecoveryDecision, { outcome: 'not-needed' }>;

/** What is shown before the question: the evidence of a single lane, or a row for each kind of lane. */
export function recoveryLines(recovery: Recovery): string[] {
  const { lanes, warnings } = recovery;
  const only = lanes.length === 1 ? lanes[0]!.result : undefined;
  return [
    ...(only?.outcome === 'plan' ? planLines(only.plan) : everyLaneLines(lanes)),
    ...unreadLines(recovery),
    ...warnings,
  ];
}

export function unreadLines(recovery: Recovery): string[] {
  const ids = unreadIn(recovery);
  return ids.length === 0 ? [] : [`no store of ${namesText(ids)} was read: a block that is only there would be lost`];
}

/** The home lane in detail, and the other lanes in rows. `result`, `digest` and `doubts` speak of all lanes. */
export function recoveryResult(
  recovery: Recovery,
  { dryRun, view, next }: { dryRun: boolean; view: ClusterView | null; next: NextStep[] },
): Result {
  const { lanes, recovers, digest, doubts, warnings } = recovery;
  const home = lanes.at(-1)!.result!;
  const result = dryRun ? 'planned' : 'recovered';
  const own =
    home.outcome === 'plan'
      ? recoverResult({ ...home.plan, digest }, result, next, recovery)
      : notNeededResult(home, dryRun ? [] : home.rejoin.map(({ id }) => id), view!, next);
  const data = {
    ...(own.data as object),
    warnings,
    next: own.next,
    ...(recovers.length > 0 && { result, digest, doubts }),
  };
  const shown = withLanes({ ...own, data }, recovery);
  if (home.outcome === 'plan' || recovers.length === 0) return shown;
  return {
    ...shown,
    facts: [
      [dryRun ? 'would recover' : 'recovered', laneNamesText(recovers)],
      ['plan', digest],
      ...storesRead(recovery),
    ],
  };
}

/** The operator is to check that no store is missing, and the table has only those of the home lane. */
function storesRead({ lanes, recovers }: Recovery): [string, string][] {
  if (lanes.length === 1) return [];
  const ids = recovers.flatMap(({ result }) => (result?.outcome === 'plan' ? result.plan.storesRead : []));
  return [['stores read', [...new Set(ids)].sort().join(', ') || 'none']];
}

function evidenceOfAll(home: RecoveryPlan, recovery: Recovery): string {
  const { doubts, recovers } = recovery;
  if (doubts.length === 0) return evidenceText({ ...home, unreadSequencers: unreadIn(recovery) });
  const count = countText(doubts.length, 'doubt');
  if (doubts.length === home.doubts.length) return count;
  return `${count}, in ${laneNamesText(recovers.filter((one) => one.doubts?.length))}`;
}

function chainText({ chain, top }: RecoveryPlan): string {
  const blocks = top.height === 0 ? 'no blocks' : `blocks ${chain.floor + 1} to ${top.height}`;
  return `${blocks}, head ${top.hash.slice(0, 16)}`;
}

/** Of a plan without doubts. */
function evidenceText(plan: RecoveryPlan): string {
  const whose = plan.stores.length === 0 ? '' : ` of ${namesText(plan.unreadSequencers)}`;
  const ofStores = hasReadStores(plan)
    ? 'no store is ahead'
    : `no store${whose} was read: only with appendfsync always does a power cut leave the nodes every block`;
  return `every node answers, heads and epochs explain each other, ${ofStores}`;
}

function hasReadStores({ stores, unreadSequencers }: RecoveryPlan): boolean {
  return stores.length > 0 && unreadSequencers.length === 0;
}

function planLines(plan: RecoveryPlan): string[] {
  const { cluster, nodes, stores } = plan;
  const doubts = plan.doubts.map(({ text }) => text);
  return [
    `longest provable chain: ${chainText(plan)}`,
    ...nodes.map((node) => `  ${node.id}  ${node.action.padEnd(8)}  ${node.finding}`),
    ...stores.map((store) => `  store of ${store.id}  ${store.finding}`),
    ...(doubts.length === 0
      ? [`${evidenceText(plan)}${hasReadStores(plan) ? ': nothing is lost' : ''}`]
      : ['what may be lost, or is not explained:', ...doubts.map((doubt) => `  - ${doubt}`)]),
    `the cluster goes on as ${cluster}, epochs above ${plan.epoch}; running sequencers of the old ` +
      'generation stop and have to be started again',
  ];
}

function recoverResult(
  plan: RecoveryPlan,
  done: 'planned' | 'recovered',
  next: NextStep[],
  recovery: Recovery,
): Result {
  const { warnings } = recovery;
  const { chain, top, cluster, epoch, nodes, stores, digest } = plan;
  const doubts = plan.doubts.map(({ text }) => text);
  return {
    data: {
      result: done,
      cluster,
      epoch,
      fence: fenceOf(plan),
      head: top.height,
      hash: top.hash,
      floor: chain.floor,
      digest,
      doubts,
      warnings,
      nodes: nodes.map(({ id, url, action, finding }) => ({ id, url, action, finding })),
      stores,
    },
    facts: [
      [done === 'planned' ? 'would become' : 'recovered', `cluster ${cluster}, above epoch ${epoch}`],
      ['chain', chainText(plan)],
      ['plan', digest],
      ['evidence', evidenceOfAll(plan, recovery)],
      ...storesRead(recovery),
    ],
    tables: [
      {
        title: 'nodes',
        columns: [{ key: 'node' }, { key: 'action' }, { key: 'finding' }, { key: 'url', wide: true }],
        rows: nodes.map((node) => ({ node: node.id, action: node.action, finding: node.finding, url: node.url })),
      },
      ...(stores.length === 0
        ? []
        : [
            {
              title: 'stores',
              columns: [{ key: 'store' }, { key: 'finding' }, { key: 'url', wide: true }],
              rows: stores.map(({ id, finding, url }) => ({ store: id, finding, url })),
            },
          ]),
      ...(doubts.length === 0
        ? []
        : [
            {
              title: 'what may be lost, or is not explained',
              columns: [{ key: 'doubt' }],
              rows: doubts.map((doubt) => ({ doubt })),
            },
          ]),
    ],
    next,
    warnings,
    exit: EXIT.ok,
  };
}

/** `view`: a quorum is admitted, and still nothing may be committed. Then that is said, with what helps. */
export function notNeededResult(decision: NotNeeded, rejoined: string[], view: ClusterView, steps: NextStep[]): Result {
  const { cluster, admitted } = decision;
  const waiting = decision.rejoin.map(({ id }) => id).filter((id) => !rejoined.includes(id));
  const stands = saidByAll(view);
  const next = steps.length > 0 ? steps : (stands?.next ?? [seq('status')]);
  return {
    data: {
      result: 'not-needed',
      cluster,
      admitted,
      rejoined,
      digest: '',
      doubts: [],
      nodes: [],
      stores: [],
      warnings: [],
      standstill: stands === null ? null : { reason: stands.reason, code: stands.code },
    },
    facts: [
      ['nothing to recover', `${admitted.join(', ')} are admitted to ${cluster}: a quorum`],
      ...(stands === null ? [] : [['and yet', stands.reason] as [string, string]]),
      ...(waiting.length === 0 ? [] : [['would hand to the leader', waiting.join(', ')] as [string, string]]),
      ...(rejoined.length === 0 ? [] : [['handed to the leader', rejoined.join(', ')] as [string, string]]),
    ],
    next,
    exit: EXIT.ok,
  };
}
