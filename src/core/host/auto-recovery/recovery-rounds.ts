// Recovery without a person (docs/PROTOCOL.md section 8). When every store of the roster sees that a quorum is lost,
// the one with the lowest identity calls a round. Each store stops the lanes, gives their generation up on its disk,
// and posts its heads. With all answers, the store that has the highest head of a lane runs the plan of
// `seq cluster recover` for it. Nothing here is remembered across a restart but what was given up.
import { backoffMs } from '../../protocol/backoff.js';
import { SeqError } from '../../errors/errors.js';
import { ProgressLog } from '../../base/progress-log.js';
import { HOST_TIMES } from '../../timings/times.js';
import { withTombstones } from '../../ports/tombstones.js';
import type { LocalStoreFolder } from '../../change/recovery/read-store.js';
import type { LaneText } from '../../protocol/types.js';
import { findLane, memberViews, type FoundLane } from '../../nodes/discovery/find-lane.js';
import { namesText } from '../../text/names-text.js';
import { mapConcurrently } from '../../base/concurrency.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import {
  checkedHeadsOf,
  headsOf,
  recoverAutomatically,
  handOldMembersToLeader,
} from '../../change/recovery/automatic-recovery.js';
import { entriesOf } from '../../fleet/entries.js';
import { clusterIdOf, generationOf } from '../../format/chain/generation.js';
import { absentStores, describeRosterStore, type RosterReading } from '../../nodes/records/roster-heartbeats.js';
import { quorumOf } from '../../protocol/quorum.js';
import {
  answering,
  answersTo,
  isOn,
  recovererOf,
  type Answer,
  type Call,
  type Head,
  type Post,
  type Roster,
} from '../../protocol/roster.js';
import type { HostParts } from '../lane-source.js';
import type { RosterStore } from '../ports.js';
import type { RosterDefaultLane } from './roster-default-lane.js';
import type { OwnMembership } from './own-membership.js';
import { generationShown, membersLeftBehind, laneQuorumStateOf } from './lane-quorum-state.js';

/** What a lane's sequencer calls a node that answers and does not count. */
const FORGETFUL: readonly string[] = ['pristine', 'wiped', 'restarted', 'damaged', 'admitting'];

const MAX_POSTED_TOMBSTONES = 2000;

export const NO_ROSTER =
  'this store does not have the list of stores for automatic recovery yet; start a sequencer that has run before';
export const NO_MEMBER =
  'no running store is registered for automatic recovery; start the sequencer of one that is, or if none is left, ' +
  'run seq cluster recover';

/** This store's part in the last call that it has answered. */
interface Share {
  call: Call;
  answer: Answer;
  /**
   * The answer is posted only while its call is, and always whole. A caller that was merely slow would take an answer
   * without heads for that of an empty store.
   */
  isCalled: boolean;
  /** Of all stores, once they are there. */
  answers: Map<string, Answer> | null;
  retryAt: number;
}

interface RoundsParts {
  cluster: string;
  store: RosterStore;
  own: OwnMembership;
  home: RosterDefaultLane;
  /** Waits for answers of the nodes, and renews the post meanwhile. */
  renewing<T>(asking: Promise<T>): Promise<T>;
}

export class RecoveryRounds {
  private lost: string[] = [];
  /** The highest generation that a node shows of the lost lanes. */
  private shown = 0;
  private lostAt = 0;
  /** By lane: since when it has been `short`. */
  private shortSince = new Map<string, number>();
  private call: Call | undefined;
  private share: Share | undefined;
  private doubts = new Map<string, string>();
  private heads: Post['heads'];
  private failure: string | undefined;
  private progress: ProgressLog | undefined;
  private working: Promise<void> | null = null;
  private surveyed = { key: '', nextAt: 0, isCalm: false };
  private calls = { count: 0, nextAt: 0 };
  private told = '';

  constructor(
    private readonly host: HostParts,
    private readonly parts: RoundsParts,
  ) {}

  get heartbeatFields(): Pick<Post, 'lost' | 'call' | 'answer' | 'doubts' | 'heads' | 'failure' | 'progress'> {
    const { lost, call, doubts, heads, failure } = this;
    return { lost, call, answer: this.answered, doubts, heads, failure, progress: this.progress?.latest };
  }

  private get answered(): Answer | undefined {
    return this.share?.isCalled ? this.share.answer : undefined;
  }

  /** A recovery is near or under way, so the stores should hear of each other quickly. */
  get isUrgent(): boolean {
    return this.call !== undefined || this.answered?.done === false || (this.lost.length > 0 && this.told === '');
  }

  /** Resolves when no recovery of this process writes any more. */
  async ended(): Promise<void> {
    await this.working;
  }

