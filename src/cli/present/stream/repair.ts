// A repair as text and data: what is wrong on which node, what each step writes, what cannot be decided and why. Pure.
// The names in `data` are a contract (schemas/repair.plan.json, repair.apply.json, repair.json, repair.verify.json).
import { stepLine } from '../../../core/errors/step-lines.js';
import { withFlags } from '../../../core/errors/given-step.js';
import { advice, distinct, seq, type GivenStep, type NextStep } from '../../../core/errors/steps.js';
import { EXIT } from '../../../core/errors/errors.js';
import { ok, type Assessment } from '../../../core/errors/verdicts.js';
import type { RepairPlan, RepairStep, Undecidable } from '../../../core/change/repair/plan.js';
import { isDamageLeft, type Repaired } from '../../../core/change/repair/repair.js';
import type { Undone } from '../../../core/change/repair/undo.js';
import { withStandstill } from '../../../core/inspect/view/standstill.js';
import { formatCount, verb } from '../../../core/inspect/view/text/words.js';
import type { Fact, ResultOf } from '../result.js';

const SHORT = 8;

const STEP_MEANINGS: Record<RepairStep['kind'], string> = {
  backfill: 'copy the committed blocks that the node lacks',
  rebase: 'rebuild the stream of a node that is too far behind for a backfill',
  supersede: "replace the node's newest block with the one that the chain keeps",
  settle: 'commit the newest block, by writing it to a quorum again',
  replace: 'rebuild a damaged stream from the other nodes',
  readmit: 'copy the blocks to a node that has no vote, and give it its vote back',
};

export function stepLegend({ steps }: RepairPlan): string[] {
  return [...new Set(steps.map(({ kind }) => kind))].map((kind) => `${kind} = ${STEP_MEANINGS[kind]}`);
}

function digestFact({ digest }: RepairPlan): [name: string, value: string] {
  return ['plan digest', `${digest.slice(0, 16)} (a hash of this plan, for --confirm)`];
}

/** `apply`: the steps that carry the plan out. */
function judgeStreams(plan: RepairPlan, apply: readonly NextStep[]): Assessment {
  const { steps, undecidable, obstacles, findings, hand, goal } = plan;
  const isPossible = steps.length > obstacles.length;
  const next = distinct([
    // If no repair can start, whatever blocks it comes first.
    ...(hand.by === 'nobody' ? (plan.standstill?.next ?? []) : []),
    ...(!isPossible ? [] : hand.by === 'nobody' ? hand.next : apply),
    ...[...obstacles, ...undecidable].flatMap((one) => one.next),
  ]);
  const conflict = undecidable.find((one) => one.class === 'conflict');
  if (conflict !== undefined) return { verdict: 'CRIT', reason: conflict.why, reasonCode: 'CONFLICT', next };
  const open = undecidable.map(({ why }) => why);
  if (steps.length > 0) {
    const cause = findings.filter((one) => steps.some(({ node }) => one.nodes.includes(node))).slice(0, 1);
    const causes = (obstacles.length > 0 ? obstacles : cause).map(({ reason }) => reason);
    const reason = [neededText(plan), ...causes, ...open].join('; ');
    return { verdict: 'WARN', reason, reasonCode: 'REPAIR_NEEDED', next };
  }
  if (open.length === 0) return ok(`nothing to repair; all nodes agree up to height ${goal.height}`);
  if (undecidable.some((one) => one.class === 'outnumbered' || one.class === 'missing'))
    return { verdict: 'WARN', reason: open.join('; '), reasonCode: 'UNDECIDABLE', next };
  const reason = ['nothing to repair on the nodes that could be read', ...open].join('; ');
  return { verdict: 'UNKNOWN', reason, reasonCode: 'UNDECIDABLE', next };
}

