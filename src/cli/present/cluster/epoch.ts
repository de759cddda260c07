// Epochs of the nodes → Result. Pure. The names in `data` are a contract (schemas/epoch.show.json,
// schemas/epoch.heal.json).
import { DEFAULT_LANE } from '../../../core/base/default-lane.js';
import { withFlags } from '../../../core/base/given-step.js';
import { seq, type GivenStep } from '../../../core/base/steps.js';
import type { HealDone, HealPlan } from '../../../core/change/operate/epoch.js';
import { MAX_EPOCH_LEAP } from '../../../core/protocol/types.js';
import { deleteEpoch, type EpochView } from '../../../core/inspect/view/epochs.js';
import type { Result, Table } from '../result.js';
import { saidByAll } from '../../../core/inspect/view/standstill.js';

export function epochResult(epochs: EpochView, lane = DEFAULT_LANE): Result {
  const { leader, reference, rows, view } = epochs;
  const below = rows.filter((row) => row.standing === 'below').map((row) => row.id);
  const above = rows.filter((row) => row.standing === 'above').map((row) => row.id);
  const stray = rows.filter((row) => row.admitted && (row.epoch ?? 0) > reference + MAX_EPOCH_LEAP);
  const known = rows.filter((row) => row.admitted).length;
  // Epochs that agree are no good news while nobody can lead.
  const stands = saidByAll(view);
  const verdict =
    stands !== null
      ? { verdict: stands.verdict, reason: stands.reason, reasonCode: stands.code }
      : known < view.quorum
        ? {
            verdict: 'UNKNOWN' as const,
            reason: `only ${known} of ${view.configured} nodes responded and are admitted`,
            reasonCode: 'NO_QUORUM',
          }
        : stray.length > 0 && leader !== null
          ? {
              verdict: 'WARN' as const,
              reason:
                `the epoch of ${stray.map((row) => row.id).join(', ')} is far above the leader's (${reference}) ` +
                "and was probably set by hand; delete the node's epoch key if the leader does not re-admit the " +
                'node',
              reasonCode: 'NODE_FENCED',
            }
          : above.length > 0 && leader !== null
            ? {
                verdict: 'WARN' as const,
                reason:
                  `the epoch of ${above.join(', ')} is above the leader's (${reference}), so the leader's writes ` +
                  'are rejected there until it starts a new term with a higher epoch',
                reasonCode: 'NODE_FENCED',
              }
            : below.length > 0
              ? {
                  verdict: 'WARN' as const,
                  reason: `the epoch of ${below.join(', ')} is below ${reference}`,
                  reasonCode: 'EPOCH_BEHIND',
                }
              : {
                  verdict: 'OK' as const,
                  reason:
                    `${known} of ${view.configured} nodes are at epoch ` +
                    `${reference}${leader === null ? '; there is no leader' : `, the epoch of ${leader.id}`}`,
                  reasonCode: 'OK',
                };
  const next =
    stands !== null
      ? stands.next
      : stray.length > 0 && leader !== null
        ? stray.map((row) => deleteEpoch(view.nodes.find((node) => node.id === row.id)?.url ?? '', lane))
        : above.length > 0 && leader !== null
          ? [seq('epoch show', { watch: true })]
          : below.length > 0
            ? [seq('epoch heal')]
            : [];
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

export function healResult({ plan, nodes, warnings }: HealDone, dryRun: boolean, command: GivenStep): Result {
  const nothing = plan.steps.length === 0;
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
    next: dryRun && !nothing ? [withFlags(command, { confirm: plan.digest.slice(0, 8) })] : [],
  };
}

function epochTable({ rows }: EpochView): Table {
  return {
    columns: [
      { key: 'node' },
      { key: 'state' },
      { key: 'epoch', align: 'right' },
      { key: 'standing' },
      { key: 'claimant' },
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
