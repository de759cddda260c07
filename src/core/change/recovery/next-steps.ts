// What `seq cluster recover` tells an operator to do next. Pure. Steps that can lower the risk come first, and the
// confirmation comes last. A confirmation that accepts a loss is always advice.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { amended } from '../../errors/errors.js';
import { asDryRun, withFlags, withoutFlags } from '../../errors/given-step.js';
import {
  advice,
  blank,
  distinct,
  inLane,
  isSeq,
  manual,
  seq,
  type GivenStep,
  type NextStep,
} from '../../errors/steps.js';
import { clusterIdOf } from '../../format/chain/generation.js';
import type { NodeAt } from '../../nodes/discovery/find-lane.js';
import type { LaneOutcome } from '../every-lane.js';
import type { DataLoss } from './data-loss.js';
import { READ_STORES_BESIDE_EMPTY_NODES } from './doubts.js';
import type { RecoveryDecision } from './plan.js';
import type { ProbeOptions } from './probe.js';

/** Of a thousand lanes, most have the same remedy. */
const MAX_REMEDIES = 5;
/** Lanes on one command line. The next recovery names the rest. */
const MAX_LANES_NAMED = 100;

const EVERY_STORE = manual(
  { type: 'pass-stores' },
  'if one of your sequencers has a store that was not read, add it to this command with --store DIR',
);
const RELISTS = advice('the nodes may have lost the list of lanes, and this command restores it');

/** See `Recovery`. */
interface Planned {
  lanes: readonly LaneOutcome[];
  recovers: readonly LaneOutcome<RecoveryDecision>[];
  relists: boolean;
  digest: string;
  dataLoss: DataLoss;
  needsAcceptance: boolean;
  areNodesDurable?: boolean;
}

/**
 * After a dry run, or a run that was not confirmed. `command`: the operator's line without its confirmation.
 * `idleHere`: the directories of the roster's stores on this host that neither run nor were passed.
 */
export function stepsToApply(plan: Planned, command: GivenStep, idleHere: readonly string[]): NextStep[] {
  const { lanes, recovers, relists, digest, dataLoss, needsAcceptance, areNodesDurable } = plan;
  if (!relists && !lanes.some(({ state }) => state === 'planned')) return [];
  const plans = recovers.flatMap(({ result }) => (result?.outcome === 'plan' ? result.plan : []));
  const confirm = recovers.length > 0 && digest.slice(0, 8);
  const confirmed = withFlags(command, { 'accept-possible-loss': needsAcceptance, confirm });
  // Scripts take the confirmation for durable nodes from `next`.
  const apply =
    needsAcceptance || (dataLoss.risk === 'possible' && !areNodesDurable)
      ? advice('only if you accept the risk of data loss', confirmed)
      : confirmed;
  // The stores that are passed choose the side of a fork, so no step may add one.
  if (plans.some(({ isForked }) => isForked))
    return [advice('this plan keeps one of two chains; to see the command for each chain', seq('status')), apply];
  // `stepsOutOfGaps` has the remedies for the other plans.
  const withoutGap = plans.filter(({ gap }) => gap === undefined);
  const doubts = dataLoss.risk === 'none' ? [] : withoutGap.flatMap((one) => [...one.unproven, ...one.doubts]);
  // The configuration on the nodes outranks the list, so a line that already names these members can do no more.
  const isNamed = ({ id, url }: NodeAt): boolean => command.words.includes(`${id}=${url}`);
  const members = doubts.findLast((one) => one.members?.every(isNamed) === false)?.members;
  const store = doubts.length > 0 ? idleHere : [];
  const wider = asDryRun(withFlags(members ? withMembers(command, members) : command, { store }));
  const refused = lanes.find(({ state }) => state === 'refused');
  return distinct([
    ...(members !== undefined || store.length > 0 ? [wider] : []),
    ...distinct(doubts.flatMap(({ remedy }) => remedy ?? [])).slice(0, MAX_REMEDIES),
    ...(dataLoss.risk !== 'none' && plans.some(({ hasRoster }) => !hasRoster) ? [EVERY_STORE] : []),
    // A refused lane can be given up only after the others are recovered, because that needs the list of lanes.
    ...inLane(refused?.lane ?? '', refused?.error?.steps ?? []).filter((step) => !isSeq(step, 'lane add')),
    ...(relists && recovers.length === 0 ? [RELISTS] : []),
    apply,
  ]);
}

/** While the nodes hold another cluster, a sequencer exits at its start, so its store can only be passed. */
export function withoutSequencerStarts(steps: readonly NextStep[]): NextStep[] {
  const pass = manual(
    { type: 'pass-stores' },
    'add each store that was not read with --store DIR; if it is on another host, stop its sequencer and copy it here',
  );
  return distinct(steps.map((step) => (step.kind === 'advice' && step.action?.type === 'read-stores' ? pass : step)));
}

