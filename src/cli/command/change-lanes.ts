// Joins a change of members or settings (core/change/membership/cluster-change.ts) to the operator: the question and
// the answer. Without --lanes the answer is that of the home lane, with the other lanes beside it.
import { asDryRun, unconfirmed, withFlags } from '../../core/errors/given-step.js';
import type { GivenStep } from '../../core/errors/steps.js';
import {
  changeCluster,
  nextAfter,
  type ClusterChange,
  type LaneFlags,
} from '../../core/change/membership/cluster-change.js';
import type { LaneOutcome } from '../../core/change/every-lane.js';
import type { SharedOptions } from '../../core/change/membership/lane-changes.js';
import type { NodeAt } from '../../core/nodes/discovery/find-lane.js';
import { everyLaneLines, everyLaneResult, withLanes, type WithLanes } from '../present/cluster/every-lane.js';
import { KindedResult, type Result } from '../present/result.js';
import type { Change } from '../support/terminal/confirm.js';
import type { Cluster } from '../compose/open-cluster.js';

export interface LanesRequest extends LaneFlags, Omit<SharedOptions, 'openLaneNode'> {
  command: GivenStep;
  confirm(change: Change): Promise<void>;
}

export interface PresentedChange<Done, HomeData> extends ClusterChange<Done> {
  /** The question for the home lane alone. Null: nothing needs to be asked. */
  question(planned: Done): Change | null;
  /** The answer for the home lane. `isLast`: no other lane counts a server that it leaves. */
  answer(done: Done, around: { isLast: boolean; nodes: readonly NodeAt[]; digest: string | null }): Result<HomeData>;
  /** Shown in the question, and as warnings of the result. */
  risks?(done: Done): string[];
}

export async function changeInLanes<Done extends { warnings: string[] }, HomeData>(
  cluster: Cluster,
  change: PresentedChange<Done, HomeData>,
  request: LanesRequest,
): Promise<Result<WithLanes<HomeData>> | KindedResult> {
  const { pattern, command, dryRun } = request;
  const { what, node } = change;
  const risksOf = (lanes: readonly LaneOutcome<Done>[]): string[] => [
    ...new Set(lanes.flatMap(({ result }) => (result && change.risks?.(result)) ?? [])),
  ];
  const confirm = async (plan: readonly LaneOutcome<Done>[], digest: string | null): Promise<void> => {
    const planned = plan.filter(({ state }) => state === 'planned');
    const level = digest === null ? { level: 'disruptive' as const } : { level: 'decides-data' as const, digest };
    const ofAll = { ...level, what: `${what} in ${planned.length} lanes`, effect: everyLaneLines(plan) };
    const isHomeOnly = pattern === undefined && planned.length === 1 && digest === null;
    const question = isHomeOnly ? change.question(planned[0]!.result!) : ofAll;
    const risks = risksOf(planned).map((text) => `  ${text}`);
    if (question !== null) await request.confirm({ ...question, effect: [...question.effect, ...risks] });
  };
  const { done, digest, nodes, isLast } = await changeCluster(cluster, change, {
    ...request,
    again: command,
    inAllLanes: asDryRun(withFlags(unconfirmed(command), { lanes: pattern === undefined && '*' })),
    confirm,
  });
  done.warnings.push(...risksOf(done.lanes));
  if (pattern === undefined) {
    const answer = change.answer(done.lanes.at(-1)!.result!, { isLast, nodes, digest });
    return { ...withLanes(answer, done), meta: { nodesAnswered: cluster.nodes.length } };
  }
  const confirmed = withFlags(unconfirmed(command), digest === null ? { yes: true } : { confirm: digest.slice(0, 8) });
  const isPlanned = dryRun && done.lanes.some(({ state }) => state === 'planned');
  const next = isPlanned ? [confirmed] : nextAfter(cluster.settings.context, node, done.lanes, nodes);
  return KindedResult.of(
    'lanes.change',
    everyLaneResult(done, { change: what, digest: digest?.slice(0, 16) ?? null, dryRun, next }),
  );
}
