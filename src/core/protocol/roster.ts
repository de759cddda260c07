// The roster: the stores of all sequencers that may have led (docs/PROTOCOL.md section 8, "Automatic recovery").
// Nothing is acknowledged before one of them has it. So when every store of the roster has given up a generation and
// then reported its head, the highest of them has all that was acknowledged (I16). A roster only grows, and two rosters
// are merged whole, so whoever learns that a store is gone also learns everything that this store knew.
import { isEarlier, type Provenance } from './provenance.js';
import { MAX_NUMBER, type Hash, type Height, type LaneText } from './types.js';

/** Where a store is. Only for people. */
export interface Seat {
  /** The id of its sequencer. */
  name: string;
  host: string;
  dir: string;
}

/** A hold as an operator set or lifted it. The higher turn wins. */
interface KeptHold {
  turn: number;
  by: string;
  reason: string;
  /** By the operator's clock. 0: it was lifted. */
  untilMs: number;
}

/** When a configuration of the default lane was made. It grows also where the nodes have forgotten every post. */
interface HomeVersion {
  generation: number;
  epoch: number;
  turn: number;
}

/** Two chains of one lane (fork.ts). The lane stays stopped until an operator's recovery has chosen one. */
export interface Fork {
  /** The generation of the chain on the nodes, and its time. */
  generation: number;
  timeUs: string;
  /** The first height at which the chains differ. Without `isExact`, they may differ lower, too. */
  height: Height;
  isExact: boolean;
  /** The store with the highest known head of the other chain. */
  store: Seat & { id: string };
  head: { height: Height; hash: Hash };
  isResolved: boolean;
}

/** The head of a lane that had a quorum when the roster had this many `gone` stores and this `switched`. */
interface Bound {
  gone: number;
  switched: number;
  height: Height;
}

export interface Roster {
  /** By the store's identity. Without those that are gone. */
  stores: ReadonlyMap<string, Seat>;
  /** Identities that never lead again. A store that returns takes a new one. */
  gone: ReadonlySet<string>;
  /** By lane: no store leads this generation any more, or an older one. */
  givenUp: ReadonlyMap<string, number>;
  /** By lane: a store that is gone may have acknowledged blocks up to this height. A later generation wins. */
  least: ReadonlyMap<string, { generation: number; height: Height }>;
  /** By lane: replaces an unknown height in `least`. See `leastOf`. */
  bounds: ReadonlyMap<string, Bound>;
  forks: ReadonlyMap<string, Fork>;
  holds: ReadonlyMap<string, KeptHold>;
  /** The configuration of the default lane, for its members. */
  home: HomeVersion & { config: string };
  /**
   * The last time at which an operator began the roster anew, perhaps without knowing all its stores. Only `members`
   * stayed members then.
   */
  confirmed: HomeVersion & { members: readonly string[] };
  /** Raised when an operator turns automatic recovery on or off. Odd: it is on. That of a later `confirmed` wins. */
  switched: number;
  /** Raised by a command that waits until the stores have synced what it changed. */
  asked: number;
  /** A fence that a lock could have got lately, as decimal text. It outlives clocks that are set back (fence.ts). */
  fence: string;
}

/** What a store keeps about itself. It is posted on the nodes only after it was synced. */
export interface Membership {
  id: string;
  /** Every member knows of it, at least through others. Only then it may lead. */
  joined: boolean;
  /** The highest generation that it has answered a call for, or has a chain of. */
  round: number;
  roster: Roster;
}

/** The store with the lowest identity asks all to give up these lanes, which then go on in generation `round`. */
export interface Call {
  id: string;
  round: number;
  lanes: readonly string[];
  stores: readonly string[];
}

/** The head of one chain of a store, read after the store had given up its generation. */
export interface Head {
  cluster: string;
  height: Height;
  hash: Hash;
  config: string;
  /** Absent for a head that cannot be read, and in some stored heartbeats. */
  provenance?: Provenance | undefined;
  /** In an answer: whether the block at the head matches its hash. */
  isIntact?: boolean | undefined;
}