/** After a recovery. Former members that restarted from dumps keep their sequencers waiting, and refuse new ones. */
export function stepsForFormerMembers(sought: readonly NodeAt[], members: readonly NodeAt[]): NextStep[] {
  const former = sought.filter(({ id }) => !members.some((member) => member.id === id));
  if (former.length === 0) return [];
  const list = members.map(({ id, url }) => `${id}=${url}`).join(' ');
  const ids = former.map(({ id }) => id).join(', ');
  return [
    advice(`remove ${ids} from the context, --node or SEQ_NODE; the members are now ${list}`),
    advice('stop the sequencers that still run with the old list of nodes'),
  ];
}

/** What was confirmed about old servers may concern a node that is no longer a member. */
function withMembers(command: GivenStep, members: readonly NodeAt[]): GivenStep {
  const node = members.map(({ id, url }) => `${id}=${url}`);
  return withFlags(withoutFlags(command, ['node', 'old-server-is-gone']), { node });
}

/**
 * Nothing shows the default lane, but other lanes can be recovered. A store does not record which command created its
 * lane, so the operator must choose.
 */
export function withoutDefaultLane<Result>(
  lanes: readonly LaneOutcome<Result>[],
  { command, stores }: Pick<ProbeOptions, 'command' | 'stores'>,
): LaneOutcome<Result>[] {
  const home = lanes.at(-1)!;
  const others = lanes.filter(({ state }) => state === 'planned' || state === 'not-needed');
  if (home.error?.code !== 'NOT_INITIALISED' || others.length === 0) return [...lanes];
  const asAdded = others.slice(0, MAX_REMEDIES).map(({ lane }) => {
    const scope = others.length > 1 ? { lanes: lane, 'leave-lanes': true } : { lanes: '*' };
    const condition = `if seq lane add created lane ${lane}, and no store has the default lane`;
    return advice(condition, asDryRun(withFlags(command, scope)));
  });
  const planned = others.filter(({ state }) => state === 'planned');
  const asSeparate = planned.slice(0, MAX_REMEDIES).map(({ lane }) => {
    // With --lane, the store of another lane is refused.
    const store = stores.flatMap((one) => one.chainOf(lane)?.id ?? []);
    const alone = withFlags(withoutFlags(command, ['store']), { store, lane });
    return advice(`if seq cluster init --lane created lane ${lane}`, asDryRun(alone));
  });
  // Stores of several clusters start no default lane, so one command recovers them all without a guess.
  const clusters = planned.flatMap(({ lane }) => stores.flatMap((one) => one.chainOf(lane)?.cluster ?? []));
  const rest =
    new Set(clusters.map(clusterIdOf)).size > 1 ? [asDryRun(withFlags(command, { lanes: '*' }))] : asSeparate;
  const error = amended(home.error, { next: [...asAdded, ...rest, ...home.error.steps] });
  return [...lanes.slice(0, -1), { ...home, error }];
}

/** When a lane cannot be recovered. */
export function insteadOfRecovery(
  why: Parameters<ProbeOptions['insteadOf']>[0],
  lane: string,
  command: GivenStep,
): NextStep[] {
  if (why === 'NO_QUORUM' || why === 'NODE_MOVED') return [seq('status')];
  const pass = withFlags(command, { store: blank('DIR') });
  const initialise = advice('only if the cluster is new, or every store and backup is lost', {
    ...seq('cluster init'),
    lane,
  });
  if (why === 'NOT_INITIALISED') return [READ_STORES_BESIDE_EMPTY_NODES, pass, initialise];
  return [pass, lane === DEFAULT_LANE ? seq('status') : seq('lane add', lane, { anew: true })];
}

/** Lanes that nothing shows are given up in one step. That step ends their chains, so it is advice. */
export function lostTogether<Result>(lanes: readonly LaneOutcome<Result>[]): LaneOutcome<Result>[] {
  const isAnew = (step: NextStep): boolean => isSeq(step, 'lane add');
  const lost = lanes.filter(({ error }) => error?.steps.some(isAnew));
  const names = lost.slice(0, MAX_LANES_NAMED).map(({ lane }) => lane);
  const anew = advice('only if no store and no backup has the chain, start a new, empty chain', {
    ...seq('lane add', ...names, { anew: true }),
    lane: DEFAULT_LANE,
  });
  return lanes.map((one) =>
    lost.includes(one)
      ? { ...one, error: amended(one.error!, { next: one.error!.steps.map((step) => (isAnew(step) ? anew : step)) }) }
      : one,
  );
}
