// What `seq cluster recover` tells an operator to do next. Pure. Invariant: whatever may end a doubt comes before the
// command that accepts it, and that is a command only when a store was read and none holds more than the plan. While
// a store of the roster is away, it is one only for an operator who has chosen the stores.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { amended, type SeqError } from '../../base/errors.js';
import { namesText } from '../../base/names-text.js';
import { stepLine } from '../../base/step-lines.js';
import { asDryRun, withFlags, withoutFlags } from '../../base/given-step.js';
import { advice, blank, distinct, inLane, isSeq, seq, type GivenStep, type NextStep } from '../../base/steps.js';
import { clusterIdOf } from '../../format/generation.js';
import type { NodeAt } from '../../nodes/find-lane.js';
import { isOn } from '../../protocol/roster.js';
import type { LaneOutcome } from '../members/every-lane.js';
import { ASK_STORES, GIVE_FORMER_STORE, type Doubt } from './doubts.js';
import type { ProbeOptions } from './probe.js';
import type { RecoveryDecision } from './plan.js';
import type { KnownRoster } from './roster-evidence.js';

/** Of a thousand lanes, most have the same remedy. */
const MOST_REMEDIES = 5;
/** Lanes on one command line. The next recovery names the rest. */
const MOST_NAMED = 100;

const START_SEQUENCERS = advice('start the sequencers, or give their stores');
/** Without a roster, nodes that have lost their data have also forgotten which sequencers there are. */
const EVERY_STORE = advice(
  'if the plan lacks the store of one of your sequencers, add it to this command by --store DIR: it may hold more',
);
const RELISTS = advice('the nodes may have forgotten the list of lanes, which this command gives back');
/** Whoever asks for a recovery has had a chain, which new nodes would never take again. */
const ONLY_IF_NEW = 'only if the cluster is new, or every store and backup is lost';

interface Planned {
  lanes: readonly LaneOutcome[];
  recovers: readonly LaneOutcome<RecoveryDecision>[];
  relists: boolean;
  digest: string;
}

interface Asked {
  /** The operator's line without its confirmation. */
  command: GivenStep;
  acceptsLoss: boolean;
  /** The line names stores by `--store`. */
  namesStores: boolean;
  /** The directories of the roster's stores on this machine that neither run nor were given. */
  idleHere: readonly string[];
  roster: KnownRoster | undefined;
  /** Every node is known to sync each write, so a plan without doubts needs no store. */
  areNodesDurable?: boolean;
}