/** The code of the damage, where the verdict has that of a missing leader, which does not hinder a repair. */
export function withDamageCode(result: ResultOf<'repair'>, plan: RepairPlan): ResultOf<'repair'> {
  if (result.verdict?.reasonCode !== 'NO_LEADER' || !isDamageLeft(plan)) return result;
  return { ...result, verdict: { ...result.verdict, reasonCode: judgeStreams(plan, []).reasonCode } };
}

/** A node that only takes part in a `settle` has nothing wrong with it. */
function neededText({ steps, goal }: RepairPlan): string {
  const nodes = steps.flatMap(({ node, kind }) => (kind === 'settle' ? [] : node));
  if (nodes.length === 0) return `block ${goal.height} must be written to a quorum again`;
  return `${nodes.join(', ')} ${verb(nodes, 'needs', 'need')} repair`;
}

export function planLines(plan: RepairPlan): string[] {
  return [
    `${handText(plan)}:`,
    ...plan.steps.map(
      (step) =>
        `  ${step.node}  ${step.kind}: ${step.writes}${step.removes === '' ? '' : `; ${step.removes}`} (${step.why})`,
    ),
    ...plan.obstacles.map(({ reason }) => `  skipped: ${reason}`),
    ...plan.undecidable.map((one) => `  cannot be repaired now: ${one.why}`),
    ...plan.chosen.map(
      (one) => `  chosen for height ${one.height}: ${one.hash.slice(0, 16)}, held by ${one.holders.join(', ')}`,
    ),
    ...stepLegend(plan),
    digestFact(plan).join(': '),
  ];
}

function handText({ hand, steps }: RepairPlan): string {
  if (steps.length === 0 && hand.by !== 'nobody') return 'nobody, because the plan has no steps';
  if (hand.by === 'leader') return `the leader ${hand.leader.id} (epoch ${hand.leader.epoch}) will do the repair`;
  if (hand.by === 'nobody') return `a repair cannot start now; ${hand.why}`;
  return 'there is no leader, so this command will take the lease for the repair';
}

/** `data` of a plan. */
function planData(plan: RepairPlan) {
  const { digest, cluster, hand, goal, chosen, steps, undecidable } = plan;
  return {
    digest,
    cluster,
    by: hand.by,
    leader: hand.by === 'leader' ? { id: hand.leader.id, epoch: hand.leader.epoch } : null,
    why: hand.by === 'nobody' ? hand.why : '',
    goal,
    chosen,
    steps: steps.map(({ node, kind, class: of, from, to, blocks, writes, removes, why }) => ({
      node,
      kind,
      class: of,
      from: String(from),
      to: String(to),
      blocks,
      writes,
      removes,
      why,
    })),
    undecidable,
    obstacles: plan.obstacles,
    copiesOnly: plan.copiesOnly,
    comparisons: undefined,
  };
}

export function planResult(plan: RepairPlan, apply: GivenStep): ResultOf<'repair.plan'> {
  const own = judgeStreams(plan, [withFlags(apply, { confirm: plan.digest.slice(0, SHORT) })]);
  const { next, ...verdict } = withStandstill(own, plan.standstill);
  return {
    data: { ...verdict, ...planData(plan) },
    verdict,
    facts: [
      ['by', handText(plan), plan.steps.length === 0 ? null : undefined],
      ['head', `height ${plan.goal.height} ${plan.goal.hash.slice(0, 16)}`],
      ...plan.chosen.map((one): [string, string] => [
        'chosen',
        `height ${one.height}: ${one.hash.slice(0, 16)}, held by ${one.holders.join(', ')}`,
      ]),
      ['digest', plan.digest, plan.steps.length === 0 ? null : digestFact(plan)],
    ],
    tables: [stepTable(plan), ...openTables(plan.undecidable)],
    items: plan.steps,
    next: verdict.verdict === 'OK' ? [seq('stream verify')] : next,
  };
}

