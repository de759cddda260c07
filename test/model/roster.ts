// Is recovery without a person safe (docs/PROTOCOL.md section 8, I16)? Random histories of stores that join, lead, leave,
// are copied, move, crash, return and recover, on two sets of servers that answer for the same addresses and lose their memory at any
// time. The stores decide by the shipped rules (protocol/roster.ts). A generation on one set of servers is taken to be
// safe in itself: the other models check that. Posts are read late, and any old post may be read again.
// Checked: no height of a lane is acknowledged twice, every recovery begins with all that was acknowledged, and after a
// move every store that was read may lead.
import * as shipped from '../../src/core/protocol/roster.js';
import type { Call, Membership, Post } from '../../src/core/protocol/roster.js';
import { Prng } from '../sim/random.js';

export type Rules = Pick<
  typeof shipped,
  'merged' | 'isMember' | 'hasJoined' | 'mayLead' | 'answering' | 'answersTo' | 'recovererOf' | 'replacedByCopies'
> & {
  /** What the host does around the rules (host/auto-recovery). A mutant leaves one out. */
  syncsAnswer: boolean;
  copyIsNew: boolean;
  returnIsJoining: boolean;
  keepsLeast: boolean;
  recoversOnce: boolean;
  followsAsMember: boolean;
};

export const RULES: Rules = {
  ...shipped,
  syncsAnswer: true,
  copyIsNew: true,
  returnIsJoining: true,
  keepsLeast: true,
  recoversOnce: true,
  followsAsMember: true,
};

const LANES = ['a', 'b'];
const STEPS = 250;
const CALM_STEPS = 40;
/** Enough for every running store to join, although old posts are read again. */
const SETTLING_TURNS = 12;

/** A chain is the list of its blocks' names. */
type Chain = readonly string[];

interface Servers {
  lanes: Map<string, { generation: number; chain: Chain }>;
  /** Every post that they have carried since they last lost their memory. */
  posts: Post[];
  founding: boolean;
}

interface Store {
  disk: Membership;
  own: Membership;
  chains: Map<string, Chain>;
  at: Servers;
  /** It was away when an operator confirmed the roster. */
  isAway?: boolean;
  /** Lost in a crash. */
  share?: { call: Call; answer: shipped.Answer; begun: Set<string> } | undefined;
}

export interface RosterRun {
  /** '' when all is well. */
  violation: string;
  recoveries: number;
}