/** After a dry run, or a run that was not confirmed. */
export function stepsToApply(plan: Planned, asked: Asked): NextStep[] {
  const { command, acceptsLoss, namesStores, idleHere, roster, areNodesDurable } = asked;
  const { lanes, recovers, relists, digest } = plan;
  const refused = lanes.find(({ state }) => state === 'refused');
  const later = refused?.error === undefined ? [] : inLane(refused.lane, refused.error.steps);
  if (!relists && !lanes.some(({ state }) => state === 'planned')) return [];
  const plans = recovers.flatMap(({ result }) => (result?.outcome === 'plan' ? [result.plan] : []));
  const doubts = plans.flatMap((one) => one.doubts);
  const unread = areNodesDurable && doubts.length === 0 ? [] : unreadIn(plan);
  const remedies = distinct(doubts.flatMap(({ remedy }) => remedy ?? []))
    .filter((step) => step !== ASK_STORES || unread.length === 0)
    .slice(0, MOST_REMEDIES);
  const confirmed = withFlags(command, {
    'accept-possible-loss': doubts.length > 0 && !acceptsLoss,
    confirm: recovers.length > 0 && digest.slice(0, 8),
  });
  const has = (kind: Doubt['kind']): boolean => doubts.some((one) => one.kind === kind);
  // The nodes' own configuration outranks the list, so a line that names these members already can do no more.
  const isNamed = ({ id, url }: NodeAt): boolean => command.words.includes(`${id}=${url}`);
  const members = doubts.findLast((one) => one.members?.every(isNamed) === false)?.members;
  const store = doubts.length > 0 ? idleHere : [];
  const widened = members === undefined ? command : withMembers(command, members);
  const wider = members !== undefined || store.length > 0 ? [asDryRun(withFlags(widened, { store }))] : [];
  const onlyTo = [
    has('outdone') && 'give up what that store holds',
    members !== undefined && 'go on without the nodes that are not listed',
    (has('unread') || (doubts.length > 0 && !namesStores && isStoreAway(roster)) || unread.length > 0) &&
      'give up what the stores that were not read hold',
  ].find((text) => text !== false);
  const apply = onlyTo === undefined ? confirmed : advice(`only to ${onlyTo}: ${stepLine(confirmed).text}`);
  const unnamed = has('gap') && !(roster && isOn(roster)) ? [EVERY_STORE] : [];
  // Where no store of the roster was read, even one that has left it may hold more than the nodes.
  const former = has('unread') && (roster?.gone.size ?? 0) > 0 ? [GIVE_FORMER_STORE] : [];
  const why = relists && recovers.length === 0 ? [RELISTS] : [];
  // A refused lane is given up only after the others have been recovered: that needs the list of lanes on the nodes.
  return distinct([
    ...wider,
    ...remedies,
    ...(unread.length > 0 ? [readStoresOf(unread)] : []),
    ...unnamed,
    ...former,
    ...later.filter((step) => !isSeq(step, 'lane add')),
    ...why,
    apply,
  ]);
}

/** After a recovery. Former members that came back from dumps keep their sequencers waiting, and refuse new ones. */
export function stepsForFormerMembers(sought: readonly NodeAt[], members: readonly NodeAt[]): NextStep[] {
  const former = sought.filter(({ id }) => !members.some((member) => member.id === id));
  if (former.length === 0) return [];
  const list = members.map(({ id, url }) => `${id}=${url}`).join(' ');
  const ids = former.map(({ id }) => id).join(', ');
  return [
    advice(`the members are ${list}: take ${ids} out of the nodes that the context, --node or SEQ_NODE names`),
    advice('stop the sequencers that still run with the former list'),
  ];
}

/** The sequencers whose stores may hold more than the plan of some lane. */
export function unreadIn({ recovers }: Pick<Planned, 'recovers'>): string[] {
  return [
    ...new Set(recovers.flatMap(({ result }) => (result?.outcome === 'plan' ? result.plan.unreadSequencers : []))),
  ];
}

function readStoresOf(ids: readonly string[]): NextStep {
  return advice(
    `start the sequencers, or give their stores by --store DIR: ${namesText(ids)} may hold acknowledged blocks ` +
      'that the nodes have lost; then make the plan again',
  );
}

function isStoreAway(roster: KnownRoster | undefined): boolean {
  return roster?.others?.some(({ isRunning, isReplaced }) => !isRunning && !isReplaced) ?? false;
}

/** What was confirmed of old servers may be about a node that is no member any more. */
function withMembers(command: GivenStep, members: readonly NodeAt[]): GivenStep {
  const node = members.map(({ id, url }) => `${id}=${url}`);
  return withFlags(withoutFlags(command, ['node', 'old-server-is-gone']), { node });
}

