// A command without `--lanes` judges the default lane first. It says OK only if every other lane can commit, too:
// `status`, `check all`, `doctor` and `wait --for healthy` all ask here, and get the same finding.
import { seq } from '../../../core/base/steps.js';
import type { FleetSurvey } from '../../../core/inspect/fleet/survey.js';
import type { Judgement } from '../../../core/inspect/fleet/whole.js';
import { tellAll } from '../../../core/nodes/ask-all.js';
import type { Cluster } from '../open-cluster.js';
import type { Fleet } from './read-lanes.js';

export interface OtherLanes {
  /** Null: there was no time to read them. */
  survey: FleetSurvey | null;
  /** What takes the place of the default lane's OK. Null while every lane commits and no process drains. */
  finding: Judgement | null;
}

/** The other lanes get this long. */
const SURVEY_MS = 5000;

const NOT_READ: Judgement = {
  verdict: 'UNKNOWN',
  reasonCode: 'DEADLINE',
  reason: `the default lane is in order; the other lanes were not read within ${SURVEY_MS / 1000} s`,
  next: [seq('status', { lanes: '*' })],
};

/** All lanes, where `cluster` is the default lane of a cluster that has open lanes, or may have. Null otherwise. */
export async function otherLanes(cluster: Cluster, signal: AbortSignal): Promise<Fleet | null> {
  const { identity, nodes, nodeTimeoutMs } = cluster;
  // A bundle holds one lane.
  if (identity.lane !== '' || nodes.some(({ recordedRttMs }) => recordedRttMs !== undefined)) return null;
  // Most clusters have no lanes: one round trip says so, and nothing more is loaded.
  const replies = await tellAll(nodes, (node) => node.call({ script: 'read_lanes' }, nodeTimeoutMs));
  const counts = replies.map((reply) => (reply.outcome === 'accepted' ? reply.value.entries.length : null));
  if (counts.every((count) => count === 0)) return null;
  const fleet = await (await import('./read-lanes.js')).Fleet.open(cluster, '*', signal);
  const { entries, doubt } = await fleet.reader.list();
  const mayHaveLanes = doubt !== null && counts.some(Boolean);
  return mayHaveLanes || entries.some(({ state }) => state !== 'closed') ? fleet : null;
}

/** For a command that found the default lane in order. Null where there are no other lanes. */
export async function judgeOtherLanes(cluster: Cluster, interrupted: AbortSignal): Promise<OtherLanes | null> {
  const late = AbortSignal.timeout(SURVEY_MS);
  const fleet = await otherLanes(cluster, AbortSignal.any([interrupted, late]));
  if (fleet === null) return null;
  const { surveyFleet } = await import('../../../core/inspect/fleet/survey.js');
  try {
    const survey = await surveyFleet(fleet.reader, await fleet.reader.list());
    const { verdict, reasonCode, reason, next } = survey.whole;
    // A lane with a warning commits.
    if (verdict === 'OK' || (verdict === 'WARN' && reasonCode !== 'DRAINING')) return { survey, finding: null };
    const why = `the default lane is in order; the other lanes are ${verdict} (${reason})`;
    return { survey, finding: { verdict, reasonCode, reason: why, next: [...next, seq('status', { lanes: '*' })] } };
  } catch (error) {
    if (error !== late.reason) throw error;
    return { survey: null, finding: NOT_READ };
  }
}

/** For `check all` and `doctor`, which look deeper into the default lane than into the others. */
export function onlyDefaultLane(others: OtherLanes | null): string[] {
  if (others === null || others.finding !== null) return [];
  return ["only the default lane was judged in full; --lanes '*' judges the other lanes of this cluster"];
}