function stepTable(plan: RepairPlan) {
  return {
    title: 'steps',
    hideIfEmpty: true,
    legend: stepLegend(plan),
    columns: [
      { key: 'node' },
      { key: 'step' },
      { key: 'class' },
      { key: 'blocks', align: 'right' as const },
      { key: 'writes' },
      { key: 'removes', wide: true },
      { key: 'why' },
    ],
    rows: plan.steps.map((step) => ({
      node: step.node,
      step: step.kind,
      class: step.class,
      blocks: step.blocks,
      writes: step.writes,
      removes: step.removes,
      why: step.why,
    })),
  };
}

function openTables(undecidable: readonly Undecidable[]) {
  if (undecidable.length === 0) return [];
  const copies = undecidable.flatMap((one) => [
    ...one.copies.map((copy) => ({
      height: one.height,
      block: copy.hash,
      epoch: copy.epoch,
      writer: copy.owner,
      where: copy.nodes.join(', '),
    })),
    ...one.stores.map((store) => ({
      height: one.height,
      block: store.hash ?? `- (${store.why})`,
      epoch: null,
      writer: '',
      where: store.store,
    })),
  ]);
  return [
    {
      title: 'cannot be repaired now',
      columns: [{ key: 'node' }, { key: 'height' }, { key: 'class', wide: true }, { key: 'why' }],
      rows: undecidable.map((one) => ({ node: one.node, height: one.height, class: one.class, why: one.why })),
    },
    ...(copies.length === 0
      ? []
      : [
          {
            title: 'evidence',
            columns: [{ key: 'height' }, { key: 'block' }, { key: 'epoch' }, { key: 'writer' }, { key: 'where' }],
            rows: copies,
          },
        ]),
  ];
}

export function repairedResult(repaired: Repaired, dryRun: boolean, command: GivenStep): ResultOf<'repair'> {
  const { plan, done, after, warnings } = repaired;
  if (done === null) {
    const shown = planResult(plan, command);
    return {
      ...shown,
      data: { ...planData(plan), ...shown.verdict!, dryRun, done: null, left: null, warnings },
      warnings,
      ...(!dryRun && isDamageLeft(plan) && { exit: EXIT.no }),
    };
  }
  const rate = done.ms > 0 ? Math.round((done.blocks * 1000) / done.ms) : 0;
  const open = after === null ? [] : after.undecidable;
  const standing = after?.standstill;
  const left = (after?.steps ?? []).map((step) => `${step.node}: ${step.kind}`).join(', ');
  const success =
    `${done.nodes.map((node) => node.node).join(', ')} ${verb(done.nodes, 'was', 'were')} repaired and verified ` +
    `(by ${plan.hand.by === 'leader' ? done.by : 'this command'}, in epoch ${done.epoch})`;
  const remaining = after !== null && isDamageLeft(after) ? judgeStreams(after, [seq('repair plan')]) : null;
  const incomplete = remaining && {
    verdict: remaining.verdict,
    reason: `${remaining.reason}; ${success}`,
    reasonCode: remaining.reasonCode,
  };
  return {
    data: {
      ...planData(plan),
      ...(incomplete ?? { verdict: 'OK', reason: 'repaired', reasonCode: 'OK' }),
      dryRun,
      done: { by: done.by, epoch: done.epoch, blocks: done.blocks, ms: done.ms, nodes: done.nodes },
      left: after === null ? null : { steps: after.steps.length, undecidable: open },
      warnings,
    },
    verdict: incomplete ?? {
      verdict: open.length === 0 && (after?.steps.length ?? 0) === 0 ? 'OK' : 'WARN',
      reason: success,
      reasonCode: 'OK',
    },
    facts: [
      ['blocks', done.blocks],
      ['took', `${done.ms} ms${rate > 0 && done.blocks > 100 ? ` (${rate} blocks/s)` : ''}`],
      ['head', after === null ? '' : `height ${after.goal.height}`],
      ['left', left || 'nothing to repair', left === '' ? null : ['still to repair', left]],
    ],
    tables: [
      {
        columns: [{ key: 'node' }, { key: 'step' }, { key: 'blocks', align: 'right' }, { key: 'removed' }],
        legend: stepLegend(plan),
        rows: plan.steps.map((step) => ({
          node: step.node,
          step: step.kind,
          blocks: done.nodes.find((node) => node.node === step.node)?.blocks ?? 0,
          removed: step.removes,
        })),
      },
      ...openTables(open),
    ],
    next: distinct([...(remaining?.next ?? [seq('repair verify')]), ...(standing?.next ?? [])]),
    ...(remaining && { exit: EXIT.no }),
    warnings: [...warnings, ...(standing ? [standing.reason] : [])],
  };
}

