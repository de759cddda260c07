// A recovery as text and data. Every plan opens with its risk of data loss. The doubts behind that statement are in
// JSON, `plain` and `-o wide`.
import { countText } from '../../../core/text/names-text.js';
import { seq, type NextStep } from '../../../core/errors/steps.js';
import { laneNamesText } from '../../../core/change/every-lane.js';
import type { Recovery } from '../../../core/change/recovery/recovery.js';
import { everyLaneLines, everyLaneResult, withLanes } from './every-lane.js';
import { EXIT } from '../../../core/errors/errors.js';
import type { RecoveryDecision, RecoveryPlan } from '../../../core/change/recovery/plan.js';
import { describeGap } from '../../../core/change/recovery/lane-gaps.js';
import { twoChainsText } from '../../../core/change/recovery/two-chains.js';
import { fenceOf } from '../../../core/protocol/fence.js';
import type { Data } from '../../output/outputs.js';
import type { Display, Result, ResultOf, Table } from '../result.js';
import { saidByAll } from '../../../core/inspect/view/standstill.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';

/** JSON lists all of them. */
const MAX_FACTS_SHOWN = 5;
const SEQUENCERS_EXIT =
  'A running sequencer of one lane exits and must be started again. A process with --lanes keeps running.';

type NotNeeded = Extract<RecoveryDecision, { outcome: 'not-needed' }>;

interface Showing {
  dryRun: boolean;
  /** The format is `table`, which leaves the doubts out. */
  isBrief: boolean;
  next: NextStep[];
}

/** What is shown before the question: the details of a single lane, or a row for each kind of lane. */
/** The fields that describe the default lane. */
type HomeData = Omit<Data<'cluster.recover'>, 'dataLoss' | 'lanes' | 'next'>;

export function recoveryLines(recovery: Recovery): string[] {
  const { lanes, warnings } = withoutDoubts(recovery);
  const only = lanes.length === 1 ? lanes[0]!.result : undefined;
  return [
    ...lossFacts(recovery).map((fact) => fact.join(': ')),
    ...(only?.outcome === 'plan' ? planLines(only.plan) : everyLaneLines(lanes)),
    ...(recovery.recovers.length > 0 ? [SEQUENCERS_EXIT] : []),
    ...warnings.map((text) => `warning: ${text}`),
  ];
}

/** The answer without `--lanes`: the home lane in detail, and the other lanes in rows. */
export function recoveryResult(
  recovery: Recovery,
  view: ClusterView | null,
  showing: Showing,
): ResultOf<'cluster.recover'> {
  const { lanes, recovers, digest, doubts, warnings, dataLoss } = recovery;
  const { dryRun, isBrief, next } = showing;
  const home = lanes.at(-1)!.result!;
  const own =
    home.outcome === 'plan'
      ? planResult(home.plan, recovery, showing)
      : notNeededResult(home, dryRun ? [] : home.rejoin.map(({ id }) => id), view!, next, dataLoss.gaps !== undefined);
  const ofAllLanes = recovers.length > 0 && { result: resultOf(dryRun), digest, doubts };
  const data = { dataLoss: presentLoss(dataLoss), ...own.data, warnings, next: own.next, ...ofAllLanes };
  const shown = withLanes({ ...own, data }, isBrief ? withoutDoubts(recovery) : recovery);
  if (recovers.length === 0) return { ...shown, facts: [...gapFacts(recovery), ...shown.facts!] };
  const facts: Display['facts'] =
    home.outcome === 'plan'
      ? own.facts!
      : [
          [dryRun ? 'would recover' : 'recovered', laneNamesText(recovers)],
          ['plan', digest],
        ];
  const storesRead: Display['facts'] =
    lanes.length > 1 ? [['stores read', dataLoss.storesRead.join(', ') || 'none']] : [];
  return { ...shown, facts: [...lossFacts(recovery), ...facts, ...storesRead, ...exitFacts(recovery, dryRun)] };
}

/** The answer of `--lanes`. */
export function lanesRecoveryResult(recovery: Recovery, { dryRun, isBrief, next }: Showing): ResultOf<'lanes.change'> {
  const { digest, dataLoss } = recovery;
  const shown = everyLaneResult(isBrief ? withoutDoubts(recovery) : recovery, {
    change: 'recover',
    digest,
    dryRun,
    next: next.length > 0 ? next : [seq('status')],
  });
  return {
    ...shown,
    data: { ...shown.data, dataLoss: presentLoss(dataLoss) },
    facts: [...lossFacts(recovery), ...shown.facts!, ...exitFacts(recovery, dryRun)],
  };
}

function resultOf(dryRun: boolean): HomeData['result'] {
  return dryRun ? 'planned' : 'recovered';
}

function presentLoss(dataLoss: Recovery['dataLoss']): Data<'cluster.recover'>['dataLoss'] {
  return { ...dataLoss, chains: dataLoss.chains, gaps: dataLoss.gaps?.map((gap) => ({ ...gap, bundle: gap.bundle })) };
}

