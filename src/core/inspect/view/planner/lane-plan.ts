// The planner's part for one lane. It puts each observation under its cause, and turns those of its intents that can
// succeed into steps. Commands that read a single lane stop here, and cluster-report.ts plans across lanes. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { fitRestart } from '../../../errors/service-steps.js';
import { advice, blank, distinct, essential, isSeq, orExplain, seq, type NextStep } from '../../../errors/steps.js';
import type { Notice } from '../cluster-view.js';
import type { FaultId } from '../text/fault-id.js';
import { uncordonStep, uncordonSteps } from '../findings/cordon.js';
import { findGroupFault } from '../findings/groups.js';
import type { Intent } from '../findings/intents.js';
import { protectedReports, START_REPORTS } from '../findings/start-reports.js';
import type { LaneContext, Observation } from '../findings/topic.js';
import { isHeld } from '../standstill.js';
import { mention, reasonText } from '../text/statements.js';
import { canLead, reconnect } from '../sequencers/why-unable.js';
import { prepareRestart, restartedBy, withStandby } from './safe-restarts.js';
import { stageOf, withPreconditions } from './stages.js';
import { additionSteps, lacksLastStart, launchOf, restartSteps } from './starts.js';
import { withUpgradeFirst } from './upgrade-first.js';

/** `all` are the observations of the lane, including this one. */
export function planFinding(found: Observation, all: readonly Observation[], lane: LaneContext): Notice {
  const { code, nodes, ageMs, sharedError, resultOf } = found;
  const sharesNodes = (other: Observation): boolean =>
    nodes.length === 0 || other.nodes.length === 0 || other.nodes.some((id) => nodes.includes(id));
  const sharesBackup = ({ subject }: Observation): boolean =>
    found.subject?.kind !== 'backup' || found.subject.id === subject?.id;
  const cause = all.find((other) => other.explains?.includes(code) && sharesNodes(other) && sharesBackup(other));
  const group = findGroupFault(code, lane);
  const subject = group?.subject ?? found.subject;
  // Until the operator has chosen a side of a fork, other steps could forget or empty one side.
  const fork = code in START_REPORTS.findings ? undefined : all.find((one) => one.code === 'FORKED');
  const standbys = all.flatMap((one) =>
    one.code === 'NO_STANDBY' ? one.next.filter(({ kind }) => kind === 'restart') : [],
  );
  const steps = (cause ? [cause, found] : [found]).flatMap((one) => planIntents(fork ?? one, standbys, lane));
  const ofCause = cause?.statements.map((one) => mention(faultsOf(cause), one)) ?? [];
  const statements = [...ofCause, ...(group?.statements ?? []), ...found.statements];
  const describes = [...faultsOf(found), ...(cause?.describes ?? [])];
  return {
    code,
    statements,
    reason: reasonText(statements),
    nodes,
    next: orExplain(
      cause?.code ?? code,
      withUpgradeFirst(distinct([...steps, ...(group && !fork ? group.next : [])]), lane),
    ),
    ...(cause && {
      cause: { code: cause.code, reason: reasonText(cause.statements), statements: cause.statements },
    }),
    ...(subject && { subject }),
    ...(sharedError && { sharedError }),
    ...(describes.length > 0 && { describes }),
    ...(resultOf && { resultOf }),
    ...(ageMs !== undefined && { ageMs }),
  };
}

function faultsOf({ code, subject, nodes, explains, describes = [] }: Observation): readonly FaultId[] {
  return explains ? [`cause ${[code, subject?.id, ...nodes].join()}`, ...describes] : describes;
}