export interface Answer {
  call: string;
  /** It had joined when it answered. Only then its roster proved that the call leaves nobody out. */
  joined: boolean;
  heads: ReadonlyMap<string, Head>;
  /** Its copy of the lane registry. */
  registry: readonly LaneText[];
  /** It has recovered its share of the lanes, or cannot. */
  done: boolean;
}

/** What one store tells the others. */
export interface Post extends Membership {
  /** The lanes in which it sees no quorum. */
  lost: readonly string[];
  call?: Call | undefined;
  answer?: Answer | undefined;
  /** The lanes that it should recover and cannot, with the reason. */
  doubts: ReadonlyMap<string, string>;
  /** Why its last recovery was broken off, while lanes are still lost. */
  failure?: string | undefined;
  /** How far its running recovery is, once that takes long. */
  progress?: string | undefined;
  /** What it holds of the lost lanes, for an operator's plan. No round relies on it. */
  heads?: ReadonlyMap<string, Head> | undefined;
  /** The lanes in which it lacks blocks that a store that is gone may have acknowledged. */
  lacks?: readonly string[] | undefined;
  /** Its process has ended in order. The post stays young for a moment longer. */
  hasStopped?: boolean | undefined;
  /** Its sequencer's address, and what that lets the nodes retain. */
  runs?: { url: string; retainBlocks: number; retainBytes: number } | undefined;
}

export const EMPTY_ROSTER: Roster = {
  stores: new Map(),
  gone: new Set(),
  givenUp: new Map(),
  least: new Map(),
  bounds: new Map(),
  forks: new Map(),
  holds: new Map(),
  home: { generation: 0, epoch: 0, turn: 0, config: '' },
  confirmed: { generation: 0, epoch: 0, turn: 0, members: [] },
  switched: 0,
  asked: 0,
  fence: '0',
};

export function isOn({ switched }: Roster): boolean {
  return switched % 2 === 1;
}

/** Returns `own` itself when the other roster adds nothing. */
export function merged(own: Roster, change: Partial<Roster>): Roster {
  const other = { ...EMPTY_ROSTER, confirmed: own.confirmed, switched: own.switched, ...change };
  const gone = [...other.gone].every((id) => own.gone.has(id)) ? own.gone : new Set([...own.gone, ...other.gone]);
  const living = (stores: Roster['stores']): Roster['stores'] =>
    [...stores.keys()].some((id) => gone.has(id)) ? new Map([...stores].filter(([id]) => !gone.has(id))) : stores;
  const order = compared(other.confirmed, own.confirmed);
  const later = order > 0 ? other : own;
  const next: Roster = {
    gone,
    stores: union(living(own.stores), living(other.stores), () => 0),
    givenUp: union(own.givenUp, other.givenUp, (x, y) => x - y),
    least: union(own.least, other.least, (x, y) => x.generation - y.generation || x.height - y.height),
    bounds: union(own.bounds, other.bounds, (x, y) => x.gone - y.gone || x.switched - y.switched),
    forks: union(own.forks, other.forks, comparedForks),
    holds: union(own.holds, other.holds, (x, y) => x.turn - y.turn || x.untilMs - y.untilMs),
    home: compared(other.home, own.home) > 0 ? other.home : own.home,
    confirmed: later.confirmed,
    switched: order === 0 ? Math.max(own.switched, other.switched) : later.switched,
    asked: Math.max(own.asked, other.asked),
    fence: BigInt(other.fence) > BigInt(own.fence) ? other.fence : own.fence,
  };
  return (Object.keys(next) as (keyof Roster)[]).every((key) => next[key] === own[key]) ? own : next;
}

/**
 * A store can move, and only the store itself knows where it is now. `seats` are by the store's identity. Returns the
 * roster itself when it already has them.
 */