/** The statement of the risk describes the gaps that the plan abandons. */
function gapFacts({ dataLoss: { gaps = [] } }: Recovery): [string, string][] {
  const open = gaps.flatMap((gap) => (gap.isAbandoned ? [] : describeGap(gap)));
  const bundles = gaps.flatMap(({ bundle }) => bundle ?? []);
  return [...firstFacts('gap', open), ...firstFacts('bundle', bundles)];
}

function firstFacts(name: string, texts: readonly string[]): [string, string][] {
  const more = texts.length > MAX_FACTS_SHOWN ? [`Add -o json to see ${texts.length - MAX_FACTS_SHOWN} more.`] : [];
  return [...texts.slice(0, MAX_FACTS_SHOWN), ...more].map((text) => [name, text]);
}

function lossFacts(recovery: Recovery): [string, string][] {
  const { risk, statement, chains = [], gaps = [] } = recovery.dataLoss;
  const word = gaps.some(({ isAbandoned }) => isAbandoned) ? 'certain' : risk;
  return [
    ['data loss', `${word}. ${statement}`],
    ...firstFacts('two chains', chains.map(twoChainsText)),
    ...gapFacts(recovery),
  ];
}

function exitFacts({ recovers }: Recovery, dryRun: boolean): [string, string][] {
  return dryRun && recovers.length > 0 ? [['sequencers', SEQUENCERS_EXIT]] : [];
}

function withoutDoubts(recovery: Recovery): Recovery {
  return { ...recovery, lanes: recovery.lanes.map((lane) => ({ ...lane, doubts: [] })) };
}

function chainText({ chain, top }: RecoveryPlan): string {
  const blocks = top.height === 0 ? 'no blocks' : `blocks ${chain.floor + 1} to ${top.height}`;
  return `${blocks}, head ${top.hash.slice(0, 16)}`;
}

function planLines(plan: RecoveryPlan): string[] {
  return [
    `chain: ${chainText(plan)}`,
    ...plan.nodes.map((node) => `  ${node.id}  ${node.action.padEnd(8)}  ${node.finding}`),
    ...plan.stores.map((store) => `  store of ${store.id}  ${store.finding}`),
    `The cluster id becomes ${plan.cluster}.`,
  ];
}

function planResult(
  plan: RecoveryPlan,
  { digest, doubts, warnings, lanes }: Recovery,
  { dryRun, isBrief, next }: Showing,
): Result<HomeData> {
  const { chain, top, cluster, epoch, stores } = plan;
  const nodes = plan.nodes.map(({ id, url, action, finding }) => ({ id, url, action, finding }));
  const evidence: Display['facts'] = [
    ['evidence', doubts.length === 0 ? 'no doubts' : countText(doubts.length, 'doubt')],
  ];
  const tables: Table[] = [
    {
      title: 'nodes',
      columns: [{ key: 'node' }, { key: 'action' }, { key: 'finding' }, { key: 'url', wide: true }],
      rows: nodes.map(({ id, ...node }) => ({ node: id, ...node })),
    },
    {
      title: 'stores',
      columns: [{ key: 'store' }, { key: 'finding' }, { key: 'url', wide: true }],
      rows: stores.map(({ id, ...store }) => ({ store: id, ...store })),
    },
    {
      title: 'doubts',
      columns: [{ key: 'doubt' }],
      rows: isBrief ? [] : plan.doubts.map(({ text }) => ({ doubt: text })),
    },
  ];
  return {
    data: {
      cluster,
      epoch,
      fence: fenceOf(plan),
      head: top.height,
      hash: top.hash,
      floor: chain.floor,
      nodes,
      stores,
      warnings,
      result: resultOf(dryRun),
      digest,
      doubts,
      admitted: undefined,
      rejoined: undefined,
      standstill: undefined,
    },
    facts: [
      [dryRun ? 'would become' : 'recovered', `cluster ${cluster}, with epochs continuing above ${epoch}`],
      ['chain', chainText(plan), [lanes.length > 1 ? 'default lane' : 'chain', chainText(plan)]],
      ['plan', digest],
      ...(isBrief ? [] : evidence),
    ],
    tables,
    next,
    exit: EXIT.ok,
  };
}

/** `view`: a quorum is admitted, and still nothing may be committed. Then that is said, with what helps. */
export function notNeededResult(
  decision: NotNeeded,
  rejoined: string[],
  view: ClusterView,
  steps: NextStep[],
  hasGap = false,
): Result<HomeData> {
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
      epoch: undefined,
      fence: undefined,
      head: undefined,
      hash: undefined,
      floor: undefined,
    },
    facts: [
      [hasGap ? 'nodes' : 'nothing to recover', `a quorum of nodes (${admitted.join(', ')}) can vote in ${cluster}`],
      ...(stands === null ? [] : [['and yet', stands.reason] as [string, string]]),
      ...(waiting.length === 0 ? [] : [['would hand to the leader', waiting.join(', ')] as [string, string]]),
      ...(rejoined.length === 0 ? [] : [['handed to the leader', rejoined.join(', ')] as [string, string]]),
    ],
    next,
    exit: EXIT.ok,
  };
}