/** Nothing shows the default lane, and the other lanes may be clusters of their own: they are recovered without it. */
export function oneByOne<Result>(
  lanes: readonly LaneOutcome<Result>[],
  { command, stores }: Pick<ProbeOptions, 'command' | 'stores'>,
): LaneOutcome<Result>[] {
  const home = lanes.at(-1)!;
  const planned = lanes.filter(({ state }) => state === 'planned').slice(0, MOST_REMEDIES);
  const others = lanes.filter(({ state }) => state === 'planned' || state === 'not-needed');
  if (home.error?.code !== 'NOT_INITIALISED' || others.length === 0) return [...lanes];
  // Several lanes are of several clusters here, and only the operator knows which of them has the default lane.
  const withDefault = others.slice(0, MOST_REMEDIES).map(({ lane }) => {
    const scope = others.length > 1 ? { lanes: lane, 'leave-lanes': true } : { lanes: '*' };
    const line = stepLine(asDryRun(withFlags(command, scope))).text;
    return advice(`only if lane ${lane} is of seq lane add, and no store has the default lane: ${line}`);
  });
  // With --lane, the store of another lane is refused.
  const alone = (lane: string): GivenStep => {
    const store = stores.flatMap((one) => one.chainOf(lane)?.id ?? []);
    return withFlags(withoutFlags(command, ['store']), { store, lane });
  };
  // Stores of several clusters begin no default lane, so one command can recover them all without it.
  const clusters = planned.flatMap(({ lane }) => stores.flatMap((one) => one.chainOf(lane)?.cluster ?? []));
  const without =
    new Set(clusters.map(clusterIdOf)).size > 1
      ? [withFlags(command, { lanes: '*' })]
      : planned.map(({ lane }) => alone(lane));
  const next = [...withDefault, ...without.map((step) => asDryRun(step))];
  return [...lanes.slice(0, -1), { ...home, error: amended(home.error, { next: [...next, ...home.error.steps] }) }];
}

/** When a lane cannot be recovered. */
export function insteadOfRecovery(
  why: Parameters<ProbeOptions['insteadOf']>[0],
  lane: string,
  command: GivenStep,
): NextStep[] {
  if (why === 'NO_QUORUM' || why === 'NODE_MOVED') return [seq('status')];
  const give = withFlags(command, { store: blank('DIR') });
  if (why === 'NOT_INITIALISED')
    return [START_SEQUENCERS, give, advice(ONLY_IF_NEW, { ...seq('cluster init'), lane })];
  if (lane === DEFAULT_LANE) return [give, seq('status')];
  return [give, seq('lane add', lane, { anew: true, 'dry-run': true })];
}

/**
 * Lanes that nothing shows are given up in one step. While a store of the roster is away, or no roster names
 * the stores, that step is no command. A roster that no store has left names every store, so there is none to give.
 * It says nothing of a lane that is not `listed`: the stores of a lane of `cluster init --lane` never join it.
 */
export function lostTogether<Result>(
  lanes: readonly LaneOutcome<Result>[],
  roster: KnownRoster | undefined,
  listed: ReadonlySet<string>,
): LaneOutcome<Result>[] {
  const isAnew = (step: NextStep): boolean => isSeq(step, 'lane add');
  const lost = lanes.filter(({ error }) => error?.steps.some(isAnew));
  const isOfRoster = roster !== undefined && isOn(roster) && lost.every(({ lane }) => listed.has(lane));
  const isEveryStoreNamed = isOfRoster && roster.gone.size === 0;
  const isNeedless = (step: NextStep): boolean => isEveryStoreNamed && step.kind === 'given';
  const names = lost.slice(0, MOST_NAMED).map(({ lane }) => lane);
  const anew = { ...seq('lane add', ...names, { anew: true }), lane: DEFAULT_LANE };
  const mayHaveStore = isStoreAway(roster) || !isOfRoster;
  const givingUp = mayHaveStore
    ? [advice('only if no store and no backup has its chain, begin a new one', anew)]
    : [
        advice('only if no store and no backup has this lane, it begins a new chain'),
        { ...anew, flags: { anew: true, 'dry-run': true } },
      ];
  const told = (error: SeqError): SeqError =>
    amended(error, { next: error.steps.flatMap((step) => (isAnew(step) ? givingUp : isNeedless(step) ? [] : step)) });
  return lanes.map((one) => (lost.includes(one) ? { ...one, error: told(one.error!) } : one));
}