/** Somebody is working on a host that is down under a cordon, so no step starts its sequencer or forgets its store. */
function planIntents(found: Observation, standbys: readonly Intent[], lane: LaneContext): NextStep[] {
  const down = lane.facts.cordons?.filter(({ isDown }) => isDown) ?? [];
  const inMaintenance = down.map(({ id }) => id);
  const plan = (intents: readonly Intent[]): NextStep[] => intents.flatMap((one) => stepsFor(one, inMaintenance, lane));
  const steps = withStandby(plan(found.next), plan(standbys), lane.facts);
  // Forgetting a store only tidies up after other steps, so those need not wait for the host.
  const awaited = found.next.filter(({ kind }) => kind === 'restart' || steps.length === 0).flatMap(sequencersOf);
  const postponed = down
    .filter(({ id }) => awaited.includes(id))
    .map((one) => {
      const by = one.reason ? `${one.by} (${one.reason})` : one.by;
      return essential(advice(`${one.id} is down for maintenance by ${by}; when that is over`, uncordonStep(one)));
    });
  // The outage lasts until that host is back.
  const isNeeded =
    found.code === 'NO_LEADER' && found.next[0]?.kind === 'restart' && !steps.some((one) => stageOf(one) === 'start');
  const own = isNeeded ? [...postponed, ...steps] : [...steps, ...postponed];
  return withPreconditions(own, obstaclesTo(found, steps[0], lane));
}

function sequencersOf(intent: Intent): readonly string[] {
  if (intent.kind === 'forget-stores') return intent.stores.map(({ name }) => name);
  return intent.kind === 'restart' ? intent.ids : [];
}

/** Empty if the intent cannot succeed now, or would do harm. */
function stepsFor(intent: Intent, inMaintenance: readonly string[], lane: LaneContext): NextStep[] {
  const ids = sequencersOf(intent).filter((id) => !inMaintenance.includes(id));
  switch (intent.kind) {
    case 'restart': {
      const cutOff = lane.facts.absent.filter(({ id, cutOffBy }) => ids.includes(id) && cutOffBy !== undefined);
      const stopped = ids.filter((id) => !cutOff.some((one) => one.id === id));
      if (stopped.length === 0 && intent.ids.length > 0) return reconnect(cutOff);
      const orAny = intent.orAny && inMaintenance.length === 0;
      return [...restartSteps({ ...intent, ids: stopped, orAny }, lane), ...reconnect(cutOff)];
    }
    case 'add-sequencer':
      // An empty store would begin a chain beside the reported one.
      return protectedReports(lane.facts.start).length > 0 ? [] : additionSteps(intent.flags, lane);
    case 'forget-stores': {
      const { stores, condition } = intent;
      if (ids.length < stores.length) return [];
      const forget = { ...seq('store forget', ...stores.map(({ id }) => id), { 'dry-run': true }), lane: DEFAULT_LANE };
      return [condition ? advice(condition, forget) : forget];
    }
    case 'replace-node': {
      const flags = { on: intent.id, to: blank('URL'), 'old-server-is-gone': true, 'dry-run': true };
      const text = 'if its host is permanently lost, start an empty Redis server, and move the node to it';
      const isBlocked = lane.facts.leader === null || lane.options.isDefaultLaneLeaderless;
      return isBlocked ? [] : [essential(advice(text, seq('node replace', flags)))];
    }
    default:
      return prepareRestart(intent, lane.facts).map((step) => fitToLaunch(step, lane));
  }
}

/** A restart goes through the sequencer's service. A `--again` that would fail is dropped, and the sentence remains. */
function fitToLaunch(step: NextStep, lane: LaneContext): NextStep {
  const id = restartedBy(step);
  if (id === undefined || step.kind !== 'advice') return step;
  const { command: _again, ...sentence } = step;
  return fitRestart(lacksLastStart(id, lane) ? sentence : step, launchOf(id, lane.facts, lane.options.hosts));
}

/** The remedies for a hold and for cordons, where they would keep the next leader from ending the finding. */
function obstaclesTo(
  { code, verdict }: Observation,
  first: NextStep | undefined,
  { facts }: LaneContext,
): NextStep[][] {
  const isHandOver = stageOf(first) === 'hand-over';
  const needsNewLeader = isHandOver || code === 'LEADER_STALLED' || (code === 'LEADER_SILENT' && verdict !== 'WARN');
  if (!needsNewLeader) return [];
  const named = isSeq(first) ? first.flags['to'] : undefined;
  const successors = facts.sequencers.filter(
    (one) => one.id !== facts.leader?.id && canLead(one) && one.id === (named ?? one.id),
  );
  // A cordoned sequencer takes over when the leader is gone, but no command hands a lane over to it.
  const areCordoned = isHandOver && successors.every(({ cordoned }) => cordoned);
  return [isHeld(facts) ? [seq('resume')] : [], areCordoned ? uncordonSteps(successors.slice(0, 1)) : []];
}