export function runRoster(seed: number, rules: Rules = RULES): RosterRun {
  const prng = new Prng(seed, 'roster');
  const lanes = new Map(LANES.map((lane) => [lane, { generation: 1, chain: [] }]));
  const sets: Servers[] = [
    { lanes, posts: [], founding: true },
    { lanes: new Map(), posts: [], founding: false },
  ];
  const acknowledged = new Map<string, Chain>(LANES.map((lane) => [lane, []]));
  const calls: Call[] = [];
  const run = { violation: '', recoveries: 0 };
  let count = 0;
  let confirmation: Post | undefined;

  const newcomer = ({ round, roster }: Pick<Membership, 'round' | 'roster'>): Membership => {
    const id = `${prng.hex(1)}${count++}`;
    const stores = new Map([[id, { name: id, host: '', dir: '' }]]);
    return { id, joined: false, round, roster: rules.merged(roster, { stores }) };
  };
  const keep = (store: Store, next: Membership): void => {
    store.own = next;
    store.disk = rules.syncsAnswer ? next : { ...next, roster: { ...next.roster, givenUp: new Map() } };
  };
  const fresh = (): Store => {
    const own = newcomer({ round: 1, roster: { ...shipped.EMPTY_ROSTER, switched: 1 } });
    return { own, disk: own, chains: new Map(), at: sets[0]! };
  };
  const stores = [fresh(), fresh()];

  /** One post of each store that has posted: as a rule its newest. */
  const read = ({ posts }: Servers): Post[] =>
    [...new Set(posts.map(({ id }) => id))].map((id) => {
      const all = posts.filter((post) => post.id === id);
      return prng.chance(0.8) ? all.at(-1)! : prng.pick(all);
    });

  function exchange(store: Store): Post[] {
    store.at.posts.push({ ...store.own, lost: [], doubts: new Map(), answer: store.share?.answer });
    const posts = [...read(store.at), ...(store.isAway ? [confirmation!] : [])];
    store.isAway = false;
    const roster = posts.reduce((all, post) => rules.merged(all, post.roster), store.own.roster);
    let next = { ...store.own, roster, joined: rules.isMember(store.own, roster) };
    if (!next.roster.gone.has(next.id)) next.joined ||= rules.hasJoined(next, posts, store.at.founding);
    else next = rules.returnIsJoining ? newcomer(next) : { ...newcomer(next), joined: true };
    keep(store, next);
    return posts;
  }

  function lead(store: Store, lane: string): void {
    const there = store.at.lanes.get(lane);
    if (there === undefined) return;
    const isMember = rules.mayLead(store.own, lane, there.generation);
    if (!isMember && (rules.followsAsMember || !begins(there.chain, acknowledged.get(lane)!))) return;
    // A follower acknowledges what the nodes have. For a member, leading includes that.
    const chain = isMember ? [...there.chain, `${count++}`] : there.chain;
    store.at.lanes.set(lane, { ...there, chain });
    // A block may reach the nodes and never the store.
    if (prng.chance(0.2)) return;
    store.chains.set(lane, chain);
    keep(store, { ...store.own, round: Math.max(store.own.round, there.generation) });
    if (!begins(chain, acknowledged.get(lane)!))
      run.violation = `lane ${lane} has forked in generation ${there.generation}`;
    acknowledged.set(lane, chain);
  }

  function call(store: Store): void {
    const round = 1 + Math.max(store.own.round, ...exchange(store).map((post) => post.round));
    const some = prng.chance(0.7) ? LANES : [prng.pick(LANES)];
    calls.push({ id: `${count++}`, round, lanes: some, stores: [...store.own.roster.stores.keys()] });
  }

  function answer(store: Store): void {
    const called = prng.chance(0.8) ? calls.at(-1) : calls.at(-2);
    const next = called && called.id !== store.share?.call.id && rules.answering(store.own, called);
    if (!next) return;
    keep(store, next);
    const headOf = (lane: string) => ({
      cluster: '',
      height: store.chains.get(lane)?.length ?? 0,
      hash: '',
      config: '',
    });
    const heads = new Map(called.lanes.map((lane) => [lane, headOf(lane)]));
    store.share = {
      call: called,
      answer: { call: called.id, joined: next.joined, heads, registry: [], done: false },
      begun: new Set(),
    };
    store.at.posts.push({ ...store.own, lost: [], doubts: new Map(), answer: store.share.answer });
  }

  function recover(store: Store, lane: string): void {
    const answers = store.share && rules.answersTo(store.share.call, exchange(store));
    if (!answers || !store.share!.call.lanes.includes(lane) || rules.recovererOf(lane, answers) !== store.own.id)
      return;
    const { call: called, begun } = store.share!;
    const chain = store.chains.get(lane) ?? [];
    const isTaken = (store.at.lanes.get(lane)?.generation ?? 0) >= called.round;
    if (isTaken || (rules.recoversOnce && begun.has(lane))) return;
    if (rules.keepsLeast && (store.own.roster.least.get(lane)?.height ?? 0) > chain.length) return;
    begun.add(lane);
    store.at.lanes.set(lane, { generation: called.round, chain });
    // A generation that a later round has given up meanwhile is never led.
    const isLed = stores.some(({ own, isAway }) => !isAway && shipped.mayLead(own, lane, called.round));
    if (isLed && !begins(chain, acknowledged.get(lane)!))
      run.violation = `generation ${called.round} of lane ${lane} lacks a block`;
    run.recoveries += 1;
  }

  function leave(store: Store): void {
    const least = new Map([...store.chains].map(([lane, { length }]) => [lane, { generation: 1, height: length }]));
    keep(store, {
      ...store.own,
      joined: false,
      roster: rules.merged(store.own.roster, { gone: new Set([store.own.id]), least }),
    });
    store.share = undefined;
    store.at.posts.push({ ...store.own, lost: [], doubts: new Map() });
  }

  /**
   * `cluster set --auto-recover off` and `on`. The posts may have been lost meanwhile, and a new store may have started.
   * The operator's word is true: a store that is away comes back to servers that show the confirmation.
   */
  function confirm(at: Servers): void {
    const isHealthy = LANES.every((lane) => {
      const there = at.lanes.get(lane);
      if (there === undefined || !begins(there.chain, acknowledged.get(lane)!)) return false;
      return stores.every(
        ({ own }) => own.round <= there.generation && !shipped.isGivenUp(own.roster, lane, there.generation),
      );
    });
    if (!isHealthy) return;
    if (prng.chance(0.7)) at.posts = [];
    for (const store of stores) Object.assign(store, { share: undefined, isAway: store.isAway || prng.chance(0.9) });
    stores.push(fresh());
    const running = stores.filter(({ isAway }) => !isAway);
    const known = [...at.posts, ...running.map(({ own }) => own)].reduce(
      (all, one) => rules.merged(all, one.roster),
      shipped.EMPTY_ROSTER,
    );
    const roster = rules.merged(known, {
      confirmed: { generation: 1, epoch: count++, turn: 0, members: [] },
      gone: new Set([...known.stores.keys()].filter((id) => !running.some(({ own }) => own.id === id))),
      least: new Map([...at.lanes].map(([lane, { chain }]) => [lane, { generation: 1, height: chain.length }])),
    });
    confirmation = { id: 'operator', joined: false, round: 0, roster, lost: [], doubts: new Map() };
    at.founding = true;
    for (let turn = 0; turn < 3; turn++)
      for (const store of running) exchange(Object.assign(store, { at, isAway: true }));
  }

  function copy(store: Store): Store {
    const own = rules.copyIsNew ? newcomer(store.disk) : store.disk;
    stores.push({ own, disk: own, chains: new Map(store.chains), at: prng.pick(sets) });
    return stores.at(-1)!;
  }

  /**
   * Everything stops, and an operator recovers from all stores, most of them copied. As in `confirm`, an original returns
   * to servers that show the confirmation.
   */
  function move(at: Servers): void {
    const read = stores.map((store) => ({ store, id: store.disk.id, isCopy: prng.chance(0.8) }));
    const disks = stores.map(({ disk }) => disk);
    const known = disks.reduce((all, { roster }) => rules.merged(all, roster), shipped.EMPTY_ROSTER);
    const generation = 2 + Math.max(...disks.map(({ round }) => round));
    for (const servers of sets) Object.assign(servers, { lanes: new Map(), posts: [], founding: servers === at });
    for (const lane of LANES) {
      const chains = stores.map((store) => store.chains.get(lane) ?? []);
      at.lanes.set(lane, { generation, chain: chains.sort((a, b) => b.length - a.length)[0]! });
    }
    const members = disks.flatMap((disk) => (rules.isMember(disk, known) ? disk.id : []));
    const roster = rules.merged(known, {
      confirmed: { generation, epoch: 0, turn: 0, members },
      gone: new Set(rules.replacedByCopies(read)),
      least: new Map([...at.lanes].map(([lane, { chain }]) => [lane, { generation: 1, height: chain.length }])),
    });
    confirmation = { id: 'operator', joined: false, round: 0, roster, lost: [], doubts: new Map() };
    for (const store of stores) Object.assign(store, { own: store.disk, share: undefined, isAway: true });
    const running = read.map(({ store, isCopy }) => (isCopy ? copy(store) : store));
    // A starting sequencer opens its chains in the generation that the nodes show.
    for (const store of running) keep(store, { ...store.own, round: generation });
    for (let turn = 0; turn < SETTLING_TURNS; turn++)
      for (const store of running) exchange(Object.assign(store, { at, isAway: true }));
    if (!running.every(({ own }) => rules.mayLead(own, LANES[0]!, generation)))
      run.violation = 'a moved store never leads';
  }

  for (let step = 0; step < STEPS && run.violation === ''; step++) {
    // A third of the histories begin calmly, and have a confirmation before the faults.
    const confirms = seed % 3 === 2;
    const isCalm = confirms && step < CALM_STEPS;
    const store = prng.pick(stores);
    const lane = prng.pick(LANES);
    const dice = prng.int(0, isCalm ? 43 : 99);
    if (confirms && step % 100 === CALM_STEPS / 2) confirm(isCalm ? sets[0]! : prng.pick(sets));
    else if (seed % 6 === 1 && step === CALM_STEPS) move(prng.pick(sets));
    else if (store.isAway) void (!isCalm && dice < 10 && exchange(store));
    else if (dice < 24) exchange(store);
    else if (dice < 44) lead(store, lane);
    else if (dice < 48) call(store);
    else if (dice < 66) answer(store);
    else if (dice < 84) recover(store, lane);
    else if (dice < 92) store.at = prng.pick(sets);
    else if (dice < 94) Object.assign(prng.pick(sets), { lanes: new Map(), posts: [], founding: false });
    else if (dice < 97) Object.assign(store, { own: store.disk, share: undefined });
    else if (dice < 98) leave(store);
    else if (stores.length < 4) void (dice < 99 ? stores.push(fresh()) : copy(store));
  }
  return run;
}

function begins(chain: Chain, start: Chain): boolean {
  return start.every((block, at) => chain[at] === block);
}