  async turn(seen: RosterReading, over: AbortSignal): Promise<void> {
    const { own } = this.parts;
    const [first] = [...own.now.roster.stores.keys()].sort();
    const live = seen.posts.filter(({ id, isLive }) => isLive && own.now.roster.stores.has(id));
    if (this.call !== undefined && (first !== own.now.id || this.isOver(this.call, live))) this.call = undefined;
    const call = first === own.now.id ? this.call : live.find(({ id }) => id === first)?.call;
    if (this.working === null && call !== undefined && call.id !== this.share?.call.id) await this.answer(call);
    if (this.working === null && this.share !== undefined) this.work(this.share, call, live, over);
    if (call !== undefined || this.working !== null) return void (this.surveyed.key = '');
    await this.parts.renewing(this.survey(live));
    this.logWaitReason(seen);
    if (first === own.now.id) this.callRound(live);
  }

  /** All have done their share, or one of them never will. */
  private isOver({ id, round, stores }: Call, live: readonly Post[]): boolean {
    const { roster } = this.parts.own.now;
    if (live.length !== roster.stores.size || live.length !== stores.length || !isOn(roster)) return true;
    if (live.some((post) => !stores.includes(post.id) || (post.round >= round && post.answer?.call !== id)))
      return true;
    const answers = live.map(({ answer }) => (answer?.call === id ? answer : undefined));
    return answers.every((one) => one?.done) || answers.every((one) => one?.joined === false);
  }

  private callRound(live: readonly Post[]): void {
    const { clock, random } = this.host.ports;
    const { own, home } = this.parts;
    const { roster, round } = own.now;
    const now = clock.now();
    if (this.lost.every((lane) => live.some(({ doubts }) => doubts.has(lane))) || now < this.calls.nextAt) return;
    // One store alone may be looking at the wrong servers, and what is given up cannot be taken back.
    if (live.filter(({ lost }) => lost.length > 0).length < roster.stores.size) return;
    if (!isOn(roster) || !live.some(({ joined }) => joined)) return;
    const isNodeAway = memberViews(home.found).length < home.found.members.length;
    if (isNodeAway && now < this.lostAt + HOST_TIMES.recovery.lastNodeMs) return;
    const highest = Math.max(round, this.shown, ...live.map((post) => post.round));
    const givenUp = this.lost.reduce((most, lane) => Math.max(most, roster.givenUp.get(lane) ?? 0), highest);
    this.call = { id: random.hex(4), round: givenUp + 1, lanes: this.lost, stores: [...roster.stores.keys()] };
    this.calls.nextAt = now + backoffMs(HOST_TIMES.recovery.calls, (this.calls.count += 1));
  }

  private async answer(call: Call): Promise<void> {
    const { own, store } = this.parts;
    const next = answering(own.now, call);
    if (next === null) return;
    await own.keep(next);
    // A follower stops, too: it would hand readers blocks that come after the head that is reported.
    await this.host.stopGivenUp();
    const answer = {
      call: call.id,
      joined: next.joined,
      heads: checkedHeadsOf(store.folder(), call.lanes),
      done: false,
    };
    const registry = call.lanes.includes('') ? entriesToPost(store.folder(), call.lanes) : [];
    this.share = { call, answer: { ...answer, registry }, isCalled: true, answers: null, retryAt: 0 };
    this.doubts = new Map();
    const text =
      `this sequencer has stopped ${lanesText(call.lanes)} so that automatic recovery can start (new ` +
      `generation ${call.round})`;
    this.host.ports.log.line('warn', `a quorum of nodes has restarted or lost its data; ${text}`, {
      event: 'recovery',
    });
  }