export function withSeats(roster: Roster, seats: readonly (readonly [string, Seat | undefined])[]): Roster {
  const moved = seats.flatMap(([id, seat]) => {
    const known = roster.stores.get(id);
    const isSame = known?.name === seat?.name && known?.host === seat?.host && known?.dir === seat?.dir;
    return known === undefined || seat === undefined || isSame ? [] : [[id, seat] as const];
  });
  return moved.length === 0 ? roster : { ...roster, stores: new Map([...roster.stores, ...moved]) };
}

/** Where each store says that it is. */
export function seatsIn(posts: readonly Membership[]): [string, Seat | undefined][] {
  return posts.map(({ id, roster }) => [id, roster.stores.get(id)]);
}

function compared(a: HomeVersion, b: HomeVersion): number {
  return a.generation - b.generation || a.epoch - b.epoch || a.turn - b.turn;
}

/** Forgotten stores may reuse a generation number, so the time decides which fork is the later one. */
function comparedForks(a: Fork, b: Fork): number {
  const later = Number(BigInt(a.timeUs) - BigInt(b.timeUs));
  return later || Number(a.isResolved) - Number(b.isResolved) || a.head.height - b.head.height;
}

function union<V>(own: ReadonlyMap<string, V>, other: ReadonlyMap<string, V>, compare: (x: V, y: V) => number) {
  const newer = [...other].filter(([key, value]) => !own.has(key) || compare(value, own.get(key)!) > 0);
  return newer.length === 0 ? own : new Map([...own, ...newer]);
}

/**
 * Whether a store is a member of `roster`, which knows at least what the store knows. One that joined before the last
 * confirmation, and is not named in it, may be unknown to all others.
 */
export function isMember({ id, joined, roster: its }: Membership, { gone, confirmed }: Roster): boolean {
  return joined && !gone.has(id) && (compared(its.confirmed, confirmed) >= 0 || confirmed.members.includes(id));
}

/**
 * Whether a newcomer has joined. Its roster has been merged with all these posts. Either a member has synced its
 * identity, or there is none to ask: then every store that it knows must have synced it. `founding`: its own post is on
 * q nodes that have forgotten nothing since an operator allowed a first roster, so of two founders one sees the other.
 */
export function hasJoined({ id, roster }: Membership, posts: readonly Membership[], founding: boolean): boolean {
  const knowing = posts.filter((post) => post.id !== id && roster.stores.has(post.id) && post.roster.stores.has(id));
  if (knowing.some((post) => isMember(post, roster))) return true;
  return (
    founding && [...roster.stores.keys()].every((other) => other === id || knowing.some((one) => one.id === other))
  );
}

/**
 * The store after it has left with these heads. A store that lags may be of a later generation than one that left
 * before it, so its head must not replace a higher one.
 */
export function leaving({ id, round, roster }: Membership, heads: Roster['least']): Membership {
  const least = new Map(
    [...heads].map(([lane, { generation, height }]) => [
      lane,
      { generation, height: Math.max(height, roster.least.get(lane)?.height ?? 0) },
    ]),
  );
  return { id, joined: false, round, roster: merged(roster, { gone: new Set([id]), least }) };
}

/**
 * The identities that an operator's recovery has read only in copies. A copy joins as a new store, and would wait for
 * its original forever, so the recovery forgets these.
 */
export function replacedByCopies(read: readonly { id: string; isCopy: boolean }[]): string[] {
  const originals = new Set(read.flatMap(({ id, isCopy }) => (isCopy ? [] : id)));
  return [...new Set(read.map(({ id }) => id))].filter((id) => !originals.has(id));
}

/** Also whether it may follow: a follower's store may be the only one with a block that it has acknowledged. */
export function mayLead({ id, joined, roster }: Membership, lane: string, generation: number): boolean {
  return joined && !roster.gone.has(id) && !isGivenUp(roster, lane, generation);
}

