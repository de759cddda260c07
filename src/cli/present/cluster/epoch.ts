// Epochs of the nodes → Result. Pure. The names in `data` are a contract (schemas/epoch.show.json,
// schemas/epoch.heal.json).
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { withFlags } from '../../../core/errors/given-step.js';
import { seq, type GivenStep, type NextStep } from '../../../core/errors/steps.js';
import { assessmentOf, ok, type Assessment } from '../../../core/errors/verdicts.js';
import type { HealDone, HealPlan } from '../../../core/change/leadership/epoch.js';
import { MAX_EPOCH_LEAP } from '../../../core/protocol/types.js';
import { deleteEpoch, type EpochView } from '../../../core/inspect/view/nodes/epochs.js';
import type { LanePlanSummary } from './each-lane.js';
import type { ResultOf, Table } from '../result.js';
import { saidByAll } from '../../../core/inspect/view/standstill.js';

function evaluateEpochs({ leader, reference, rows, view }: EpochView, lane: string): Assessment {
  // Epochs that agree are no good news while nobody can lead.
  const stands = saidByAll(view);
  if (stands !== null) return assessmentOf(stands);
  const ids = (some: typeof rows): string => some.map((row) => row.id).join(', ');
  const below = rows.filter((row) => row.standing === 'below');
  const above = rows.filter((row) => row.standing === 'above');
  const stray = rows.filter((row) => row.admitted && (row.epoch ?? 0) > reference + MAX_EPOCH_LEAP);
  const known = rows.filter((row) => row.admitted).length;
  const next =
    stray.length > 0 && leader !== null
      ? stray.map((row) => deleteEpoch(view.nodes.find((node) => node.id === row.id)?.url ?? '', lane))
      : above.length > 0 && leader !== null
        ? [seq('epoch show', { watch: true })]
        : below.length > 0
          ? [seq('epoch heal')]
          : [];
  if (known < view.quorum) {
    const reason = `only ${known} of ${view.configured} nodes responded and are admitted`;
    return { verdict: 'UNKNOWN', reason, reasonCode: 'NO_QUORUM', next };
  }
  if (stray.length > 0 && leader !== null) {
    const reason =
      `the epoch of ${ids(stray)} is far above the leader's (${reference}) and was probably set by hand; delete the ` +
      "node's epoch key if the leader does not re-admit the node";
    return { verdict: 'WARN', reason, reasonCode: 'NODE_FENCED', next };
  }
  if (above.length > 0 && leader !== null) {
    const reason =
      `the epoch of ${ids(above)} is above the leader's (${reference}), so the leader's writes are rejected there ` +
      'until it starts a new term with a higher epoch';
    return { verdict: 'WARN', reason, reasonCode: 'NODE_FENCED', next };
  }
  if (below.length > 0) {
    const reason = `the epoch of ${ids(below)} is below ${reference}`;
    return { verdict: 'WARN', reason, reasonCode: 'EPOCH_BEHIND', next };
  }
  const whose = leader === null ? '; there is no leader' : `, the epoch of ${leader.id}`;
  return ok(`${known} of ${view.configured} nodes are at epoch ${reference}${whose}`);
}

export function epochResult(epochs: EpochView, lane = DEFAULT_LANE): ResultOf<'epoch.show'> {
  const { leader, reference, rows, view } = epochs;
  const { next, ...verdict } = evaluateEpochs(epochs, lane);
  return {
    data: {
      cluster: view.cluster,
      leader: leader === null ? null : { id: leader.id, epoch: leader.epoch },
      epoch: reference,
      nodes: rows,
      next,
    },
    verdict,
    tables: [epochTable(epochs)],
    items: rows,
    next,
    meta: { nodesAsked: view.configured, nodesAnswered: view.answered, quorum: view.quorum },
  };
}

export function healEffect(plan: HealPlan): string[] {
  return [
    ...plan.steps.map((step) => `  ${step.node}: epoch ${step.from} → ${plan.value}`),
    ...plan.skipped.map((one) => `  ${one.node}: skipped (${one.why})`),
    plan.deposes
      ? `these nodes will fence ${plan.leader?.id ?? 'the lock holder'}, whose epoch is lower`
      : `${plan.leader ? `${plan.leader.id} remains the leader; ` : ''}an epoch cannot be lowered afterwards`,
    `digest ${plan.digest.slice(0, 16)}`,
  ];
}

/** The plan of one lane of `--lanes`. Undefined if it has no steps. */
export function summarizeHeal({ steps, digest }: HealPlan): LanePlanSummary | undefined {
  if (steps.length === 0) return undefined;
  return { text: `raise the epoch of ${steps.map(({ node }) => node).join(', ')}`, digest, needsDigest: true };
}

/** The verdict of `seq epoch show`, except that a node which could not be healed is never OK. */
function evaluateHeal({ plan, epochs }: HealDone, lane: string): Assessment {
  const own = evaluateEpochs(epochs, lane);
  const { view } = epochs;
  if (own.verdict !== 'OK' || plan.skipped.length === 0 || view.verdict === 'OK') return own;
  const reason = `${own.reason}; skipped ${plan.skipped.map(({ node }) => node).join(', ')}; ${view.reason}`;
  return { verdict: view.verdict, reason, reasonCode: view.reasonCode, next: view.next };
}

function stepsAfterHeal(
  plan: HealPlan,
  remedies: readonly NextStep[],
  { dryRun, command }: HealRequest,
): readonly NextStep[] {
  if (dryRun && plan.steps.length > 0) return [withFlags(command, { confirm: plan.digest.slice(0, 8) })];
  if (plan.deposes) return [seq('wait', { for: 'healthy' })];
  return remedies.length > 0 ? remedies : [seq('status')];
}

interface HealRequest {
  dryRun: boolean;
  command: GivenStep;
  lane: string;
}

export function healResult(done: HealDone, request: HealRequest): ResultOf<'epoch.heal'> {
  const { plan, nodes, warnings } = done;
  const { dryRun } = request;
  const nothing = plan.steps.length === 0;
  const { next: remedies, ...verdict } = evaluateHeal(done, request.lane);
  return {
    data: {
      digest: plan.digest,
      epoch: plan.value,
      deposes: plan.deposes,
      steps: plan.steps.map((s) => ({ node: s.node, epochFrom: s.from, epochTo: plan.value })),
      skipped: plan.skipped,
      nodes,
      dryRun,
    },
    warnings,
    verdict,
    isVerdictAfterFacts: true,
    facts: [
      ['epoch', plan.value],
      [
        nothing ? 'nothing to do' : dryRun ? 'would raise' : 'raised',
        nothing
          ? 'every reachable, admitted node already has this epoch or a higher one'
          : plan.steps.map((s) => `${s.node} from ${s.from}`).join(', '),
      ],
      ...(nothing ? [] : [['digest', plan.digest.slice(0, 16)] as [string, string]]),
    ],
    next: stepsAfterHeal(plan, remedies, request),
  };
}

function epochTable({ rows }: EpochView): Table {
  return {
    columns: [
      { key: 'node' },
      { key: 'state' },
      { key: 'epoch', align: 'right' },
      { key: 'standing', terminalLabel: 'EPOCH IS' },
      { key: 'claimant', terminalLabel: 'RAISED BY' },
      { key: 'holder' },
      { key: 'note', wide: true },
    ],
    rows: rows.map((row) => ({
      node: row.id,
      state: row.state,
      epoch: row.epoch ?? '?',
      standing: row.standing,
      claimant: row.claimant,
      holder: row.epoch === null ? '?' : row.holder,
      note: row.note,
    })),
  };
}