  /** Recovers this store's lanes beside the turns: the others must see that it still runs. */
  private work(share: Share, call: Call | undefined, live: readonly Post[], over: AbortSignal): void {
    const { own, store, home, cluster } = this.parts;
    const { settings, ports } = this.host;
    share.isCalled = call?.id === share.call.id;
    if (share.isCalled) share.answers ??= answersTo(share.call, live);
    // A doubt ends with its cause. Without doubts the lanes are called again.
    if (share.answer.done && hasChanged(share, own.now.roster, live, [...this.doubts.keys()])) this.doubts = new Map();
    const { answers } = share;
    if (answers === null || (share.answer.done && (this.doubts.size === 0 || ports.clock.now() < share.retryAt)))
      return;
    const mine = share.call.lanes.filter((lane) => recovererOf(lane, answers) === own.now.id);
    // A lane is tried again only while nothing was written for it: a generation is begun once.
    const lanes = share.answer.done ? [...this.doubts.keys()] : mine;
    const progress = (this.progress = new ProgressLog('recovery', ports));
    const recovering = recoverAutomatically({
      cluster,
      lanes,
      answers,
      call: share.call,
      own: own.now,
      folder: store.folder(),
      access: home.access,
      by: settings.id,
      peers: settings.peers,
      retention: settings.retention,
      random: ports.random,
      signal: over,
      beginPhase: progress.beginPhase,
      onDamage: (lane, text) =>
        ports.log.line('warn', `in ${lanesText([lane])}, ${text}`, { event: 'recovery', code: 'STORE_DAMAGED' }),
      http: { ...(ports.peerToken && { token: ports.peerToken() }), ...(ports.peerTls && { tls: ports.peerTls() }) },
    }).finally(() => progress.end());
    const finish = ({ recovered, doubts, failure }: Awaited<typeof recovering>): void => {
      const fields = { event: 'recovery', generation: share.call.round };
      const text =
        `recovered ${lanesText(recovered)} as generation ${share.call.round}, keeping every block from ` +
        'every store that is registered for automatic recovery';
      if (recovered.length > 0) ports.log.line('info', text, fields);
      if (failure !== '')
        ports.log.line('warn', `the recovery failed and will be retried: ${failure}`, fields, 'recovery');
      this.doubts = doubts;
      this.working = null;
      if (lanes.length > 0) this.failure = failure || undefined;
      share.answer = { ...share.answer, done: true };
      share.retryAt = ports.clock.now() + HOST_TIMES.recovery.doubtMs;
    };
    this.working = recovering.then(finish, (error: unknown) => {
      if (!over.aborted && !(error instanceof SeqError)) throw error;
      finish({ recovered: [], doubts: new Map(), failure: over.aborted ? '' : (error as SeqError).message });
    });
  }

  /** Asks the nodes about every lane, if anything suggests a loss. Starts lanes again that have been recovered. */
  private async survey(live: readonly Post[]): Promise<void> {
    const { own, home, cluster } = this.parts;
    const { lanes, ports, turns } = this.host;
    const named = live.flatMap(({ id, lost }) => (id === own.now.id ? [] : lost));
    const suspects = this.suspects();
    if (this.surveyed.isCalm && named.length === 0 && !suspects) return;
    const records = memberViews(home.found).map(({ cluster: its, admission, runId }) => [its, admission, runId]);
    const key = [live.length, named.length, suspects, ...records].join();
    if (key === this.surveyed.key && ports.clock.now() < this.surveyed.nextAt) return;
    const registry = await home.updateStoredRegistry();
    const names = [...new Set([...this.knownLanes(), ...named])];
    const found = await mapConcurrently(names, LANES_AT_ONCE, (lane) => findLane(home.access, lane));
    const states = new Map(found.map((one) => [one.lane, laneQuorumStateOf(one, cluster, own.now.roster)]));
    // A recovery that was broken off at its very end has not given the nodes the list of lanes back.
    if (registry === 'forgotten' && (names.length > 1 || this.parts.store.folder().tombstones?.newest(1).length))
      states.set('', 'lost');
    const now = ports.clock.now();
    const short = names.filter((lane) => states.get(lane) === 'short');
    this.shortSince = new Map(short.map((lane) => [lane, this.shortSince.get(lane) ?? now]));
    // The silent node may be gone for good, and without a quorum no leader can admit the node that has restarted.
    for (const [lane, since] of this.shortSince)
      if (now - since >= HOST_TIMES.recovery.silentNodeMs) states.set(lane, 'lost');
    const lost = home.isOtherCluster ? [] : found.filter(({ lane }) => states.get(lane) === 'lost');
    const whole = found.filter(({ lane }) => states.get(lane) === 'whole');
    const wasLost = new Set(this.lost);
    if (this.lost.length === 0) this.lostAt = now;
    if (lost.length < this.lost.length) turns.soon();
    if (lost.length === 0) this.calls = { count: 0, nextAt: 0 };
    this.lost = lost.map(({ lane }) => lane).sort();
    this.heads = lost.length === 0 ? undefined : withoutSettings(headsOf(this.parts.store.folder(), this.lost));
    if (lost.length === 0) this.failure = undefined;
    this.shown = lost.reduce((most, one) => Math.max(most, generationShown(one)), 1);
    this.doubts = new Map([...this.doubts].filter(([lane]) => this.lost.includes(lane)));
    const isOutdated = ({ lane, cluster: shown }: FoundLane): boolean =>
      lanes.get(lane) === undefined ? wasLost.has(lane) : lanes.get(lane)!.generation < generationOf(shown);
    lanes.restart(
      whole.filter(isOutdated).map(({ lane }) => lane),
      'the lane was recovered, and continues under a new cluster id (generation)',
    );
    await mapConcurrently(whole, LANES_AT_ONCE, (one) =>
      handOldMembersToLeader(one, membersLeftBehind(one), home.access, ports.random),
    );
    const { surveyMs, surveyLaneMs, calmMs } = HOST_TIMES.recovery;
    const nextAt = ports.clock.now() + (lost.length > 0 ? surveyMs : calmMs) + names.length * surveyLaneMs;
    this.surveyed = { key, nextAt, isCalm: lost.length + short.length === 0 && states.get('') !== 'unknown' };
  }

