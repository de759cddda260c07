// The checks over the nodes of the fuel dialect. They have the same questions, answers and numbers as the checks of our
// own protocol (inspect/report/check.ts), but follow the dialect's rules (docs/FUEL.md). Pure, except for the reading
// at the top.
import { seq } from '../errors/steps.js';
import { ok, type Assessment } from '../errors/verdicts.js';
import {
  type CheckAnswer,
  type CheckName,
  type Thresholds,
  findingOf,
  graded,
  leaderMetrics,
  marginAnswer,
  metric,
  nodesAnswer,
  worstLag,
  type Answer,
} from '../inspect/view/check-answer.js';
import { FuelSummary, openFuelMatrix, type FuelRow } from './matrix.js';
import { viewFuel, type FuelOptions } from './probe.js';
import type { FuelView } from './view.js';

interface FuelSeen {
  view: FuelView;
  rows: readonly FuelRow[];
}

export async function checkFuel(
  options: FuelOptions,
  checks: readonly CheckName[],
  limits: Thresholds,
  depth: number,
): Promise<{ view: FuelView; answers: CheckAnswer[] }> {
  const { view } = await viewFuel(options);
  const rows: FuelRow[] = [];
  if (checks.includes('stream') && view.answered > 0) {
    const matrix = await openFuelMatrix(options, { limit: depth });
    for await (const row of matrix.rows) rows.push(row);
    options.signal?.throwIfAborted();
  }
  const judges = { leader, quorum, epoch, stream, lag, nodes };
  return { view, answers: checks.map((check) => ({ check, ...judges[check]({ view, rows }, limits) })) };
}

/** Too few nodes answer, or none has these keys: then no question about the keys has an answer of its own. */
function nothingToJudge(view: FuelView): Assessment | undefined {
  return findingOf(view, 'NO_QUORUM', 'NO_SUCH_KEYS');
}

function leader({ view }: FuelSeen): Answer {
  const held = view.leader;
  const own = ok(`${held?.owner ?? ''} holds the lease on ${held?.nodes.length ?? 0} of ${view.configured} nodes`);
  const judged = nothingToJudge(view) ?? findingOf(view, 'NO_LEADER', 'LEADER_UNKNOWN') ?? own;
  return { ...judged, metrics: leaderMetrics(held) };
}

function quorum({ view }: FuelSeen, limits: Thresholds): Answer {
  const reason =
    `${view.answered} of ${view.configured} nodes respond and the quorum is ${view.quorum}; ` +
    `${view.margin <= 0 ? 'no further node can fail' : `${view.margin} more can fail`}`;
  const answer = marginAnswer(view, limits, reason);
  answer.metrics.push(metric('answered', view.answered), metric('configured', view.configured));
  return { ...answer, ...findingOf(view, 'NO_QUORUM') };
}

/** Counters differ between nodes in normal operation. A node whose counter is above the leader's refuses the leader. */
function epoch({ view }: FuelSeen): Answer {
  const own = view.leader?.epoch ?? null;
  const above =
    own === null ? [] : view.nodes.filter((row) => row.epoch !== null && row.epoch > own).map((row) => row.id);
  const metrics = [metric('epoch', Number(own ?? 0n)), metric('above', above.length)];
  const lost = nothingToJudge(view);
  if (lost !== undefined) return { ...lost, metrics };
  if (own === null) return { ...ok('there is no leader, so there is no current epoch'), metrics };
  if (above.length === 0) return { ...ok(`no node's epoch counter is above the leader's epoch ${own}`), metrics };
  const isRefused = above.length > view.configured - view.quorum;
  const effect = isRefused ? 'the leader cannot write to a quorum' : "the leader's writes are rejected on those nodes";
  const reason = `the epoch counter on ${above.join(', ')} is above the leader's epoch ${own}, so ${effect}`;
  return { verdict: isRefused ? 'CRIT' : 'WARN', reason, reasonCode: 'NODE_FENCED', next: view.next, metrics };
}

function stream({ view, rows }: FuelSeen): Answer {
  const summary = new FuelSummary();
  for (const row of rows) summary.add(row);
  const { classes } = summary;
  const metrics = [
    metric('height', view.committed?.height ?? 0),
    metric('heights_checked', rows.length),
    metric('conflicts', (classes['winnable-conflict'] ?? 0) + (classes['unwinnable-conflict'] ?? 0)),
    metric('repairable', classes['repairable'] ?? 0),
    metric('shadowed', classes['shadowed'] ?? 0),
  ];
  const told = nothingToJudge(view) ?? summary.verdict();
  const committed = `height ${view.committed?.height ?? 'none'} is committed`;
  // The view keeps only what both probes found. A block that is being written is not in it.
  const open = findingOf(view, 'UNWINNABLE_CONFLICT', 'WINNABLE_CONFLICT', 'REPAIRABLE', 'UNDETERMINED');
  if (told.verdict === 'WARN' && told.reasonCode === 'REPAIRABLE' && open === undefined)
    return {
      ...ok(
        `${committed}; one other block is uncommitted, either because it is still being written or ` +
          'because it was left behind at a lower height',
      ),
      metrics,
    };
  if (told.verdict !== 'OK') return { ...told, metrics };
  return { ...ok(`${committed}; no conflicts in the newest ${rows.length} heights`), metrics };
}

function lag({ view }: FuelSeen, limits: Thresholds): Answer {
  const lags = view.nodes.flatMap((row) => (row.lag === null ? [] : [{ id: row.id, lag: row.lag }]));
  const bounds = { warn: limits.lagWarn, crit: limits.lagCrit };
  const metrics = lags.map((one) => metric('node_lag', one.lag, { of: one.id, ...bounds }));
  const { id, lag: most, verdict } = worstLag(lags, limits);
  const reason = most === 0 ? 'no node is lagging' : `${id} is ${most} blocks behind the committed height`;
  const own = graded(verdict, { reason, reasonCode: 'NODE_LAGGING', next: [seq('stream diff', { on: id })] });
  return { ...(nothingToJudge(view) ?? own), metrics };
}

function nodes({ view }: FuelSeen, limits: Thresholds): Answer {
  const { verdict, metrics, reason, next } = nodesAnswer(view, limits, `all ${view.configured} nodes are healthy`);
  const reasonCode = view.nodes.find(({ state }) => state !== 'OK')?.noteCode ?? 'OK';
  return { ...(findingOf(view, 'NO_QUORUM') ?? graded(verdict, { reason, reasonCode, next })), metrics };
}