export function isGivenUp({ givenUp }: Roster, lane: string, generation: number): boolean {
  return generation <= (givenUp.get(lane) ?? -1);
}

/**
 * The store after it has answered the call; null when it must not. It answers one call for each generation, and none
 * that leaves out a store that it knows.
 */
export function answering(own: Membership, call: Call): Membership | null {
  const isWhole = [...own.roster.stores.keys()].every((id) => call.stores.includes(id));
  if (call.round <= own.round || !isWhole || !isOn(own.roster)) return null;
  const givenUp = new Map(call.lanes.map((lane) => [lane, call.round - 1]));
  return { ...own, round: call.round, roster: merged(own.roster, { givenUp }) };
}

/** The answers to a call, by store, once they are all there. Newcomers alone vouch for nothing. */
export function answersTo(call: Call, posts: readonly Post[]): Map<string, Answer> | null {
  const given = posts.filter(({ id, answer }) => call.stores.includes(id) && answer?.call === call.id);
  if (given.length < call.stores.length || !given.some(({ answer }) => answer!.joined)) return null;
  return new Map(given.map(({ id, answer }) => [id, answer!]));
}

/**
 * How far stores that are gone may have acknowledged blocks. That height is unknown for a lane that had no quorum when
 * a store was forgotten. A later quorum has every committed block, so its head is a bound until the next store goes.
 */
export function leastOf(roster: Roster, lane: string): { generation: number; height: Height } | undefined {
  const least = roster.least.get(lane);
  const bound = roster.bounds.get(lane);
  const isBounded =
    least?.height === MAX_NUMBER && bound?.gone === roster.gone.size && bound.switched === roster.switched;
  return isBounded ? { ...least, height: bound.height } : least;
}

/** Stores of every release stop a generation that is given up, so they all stop the forked lane. */
export function reportingFork(lane: string, fork: Fork): Partial<Roster> {
  return { forks: new Map([[lane, fork]]), givenUp: new Map([[lane, fork.generation]]) };
}

export function openForks({ forks }: Roster): Map<string, Fork> {
  return new Map([...forks].filter(([, { isResolved }]) => !isResolved));
}

export function resolvingForks(roster: Roster, lanes: readonly string[]): Pick<Roster, 'forks'> {
  const open = [...openForks(roster)].filter(([lane]) => lanes.includes(lane));
  return { forks: new Map(open.map(([lane, fork]) => [lane, { ...fork, isResolved: true }])) };
}

/** Whether a chain may lack blocks of a store that is gone. A later generation has had them, or has given them up. */
export function lacksBlocks(
  least: { generation: number; height: Height } | undefined,
  height: Height,
  provenances: readonly (Provenance | undefined)[],
): boolean {
  if (least === undefined || least.height <= height) return false;
  return !provenances.some((one) => one?.timeUs !== undefined && one.generation > least.generation);
}

/**
 * The one store that recovers a lane has its best head: of the latest proven generation, and then the highest. The
 * lane's name breaks a tie, so all share the work.
 */
export function recovererOf(lane: string, answers: ReadonlyMap<string, Answer>): string {
  const provenances = [...answers.values()].map(({ heads }) => heads.get(lane)?.provenance);
  const heightAt = (id: string): number => {
    const head = answers.get(id)!.heads.get(lane);
    return head === undefined || provenances.some((other) => isEarlier(head.provenance, other)) ? -1 : head.height;
  };
  const top = Math.max(...[...answers.keys()].map(heightAt));
  const highest = [...answers.keys()].filter((id) => heightAt(id) === top).sort();
  const chosen = highest[[...lane].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % highest.length]!;
  const headAt = (id: string): Head | undefined => answers.get(id)!.heads.get(lane);
  if (headAt(chosen)?.isIntact !== false) return chosen;
  // Only stores that report `isIntact` give up or take over a lane, so no two recover it.
  return highest.find((id) => headAt(id)?.isIntact && headAt(id)?.hash === headAt(chosen)?.hash) ?? chosen;
}
