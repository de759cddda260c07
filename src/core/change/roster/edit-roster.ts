// What operators do to the roster of stores (docs/PROTOCOL.md section 8). A command posts its change on the nodes, like
// a store does, and waits until every store that runs has synced it.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { amended, EXIT, SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { advice, seq } from '../../errors/steps.js';
import { surveyRegistry, requireQuorum, type RegistryNodes } from '../../fleet/registry.js';
import { clusterIdOf, generationOf } from '../../format/chain/generation.js';
import { operatorPost, parseMembership } from '../../format/node-records/roster-text.js';
import { pause } from '../../base/pause.js';
import {
  absentStores,
  STORE_LIVENESS_MS,
  RosterHeartbeats,
  describeRosterStore,
  type RosterReading,
} from '../../nodes/records/roster-heartbeats.js';
import { configurationText } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import {
  isMember,
  isOn,
  merged,
  replacedByCopies,
  resolvingForks,
  seatsIn,
  withSeats,
  type Membership,
  type Post,
  type Roster,
  type Seat,
} from '../../protocol/roster.js';
import { MAX_NUMBER, type Height } from '../../protocol/types.js';
import { findLane, memberViews, openFound, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import type { LaneSequencers, LostSequencer } from '../../fleet/lost-sequencers.js';
import { storesToForget, type KnownRoster } from '../recovery/roster-evidence.js';
import type { LocalStoreFolder } from '../recovery/read-store.js';

const POLL_MS = 50;
/** A store takes a turn twice a second. While a node is silent, its turns take several node timeouts each. */
const SYNC_LIMIT = { leastMs: 10_000, timeouts: 10 };

export interface RosterAt extends RegistryNodes {
  /** With or without its generation. */
  cluster: string;
}

/** It must give the same result when it is applied again. */
export type RosterChange = (roster: Roster) => Partial<Roster>;

/** The stores that run on these nodes, in whatever cluster. Empty nodes that show one have lost their data. */
export async function runningStores(at: Pick<RosterAt, 'nodes' | 'limitMs' | 'clock'>): Promise<Seat[]> {
  const { posts } = await new RosterHeartbeats('', at).exchange(at.nodes);
  return posts.flatMap(({ id, isLive, roster }) => (isLive && roster.stores.get(id)) || []);
}

/** `cluster init --lane` has made this lane a cluster of its own. It shares the servers, but not the roster. */
export function isOfOtherCluster(found: FoundLane, cluster: string): boolean {
  return found.cluster !== '' && clusterIdOf(found.cluster) !== clusterIdOf(cluster);
}

export function readRoster(at: RosterAt): Promise<RosterReading> {
  return new RosterHeartbeats(clusterIdOf(at.cluster), at).exchange(at.nodes);
}

/**
 * Resolves when every member that runs has synced the change, the lane registry and the members of the default lane.
 * `founds`: stores may form a first roster. Throws OUTCOME_UNKNOWN.
 */
export async function changeRoster(
  at: RosterAt,
  change: RosterChange,
  { founds = false } = {},
): Promise<RosterReading> {
  const { nodes, clock } = at;
  const posts = new RosterHeartbeats(clusterIdOf(at.cluster), at);
  let seen = await posts.exchange(nodes);
  const asked = seen.roster.asked + 1;
  const changed = (roster: Roster): Roster => merged(roster, { ...change(roster), asked });
  const limitMs = Math.max(SYNC_LIMIT.leastMs, SYNC_LIMIT.timeouts * at.limitMs);
  for (const until = clock.now() + limitMs; ; await pause(clock, POLL_MS)) {
    seen = await posts.exchange(nodes, operatorPost(changed(seen.roster)), { founds });
    const behind = seen.posts.filter(
      ({ id, isLive, roster }) => isLive && !roster.gone.has(id) && changed(roster) !== roster,
    );
    if (seen.trouble === '' && behind.length === 0) return seen;
    if (clock.now() < until) continue;
    throw new SeqError({
      code: 'OUTCOME_UNKNOWN',
      exit: EXIT.outcomeUnknown,
      message: `the stores have not saved the change yet: ${seen.trouble || behind.map(({ id }) => id).join(', ')}`,
      why: 'a change that only the nodes have would not survive a power cut',
      changed: 'unknown',
      next: [seq('status'), advice('then run the same command again')],
      retryable: true,
    });
  }
}

/** For a new cluster, before it exists: its first sequencers form the roster. */
export async function beginRoster(at: RosterAt): Promise<void> {
  await changeRoster(at, autoRecoverChange(true), { founds: true });
}

export function autoRecoverChange(on: boolean): RosterChange {
  return (roster) => ({ switched: roster.switched + (isOn(roster) === on ? 0 : 1) });
}

/** `untilMs` 0 lifts the hold. */
export function holdChange(
  lanes: readonly { lane: string; by: string; reason: string; untilMs: number }[],
): RosterChange {
  return ({ holds }) => {
    const other = lanes.filter(({ lane, untilMs }) => (holds.get(lane)?.untilMs ?? 0) !== untilMs);
    return {
      holds: new Map(other.map(({ lane, ...hold }) => [lane, { ...hold, turn: (holds.get(lane)?.turn ?? 0) + 1 }])),
    };
  };
}

/**
 * How far a store that is not asked may have acknowledged blocks in each lane. For a lane without a quorum that is
 * unknown until it has one again (`leastOf`). Throws as `requireQuorum` does: then not even the lanes are known.
 */
export async function headsOnNodes(access: RosterAt & LaneAccess): Promise<Roster['least']> {
  await using nodes = await openFound(access, await findLane(access, DEFAULT_LANE));
  const registry = await surveyRegistry({ ...access, nodes });
  const open = [...requireQuorum(registry).possible.values()].filter(({ state }) => state !== 'removed');
  const { roster, posts } = await readRoster(access);
  const newestRound = Math.max(0, ...posts.map(({ round }) => round));
  const heads = await mapConcurrently([DEFAULT_LANE, ...open.map(({ name }) => name)], LANES_AT_ONCE, async (lane) => {
    const found = await findLane(access, lane);
    const height = headOnNodes(found);
    // An unknown height must not lose against an earlier entry, such as that of a lane that was made anew.
    const newest = Math.max(newestRound, roster.least.get(lane)?.generation ?? 0);
    const generation = Math.max(generationOf(found.cluster), height === undefined ? newest : 0);
    return [lane, { generation, height: height ?? MAX_NUMBER }] as const;
  });
  return new Map(heads);
}

/** A store is forgotten together with the heads of all lanes, which only a quorum knows. */
export async function refusalWithoutQuorum(access: RosterAt & LaneAccess): Promise<SeqError | undefined> {
  try {
    await headsOnNodes(access);
    return undefined;
  } catch (error) {
    if (!(error instanceof SeqError) || !['NO_QUORUM', 'LANES_FORGOTTEN'].includes(error.code)) throw error;
    return amended(error, {
      message: 'a store cannot be forgotten while the cluster has no quorum',
      why: 'only seq cluster recover can state what is lost without the store; it then forgets the store itself',
      next: [seq('cluster recover', { 'dry-run': true })],
    });
  }
}

/** No committed block is above it. Undefined: the lane has no quorum. */
export function headOnNodes(found: FoundLane): Height | undefined {
  const views = memberViews(found).filter((view) => view.admission === 'admitted' && view.cluster === found.cluster);
  return views.length >= quorumOf(found.members.length) ? Math.max(...views.map(({ head }) => head)) : undefined;
}

/**
 * Those of `forgotten` that may know no surviving store. A store that knows one waits for it after a power cut, and
 * learns from it that it was forgotten. `posts`: what each store has synced, as far as that is known.
 */
export function storesThatMayRecoverAlone<Store extends { id: string }>(
  forgotten: readonly Store[],
  { roster, posts }: { roster: Roster; posts: readonly Membership[] },
): Store[] {
  const survivors = [...roster.stores.keys()].filter((id) => !forgotten.some((one) => one.id === id));
  return forgotten.filter(
    ({ id }) => !posts.some((post) => post.id === id && survivors.some((other) => post.roster.stores.has(other))),
  );
}

export function forkWarnings(
  forgotten: readonly (Seat & { id: string })[],
  { roster, posts }: { roster: Roster; posts: readonly Membership[] },
  marked: readonly RosterSeat[] = [],
): string[] {
  const isolated = storesThatMayRecoverAlone(forgotten, { roster, posts }).filter(
    ({ id }) => !marked.some((one) => one.id === id),
  );
  if (isolated.length === 0) return [];
  const isCertain = isolated.every(({ id }) => posts.some((post) => post.id === id));
  const knows = !isCertain ? 'may know' : isolated.length === 1 ? 'knows' : 'know';
  return [`${namesText(isolated.map(describeRosterStore))} ${knows} none of the stores that remain. ${FORK_REMEDIES}`];
}

export const FORK_REMEDIES =
  'If the sequencer of such a forgotten store starts first after a power cut, it can recover its ' +
  'outdated chain and cause a fork. To prevent that, ' +
  'delete the old stores afterwards or move them to an archive, and run SAVE on every Redis node';

export type RosterSeat = Seat & { id: string };

/** Marks the stores that a command forgets, so that they cannot recover alone after a power cut. */
export interface StoreMarks {
  /** Returns those that can be marked from this host. */
  findMarkable(stores: readonly RosterSeat[]): Promise<RosterSeat[]>;
  /** Returns those that could not be marked after all, as on a full disk. */
  mark(stores: readonly RosterSeat[]): RosterSeat[];
}

export function describeMark({ dir }: Seat): string {
  return `${dir} will be marked, so that it never recovers alone`;
}

/** Returns a warning for each store that could not be marked. */
export function markOrWarn(marks: StoreMarks | undefined, stores: readonly RosterSeat[]): string[] {
  return (marks?.mark(stores) ?? []).map(
    (store) => `${describeRosterStore(store)} could not be marked as forgotten. ${FORK_REMEDIES}`,
  );
}

/** A copy of a store remembers production's stores, and a recovery on other servers forgets those too. */
const IF_DRILL = "In a restore drill, leave production's stores and nodes as they are";

/** A copy may have its original's path, or may have been made only to read all stores on one host. */
const IF_COPIES =
  'some of the stores that were read count as copies. Start each sequencer on either the copy or the original, ' +
  'which then registers as a new store. Keep that directory, even if the next warning names its path';

/** For a recovery of every lane, which forgets each store that neither runs nor is passed as the original. */
export function forgettingWarnings(known: KnownRoster | undefined, markable: readonly RosterSeat[]): string[] {
  if (known === undefined)
    return [
      'this recovery resets the list of stores that automatic recovery waits for (the roster), so ' +
        `every earlier store is forgotten. ${FORK_REMEDIES}. ${IF_DRILL}`,
    ];
  const forgotten = storesToForget(known);
  if (forgotten.length === 0) return [];
  const [risk] = forkWarnings(forgotten, { roster: known, posts: known.posts ?? [] }, markable);
  const names = namesText(forgotten.map(describeRosterStore));
  const forgets = `after this recovery, automatic recovery no longer waits for ${names}`;
  return [
    ...(known.originals?.length ? [IF_COPIES] : []),
    risk === undefined ? forgets : `${forgets}; ${risk}. ${IF_DRILL}`,
    ...markable.map(describeMark),
  ];
}

export interface ForgottenStores {
  /** The stores on the roster. */
  registered: (Seat & { id: string })[];
  /** The ids of the sequencers that have no absent store on it. */
  unregistered: string[];
  /** Where a backfill or a leader may be waiting for one of them. */
  lost: LostSequencer[];
}

/** Resolves the arguments of `seq store forget`. Throws for a name that is unknown, or whose sequencer runs. */
export function selectStores(
  seen: RosterReading,
  lanes: readonly LaneSequencers[],
  names: readonly string[],
): ForgottenStores {
  const hasRoster = isOn(seen.roster);
  // A roster also tells a backfill that is not running now, so only the waiting ones need a record.
  const lostOf = (ids: readonly string[]): LostSequencer[] =>
    lanes.flatMap(({ found, stopped, awaited }) =>
      [...new Set(ids)]
        .filter((id) => awaited.includes(id) || (!hasRoster && stopped.includes(id)))
        .map((id) => ({ id, found })),
    );
  const isAbsent = (id: string): boolean => absentStores(seen).some(({ name }) => name === id);
  const unregistered = [...new Set(lostOf(names).map(({ id }) => id))].filter((id) => !isAbsent(id));
  const others = names.filter((name) => !unregistered.includes(name));
  const unknown = others.find(
    (name) => !isAbsent(name) && !seen.roster.stores.has(name) && !seen.roster.gone.has(name),
  );
  if (!hasRoster && seen.trouble === '' && unknown !== undefined) throw notStopped(unknown, lanes);
  const registered = others.length === 0 && names.length > 0 ? [] : requireAbsent(seen, others);
  // The record names a sequencer, so it would also end the holding of blocks for another store of that sequencer.
  const remaining = [...seen.roster.stores].filter(([id]) => !registered.some((one) => one.id === id));
  const storeless = registered.map(({ name }) => name).filter((id) => !remaining.some(([, { name }]) => name === id));
  return { registered, unregistered, lost: lostOf([...unregistered, ...storeless]) };
}

/** Scripts rely on this code for every name that a cluster without automatic recovery refuses. */
function notStopped(id: string, lanes: readonly LaneSequencers[]): SeqError {
  return new SeqError({
    code: 'STORE_NOT_FOUND',
    exit: EXIT.notFound,
    message: lanes.some(({ running }) => running.includes(id))
      ? `${id} is running or has just stopped; stop it, and wait until seq status shows that`
      : `no stopped sequencer named ${id} is known`,
    why: 'without automatic recovery, a store is named by the id of its stopped sequencer',
    changed: 'nothing',
    next: [seq('store forget', { 'dry-run': true })],
  });
}

/** The stores that these identities or ids of sequencers mean. Throws for one that is unknown, or runs. */
function requireAbsent(seen: RosterReading, names: readonly string[]): (Seat & { id: string })[] {
  const absent = absentStores(seen);
  const isMeant = (name: string) => (seat: Seat & { id: string }) => seat.id === name || seat.name === name;
  const wrong = names.find((name) => !absent.some(isMeant(name)) && !seen.roster.gone.has(name));
  if (wrong === undefined && seen.trouble === '')
    return absent.filter((seat) => names.some((name) => isMeant(name)(seat)));
  const runs = [...seen.roster.stores].some(([id, seat]) => isMeant(wrong ?? '')({ id, ...seat }));
  const [code, exit, message] = seen.trouble
    ? ([
        'NO_QUORUM',
        EXIT.noQuorum,
        `the list of stores for automatic recovery (the roster) cannot be read: ${seen.trouble}`,
      ] as const)
    : runs
      ? ([
          'STORE_LOCKED',
          EXIT.precondition,
          `the sequencer of ${wrong} is running or has just stopped; stop it, and wait ${STORE_LIVENESS_MS / 1000} s`,
        ] as const)
      : (['STORE_NOT_FOUND', EXIT.notFound, `automatic recovery knows no store or sequencer named ${wrong}`] as const);
  const why =
    'a store can be forgotten only if it is registered for automatic recovery and its sequencer is ' + 'stopped';
  throw new SeqError({
    code,
    exit,
    message,
    why,
    changed: 'nothing',
    next: [seq('store forget', { 'dry-run': true })],
  });
}

/**
 * The operator's word that these stores never lead again. Without them, the stores that run may form a roster.
 * `members`: the nodes may have forgotten stores, so every store but these must join anew.
 */
export async function forgetStores(
  at: RosterAt & LaneAccess,
  ids: readonly string[],
  { known = {}, members }: { known?: Partial<Roster>; members?: readonly string[] } = {},
): Promise<RosterReading> {
  const change: Partial<Roster> = { gone: new Set(ids), least: await headsOnNodes(at) };
  if (members !== undefined) {
    const { cluster, configuration } = await findLane(at, DEFAULT_LANE);
    change.confirmed = { generation: generationOf(cluster), epoch: 0, turn: 0, ...configuration?.version, members };
  }
  return changeRoster(at, (roster) => merged(merged(roster, known), change), { founds: true });
}

/** The posts of the cluster that the nodes name, or else the given stores. */
export function heartbeatsForRecovery(
  at: RegistryNodes,
  cluster: string,
  stores: readonly LocalStoreFolder[],
): Promise<RosterReading> {
  const id = idForRecovery(cluster, stores);
  const trusted = recordsIn(stores).flatMap((one) => (one.cluster === id ? one.post : []));
  return new RosterHeartbeats(id, at).exchange(at.nodes, undefined, { trusted });
}

function idForRecovery(cluster: string, stores: readonly LocalStoreFolder[]): string {
  return clusterIdOf(cluster) || (recordsIn(stores)[0]?.cluster ?? '');
}

function recordsIn(stores: readonly LocalStoreFolder[]): { cluster: string; post: Post }[] {
  return stores.flatMap(({ roster }) => parseMembership(roster) ?? []);
}

/** The roster that the nodes and these stores know, for a person's recovery. Undefined when there is none. */
export function rosterForRecovery(
  seen: RosterReading,
  cluster: string,
  stores: readonly LocalStoreFolder[],
): KnownRoster | undefined {
  const id = idForRecovery(cluster, stores);
  const given = recordsIn(stores).flatMap((one) => (one.cluster === id ? one.post : []));
  const union = given.reduce((all, post) => merged(all, post.roster), seen.roster);
  const roster = withSeats(union, seatsIn([...given, ...seen.posts]));
  if (roster.switched === 0 && roster.confirmed.generation === 0) return undefined;
  const absent = new Set(absentStores({ roster, posts: seen.posts }).map((one) => one.id));
  const present = [...roster.stores].filter(([store]) => !absent.has(store) || given.some((post) => post.id === store));
  const others = [...(isOn(roster) ? roster.stores : [])]
    .filter(([store]) => !given.some((post) => post.id === store))
    .map(([store, seat]) => ({
      id: store,
      text: describeRosterStore({ id: store, ...seat }),
      seat,
      isRunning: !absent.has(store),
      isReplaced: present.some(([other, { host, dir }]) => other !== store && host === seat.host && dir === seat.dir),
    }));
  const members = [...given, ...seen.posts].flatMap((post) => (isMember(post, roster) ? post.id : []));
  const heard = [...given, ...seen.posts.filter(({ isLive }) => isLive)].filter((post) => isMember(post, roster));
  const isEveryMemberAway = heard.length === 0 && others.some(({ isRunning }) => !isRunning);
  const copies = recordsIn(stores.filter(({ isCopy }) => isCopy)).flatMap(({ post }) => {
    const seat = roster.stores.get(post.id);
    return seat ? describeRosterStore({ id: post.id, ...seat }) : [];
  });
  const isCurrent = isOn(roster) && heard.length > 0;
  return {
    ...roster,
    others,
    members: [...new Set(members)],
    posts: seen.posts,
    isEveryMemberAway,
    isCurrent,
    copies,
    // Also while the roster is off: after an interrupted `cluster set --auto-recover`, lanes still require membership.
    originals: originalsOf(stores, { ...seen, roster }),
  };
}

function originalsOf(stores: readonly LocalStoreFolder[], { roster, posts }: RosterReading): (Seat & { id: string })[] {
  const given = stores.flatMap((store) =>
    recordsIn([store]).map(({ post }) => ({ id: post.id, isCopy: startsAsCopy(store) })),
  );
  const running = posts.flatMap(({ id, isLive, hasStopped }) => (isLive && !hasStopped ? { id, isCopy: false } : []));
  const replaced = replacedByCopies([...given, ...running]);
  return [...roster.stores].flatMap(([id, seat]) => (replaced.includes(id) ? { id, ...seat } : []));
}

/** A store whose journal loss was accepted is marked as a copy at its next start. */
function startsAsCopy(store: LocalStoreFolder): boolean {
  return store.isCopy === true || store.chainOf(store.lanes[0] ?? DEFAULT_LANE)?.isLossAccepted === true;
}

/**
 * An operator has recovered the cluster, and has done without some stores (`storesToForget`). After the
 * loss of everything, the first store that starts forms a new roster. `confirms` is false if no loss was accepted. A
 * member that the plan did not know then stays a member, so that it can report a fork. `isRosterUsed`: a recovered lane
 * requires membership, whether or not the default lane does.
 */
export async function rosterAfterRecovery(
  access: LaneAccess,
  known: KnownRoster | undefined,
  { confirms, isRosterUsed }: { confirms: boolean; isRosterUsed: boolean },
): Promise<void> {
  const home = await findLane(access, DEFAULT_LANE);
  if (home.configuration === null || !(isRosterUsed || home.configuration.settings.autoRecover)) return;
  // Bounds and forks are left out, so that the command does not wait until the stores have synced them.
  const { members = [], bounds: _bounds, forks: _forks, ...roster } = known ?? { switched: 1 };
  // A store learns who is forgotten only together with the generation that has forgotten them. If this is a drill,
  // production then recognises that store's roster as foreign (I17).
  const { configuration } = home;
  const recovered = {
    generation: generationOf(home.cluster),
    ...configuration.version,
    config: configurationText(configuration),
  };
  await using nodes = await openFound(access, home);
  const at = { ...access, cluster: home.cluster, nodes };
  await forgetStores(at, known ? storesToForget(known).map(({ id }) => id) : [], {
    known: { ...roster, home: recovered },
    ...(confirms && { members }),
  });
}

/** An operator has recovered these lanes, and so has chosen a side of each fork in them. */
export async function resolveForks(
  access: LaneAccess,
  known: KnownRoster | undefined,
  lanes: readonly string[],
): Promise<void> {
  const change = known && resolvingForks(known, lanes);
  if (!change?.forks.size) return;
  const home = await findLane(access, DEFAULT_LANE);
  await using nodes = await openFound(access, home);
  const posts = new RosterHeartbeats(clusterIdOf(home.cluster), access);
  await posts.exchange(nodes, operatorPost(merged((await posts.exchange(nodes)).roster, change)));
}