  /** By what this process knows anyway. */
  private suspects(): boolean {
    const { own, home, cluster } = this.parts;
    const { lanes } = this.host;
    const state = laneQuorumStateOf(home.found, cluster, own.now.roster);
    if (state === 'lost' || state === 'short' || membersLeftBehind(home.found).length > 0) return true;
    return (
      lanes.failed > 0 || lanes.running().some(({ lane }) => lane.isGivenUp || lacksQuorum(lane.sequencer.status()))
    );
  }

  /** The default lane, the open lanes of the registry, and those of this cluster that the store has. */
  private knownLanes(): string[] {
    const { store, cluster } = this.parts;
    const folder = store.folder();
    const listed = entriesOf(folder.registry?.entries ?? []);
    const stored = folder.lanes.filter((lane) => clusterIdOf(folder.chainOf(lane)?.cluster ?? '') === cluster);
    return ['', ...listed.keys(), ...stored].filter((lane) => (listed.get(lane)?.state ?? 'open') === 'open');
  }

  /** Logs what a recovery waits for: once, and again when the reason or the lanes that wait have changed. */
  private logWaitReason(seen: RosterReading): void {
    const { id, roster } = this.parts.own.now;
    const absent = absentStores({ roster, posts: seen.posts }).filter((one) => one.id !== id);
    const isLate = this.host.ports.clock.now() > this.lostAt + HOST_TIMES.recovery.tellMs;
    const hasMember = absent.length > 0 || seen.posts.some((post) => post.joined && roster.stores.has(post.id));
    const whyOff = roster.switched === 0 ? NO_ROSTER : 'automatic recovery is off';
    const obstacle = !isOn(roster) ? whyOff : hasMember ? '' : NO_MEMBER;
    const reasons = obstacle !== '' ? [obstacle] : [...absent.map(describeRosterStore), ...this.doubts.values()];
    const why = this.lost.length > 0 && isLate ? [...new Set(reasons)].slice(0, 5).join('; ') : '';
    const text = why && `the recovery of ${lanesText(this.lost)} waits: ${why}`;
    if (text !== '' && text !== this.told)
      this.host.ports.log.line('warn', text, { event: 'recovery', code: 'NO_QUORUM' });
    this.told = text;
  }
}

/**
 * A post must stay small. The recovering store has the older removed names itself, unless it was away for long. In
 * that case the other stores write them back afterwards (registry/removal-follower.ts).
 */
function entriesToPost({ registry, tombstones }: LocalStoreFolder, lanes: readonly string[]): LaneText[] {
  if (registry === undefined || tombstones === undefined) return registry?.entries ?? [];
  const entries = registry.entries.filter(({ name, text }) => tombstones.get(name)?.text !== text);
  const called = lanes.flatMap((lane) => tombstones.get(lane) ?? []);
  return withTombstones({ ...registry, entries }, [...called, ...tombstones.newest(MAX_POSTED_TOMBSTONES)]).entries;
}

/** A store has joined or left since the answers were given, or holds something else of these lanes now. */
function hasChanged(
  { call, answers }: Share,
  { stores }: Roster,
  live: readonly Post[],
  lanes: readonly string[],
): boolean {
  if (stores.size !== call.stores.length || call.stores.some((id) => !stores.has(id))) return true;
  return live.some(({ id, heads, lost }) =>
    lanes.some(
      (lane) => heads && lost.includes(lane) && heads.get(lane)?.hash !== answers?.get(id)?.heads.get(lane)?.hash,
    ),
  );
}

/** They would triple the post of a thousand lanes. */
function withoutSettings(heads: ReadonlyMap<string, Head>): Map<string, Head> {
  return new Map([...heads].map(([lane, head]) => [lane, { ...head, config: '' }]));
}

function lacksQuorum({ nodes }: { nodes: readonly { state: string }[] }): boolean {
  const out = nodes.filter(({ state }) => FORGETFUL.includes(state) || state === 'unknown' || state === 'refused');
  const isShort = nodes.length - out.length < quorumOf(nodes.length);
  return nodes.some(({ state }) => state === 'foreign' || (isShort && FORGETFUL.includes(state)));
}

function lanesText(lanes: readonly string[]): string {
  return namesText(lanes.map((lane) => lane || 'the default lane'));
}