/** Exit code 0 when nothing is left to repair, 1 otherwise. */
export function provenResult(
  plan: RepairPlan,
  violations: { total: number; first: string },
): ResultOf<'repair.verify'> {
  // Whether the streams are repaired is one question, and the exit code answers it. The verdict is the same as in every
  // other command.
  const planned = judgeStreams(plan, [seq('repair')]);
  const proven: Assessment =
    planned.verdict === 'OK' && violations.total > 0
      ? {
          verdict: 'CRIT',
          reason: `${formatCount(violations.total, 'violation')}; ${violations.first}`,
          reasonCode: 'VIOLATIONS',
          next: [seq('stream verify')],
        }
      : planned;
  const { next, ...verdict } = withStandstill(proven, plan.standstill);
  return {
    data: {
      ...verdict,
      ...planData(plan),
      violations: violations.total,
      result: proven.verdict === 'OK' ? 'repaired' : 'not-repaired',
    },
    verdict,
    facts: [
      ['head', `height ${plan.goal.height} ${plan.goal.hash.slice(0, 16)}`],
      ['violations', violations.total],
    ],
    tables: plan.steps.length > 0 ? [stepTable(plan), ...openTables(plan.undecidable)] : openTables(plan.undecidable),
    next,
    exit: proven.verdict === 'OK' ? EXIT.ok : EXIT.no,
  };
}

export function undoneResult(undone: Undone, dryRun: boolean, command: GivenStep): ResultOf<'repair.undo'> {
  const { last, plan, why, done, warnings } = undone;
  const said =
    plan === null
      ? why
      : done === null
        ? `height ${plan.goal.height} would be ${plan.goal.hash.slice(0, 16)} again, in place of ` +
          `${last.hash.slice(0, 16)}`
        : `height ${plan.goal.height} is ${plan.goal.hash.slice(0, 16)} again, in epoch ${done.epoch}`;
  return {
    data: {
      result: plan === null ? 'nothing-to-undo' : done === null ? 'planned' : 'undone',
      dryRun,
      digest: plan?.digest ?? '',
      why: said,
      done,
      repair: {
        by: last.by,
        at: last.at,
        digest: last.digest,
        before: last.before,
        outcome: last.outcome,
        head: last.height,
        hash: last.hash,
      },
      steps: plan === null ? [] : planData(plan).steps,
      warnings,
    },
    facts: [
      ['the last repair', `${last.at} by ${last.by}: ${last.outcome}`],
      [plan === null ? 'nothing to undo' : done === null ? 'would undo' : 'undone', said],
      ...(plan === null ? [] : [['digest', plan.digest, digestFact(plan)] satisfies Fact]),
    ],
    ...(plan === null ? {} : { tables: [stepTable(plan)] }),
    next:
      plan !== null && done === null ? [advice(stepLine(confirmedUndo(command, plan)).text)] : [seq('repair verify')],
    warnings,
  };
}

function confirmedUndo(command: GivenStep, { digest }: RepairPlan): GivenStep {
  const isMissing = !command.words.includes('--replace-committed');
  return withFlags(command, { 'replace-committed': isMissing, confirm: digest.slice(0, SHORT) });
}
