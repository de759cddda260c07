// What the roster of stores says of a cluster: for which store a recovery waits, or would. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { startMembers } from '../../../errors/remedies.js';
import { advice, essential, manual, redis, restartRunning, seq, type NextStep } from '../../../errors/steps.js';
import { HOST_TIMES } from '../../../timings/times.js';
import {
  absentStores,
  STORE_LIVENESS_MS,
  describeRosterStore,
  type RosterReading,
} from '../../../nodes/records/roster-heartbeats.js';
import { parseConfiguration, type Member } from '../../../protocol/configuration.js';
import { quorumOf } from '../../../protocol/quorum.js';
import { isMember, isOn, openForks, type Seat } from '../../../protocol/roster.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import { LATE_HEARTBEAT_MS } from '../sequencers/auto-recovery-outlook.js';
import { hasLostWrites, idsOf, isSilent, list, members, nodeFaults, startStopped, type Facts } from './facts.js';
import { verb } from '../text/words.js';
import { observed, type Declarations, type Observation, type Reason, type Topic } from './topic.js';
import { RECOVER_ALL, restart, type Intent } from './intents.js';
import { reviveNodes } from './revive.js';

const FINDINGS = {
  STORE_ABSENT: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'A power cut' },
    explanation: {
      meaning:
        'Automatic recovery is not possible now, so a power cut would need a manual recovery. Automatic ' +
        'recovery waits for every store on its list (the roster). One of those stores has no running sequencer.',
      causes: [
        "the store's sequencer was taken out of service",
        'the store was emptied, copied or restored from a backup',
        "the store's sequencer was started with another --store",
      ],
      todo: [
        "start the store's sequencer again with that store",
        'only if the store is gone for good, run `seq store forget STORE`',
      ],
    },
  },
} satisfies Declarations;

export const ROSTER: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => rosterFindings(facts, options),
};

const WITHOUT_SILENT = advice(
  `or wait ${HOST_TIMES.recovery.silentNodeMs / 1000} s; if all sequencers are running, they then ` +
    'recover the cluster on the nodes that respond',
);

/** A dump brings the roster along. Other addresses do not prove a copy, because they may lead to the same servers. */
const IF_COPY = 'if these nodes are a copy, those stores belong to the original, so leave them alone';

const IF_STORE_LOST = manual(
  { type: 'pass-stores' },
  'if a store is permanently lost, recover manually, and pass the other stores with --store DIR',
);
const IF_REPLACED = advice('if the listed servers replace lost ones, do not wait, and recover manually', RECOVER_ALL);
const IF_IT_LASTS = advice(
  'if there is still no leader, the following command shows what the recovery is missing',
  RECOVER_ALL,
);

function isToldLost({ posts }: RosterReading, lane: string): boolean {
  return posts.some(({ isLive, lost }) => isLive && lost.includes(lane));
}

/** Undefined unless the sequencers would recover this lane by themselves. */
function coveringRoster({ lane, cluster }: Facts, { roster: seen }: SummarizeOptions): RosterReading | undefined {
  if (seen === undefined || !isOn(seen.roster) || seen.roster.stores.size === 0) return undefined;
  // No automatic recovery follows a fork.
  if (openForks(seen.roster).has(lane)) return undefined;
  // A lane of `cluster init --lane` shares the servers with the roster, and no store of that knows it.
  return cluster === '' && lane !== DEFAULT_LANE && !isToldLost(seen, lane) ? undefined : seen;
}

/** For a lane without a quorum, in which a quorum of servers responds. */
export function waitForRecovery(facts: Facts, options: SummarizeOptions): NextStep[] {
  const answering = members(facts).filter((node) => !isSilent(node));
  return coveringRoster(facts, options) && answering.length >= facts.quorum ? [WITHOUT_SILENT] : [];
}

/** A quorum that has lost its data is the sequencers' matter. This finding then stands in for the `symptom`. */
export function recoveryFinding(
  symptom: Pick<Observation, 'code' | 'nodes'>,
  facts: Facts,
  options: SummarizeOptions,
): Observation | undefined {
  const seen = coveringRoster(facts, options);
  if (seen === undefined) return undefined;
  const { code } = symptom;
  const nodes = members(facts);
  const away = nodes.filter(isSilent);
  const forgetful = nodes.filter((node) => !node.admitted && !isSilent(node));
  const hasBegun = isToldLost(seen, facts.lane);
  const mayHaveQuorum = nodes.length - forgetful.length >= quorumOf(nodes.length);
  // The nodes may have a quorum in a generation that the stores have given up.
  const isGivenUp = hasBegun && (code === 'NO_LEADER' || code === 'NODES_SET_BACK');
  const isLost = code === 'NO_QUORUM' && (!mayHaveQuorum || hasBegun);
  const isEmpty = code === 'NOT_INITIALISED' && (facts.lane === DEFAULT_LANE || hasBegun);
  if (!isGivenUp && !isLost && !isEmpty) return undefined;
  const isMinority = forgetful.length > 0 && mayHaveQuorum && away.length > 0;
  const lost = isGivenUp
    ? 'the sequencers have stopped writing so that the cluster can be recovered'
    : `${lossText(forgetful, facts.configured)}${isMinority ? ', and too few others respond for a quorum' : ''}`;
  const found = (reason: Reason, next: Intent[]): Observation => ({
    ...observed('NO_QUORUM', reason, symptom.nodes, next),
    describes: isGivenUp ? [] : nodeFaults(forgetful.filter(hasLostWrites)),
  });
  const revivals = reviveNodes(facts, options);
  const wait = seq('wait', { for: 'leader', timeout: '1m' });
  const { later, silent } = membersMissed(seen, facts);
  const startMissed = [
    startMembers([...later, ...silent]),
    ...[...later, ...silent].map(({ url }) => redis(url, 'ping')),
  ];
  if (silent.length > 0 && later.length === 0)
    return found([lost, 'too few of the member nodes recorded in the stores respond'], startMissed);
  const absent = absentStores(seen);
  if (absent.length > 0) {
    const mayBeCopy = atOtherAddresses(nodes, seen).length === nodes.length;
    const reason = [lost, `the recovery waits for ${list(absent.map(describeRosterStore))}`, mayBeCopy && IF_COPY];
    const starts = absent.map((seat) => giveSecondStore(seat, seen) ?? bringBack(seat, seen));
    return found(reason, [...revivals, ...starts, IF_STORE_LOST, RECOVER_ALL]);
  }
  const live = seen.posts.filter(({ isLive }) => isLive);
  const [doubt] = live.flatMap(({ doubts }) => doubts.get(facts.lane) ?? []);
  if (doubt !== undefined) return found([lost, `the recovery waits: ${doubt}`], [...revivals, RECOVER_ALL]);
  if (!live.some(({ joined }) => joined)) {
    const reason = `${lost}, and no running sequencer has a store that is registered for automatic recovery`;
    return found(reason, [...revivals, RECOVER_ALL]);
  }
  if (later.length > 0) {
    const why = `the recovery may be waiting for the members ${placesOf(later)}, which only the stores have on record`;
    return found([lost, why], [...startMissed, wait]);
  }
  // Posts that came back with a dump are young for a moment, although their sequencers may have ended. Whether they
  // have is known within seconds, and nobody should wait a minute for a recovery that cannot begin.
  const late = absentStores({
    roster: seen.roster,
    posts: seen.posts.filter(({ ageMs }) => ageMs <= LATE_HEARTBEAT_MS),
  });
  if (late.length > 0) {
    const why = `the recovery needs ${list(late.map(describeRosterStore))}, which may have stopped`;
    return found([lost, why], [seq('wait', { for: 'leader', timeout: `${STORE_LIVENESS_MS / 1000}s` })]);
  }
  const elsewhere = hasBegun ? [] : atOtherAddresses(forgetful, seen);
  if (elsewhere.length > 0) {
    const why = `the sequencers have ${placesOf(elsewhere)} on record, and recover only the servers that they reach`;
    return found([lost, why], [...revivals, wait, IF_REPLACED]);
  }
  const [failure] = live.flatMap((post) => post.failure ?? []);
  if (failure !== undefined)
    return found([lost, `the sequencers are retrying the recovery, which failed (${failure})`], [wait, seq('doctor')]);
  if (isMinority && hasBegun && !isGivenUp) {
    const why =
      `the sequencers wait up to ${HOST_TIMES.recovery.silentNodeMs / 1000} s for ${list(idsOf(away))}, ` +
      'and then recover the cluster on the nodes that respond';
    return found([lost, why], [...revivals, ...startStopped(away, options), wait, IF_IT_LASTS]);
  }
  const subject = isGivenUp ? 'the chain' : 'them';
  const doing = hasBegun ? `are recovering ${subject}` : `will recover ${subject} if they are running`;
  const progress = live.flatMap(({ id, progress: text }) =>
    text ? `${seen.roster.stores.get(id)?.name ?? id} ${text}` : [],
  );
  return found([lost, `the sequencers ${doing}`, ...progress], [...revivals, wait, IF_IT_LASTS]);
}

/** A node that restarted with its files has no vote either, but it may lack only its last write, or nothing. */
function lossText(voteless: readonly NodeRow[], configured: number): string {
  const empty = voteless.filter(({ state }) => state === 'EMPTY').length;
  const others = voteless.filter(({ state }) => state !== 'EMPTY');
  const lost = `${empty} of ${configured} nodes have lost their data`;
  if (empty > 0 && others.length === 0) return lost;
  const state = others.every(({ admission }) => admission === 'restarted')
    ? `${verb(others, 'has', 'have')} restarted`
    : `${verb(others, 'is', 'are')} not admitted`;
  if (empty > 0) return `${lost}, and ${list(others.map(({ id }) => id))} ${state}`;
  return others.length > 0 ? `${others.length} of ${configured} nodes ${state}` : 'the nodes have no quorum';
}

/**
 * Dumps may be older than a resize or a replacement. The sequencers go by the members that their stores have kept.
 * `later`: those that were not asked. `silent`: those without an answer, where the quorum depends on them.
 */
function membersMissed({ roster }: RosterReading, { nodes }: Facts): { later: Member[]; silent: Member[] } {
  const kept = parseConfiguration(roster.home.config)?.members ?? [];
  const rowOf = ({ id }: Member) => nodes.find((node) => node.id === id);
  const unseen = kept.filter(
    (member) => rowOf(member) === undefined || (member.since !== undefined && rowOf(member)?.url !== member.url),
  );
  const isUnheard = (row: NodeRow): boolean => isSilent(row) || (row.state === 'STRANGER' && row.admission === null);
  const silent = kept.filter((member) => !unseen.includes(member) && isUnheard(rowOf(member)!));
  // Another address may lead to the same server, so it is named only when the quorum depends on it.
  if (kept.length - unseen.length - silent.length < quorumOf(kept.length)) return { later: unseen, silent };
  return { later: unseen.filter((member) => !rowOf(member)), silent: [] };
}

/** The members that this command reaches at another address than the stores have kept. It may be the same server. */
function atOtherAddresses(nodes: readonly NodeRow[], { roster }: RosterReading): Member[] {
  const kept = parseConfiguration(roster.home.config)?.members ?? [];
  return kept.filter(({ id, url }) => nodes.some((node) => node.id === id && node.url !== url));
}

function placesOf(some: readonly Member[]): string {
  return list(some.map(({ id, url }) => `${id} (${url})`));
}

/** Only a member of the roster leads. While none runs, the stores that do cannot join. */
export function joinRoster(facts: Facts, options: SummarizeOptions): Intent[] {
  const seen = coveringRoster(facts, options);
  const running = seen?.posts.filter(({ isLive, hasStopped }) => isLive && !hasStopped) ?? [];
  if (seen === undefined || running.length === 0 || running.some((post) => isMember(post, seen.roster))) return [];
  const stores = absentStores(seen);
  if (stores.length === 0 && seen.founding) return [];
  const names = runningSeats(seen).map(({ name }) => name);
  // Their sequencers run with other stores, so there is nothing left to start.
  if (stores.length > 0 && stores.every(({ name }) => names.includes(name))) {
    const elsewhere = stores.filter((seat) => !isReplaced(seat, seen));
    if (elsewhere.length === 0) return [{ kind: 'forget-stores', stores }];
    const condition = `if ${list(elsewhere.map(describeRosterStore))} will not be used again`;
    return [{ kind: 'forget-stores', stores, condition }, ...elsewhere.map(returnToStore)];
  }
  const replacedLast = stores.toSorted((a, b) => Number(isReplaced(a, seen)) - Number(isReplaced(b, seen)));
  return [
    ...replacedLast.map((seat) => bringBack(seat, seen)),
    advice(
      'only if every store that is registered for automatic recovery is lost, register the stores of ' +
        'the running sequencers instead',
    ),
    stores.length > 0
      ? { kind: 'forget-stores', stores }
      : { ...seq('cluster set', { 'auto-recover': 'on' }), lane: DEFAULT_LANE },
  ];
}

/** Automatic recovery is on, and would not recover a power cut for longer than a restart takes. */
function rosterFindings(facts: Facts, options: SummarizeOptions): Observation[] {
  const { roster: seen } = options;
  if (seen === undefined || !isOn(seen.roster) || members(facts).filter((n) => n.admitted).length < facts.quorum)
    return [];
  const awayMs = (id: string): number => seen.posts.find((post) => post.id === id)?.ageMs ?? Infinity;
  const missed = absentStores(seen).filter(
    (seat) => awayMs(seat.id) > HOST_TIMES.recovery.restartMs || isReplaced(seat, seen),
  );
  const replaced = missed.filter((seat) => isReplaced(seat, seen));
  return [...missed.filter((seat) => !replaced.includes(seat)), ...replaced].map((seat): Observation => {
    // A store that was replaced cannot come back, so one command takes all of those with it.
    const forget: Intent = { kind: 'forget-stores', stores: [...new Set([seat, ...replaced])] };
    const start = bringBack(seat, seen);
    const retire = {
      ...forget,
      condition: `every lane has two sequencers without ${seat.name}; if it will not return`,
    };
    const found = (state: string, end: string, next: Intent[]): Observation => {
      const reason = [
        `${describeRosterStore(seat)} ${state}`,
        `automatic recovery is unavailable until that store is ${end}`,
      ];
      return { subject: { kind: 'store', id: seat.id }, ...observed('STORE_ABSENT', reason, [], next) };
    };
    if (replaced.includes(seat)) return found('was replaced', 'forgotten', [forget]);
    const successor = findSuccessor(seat, seen);
    if (successor === undefined)
      return {
        ...found('is offline', 'back', options.areGroupsComplete ? [retire, start] : [start, forget]),
        resultOf: { fault: `absence ${seat.name}`, text: 'automatic recovery is unavailable' },
      };
    const state = `is offline, because ${seat.name} now runs with ${successor.host}:${successor.dir}`;
    return found(state, 'forgotten', chooseStore(seat));
  });
}

/**
 * The store with which this one's sequencer runs now. The sequencers of different lanes may share an id on one host, so
 * there only the same address proves it.
 */
function findSuccessor(seat: Seat & { id: string }, seen: RosterReading): Seat | undefined {
  const url = seen.posts.find(({ id }) => id === seat.id)?.runs?.url;
  const [successor] = seen.posts.flatMap(({ id, isLive, hasStopped, runs }) => {
    const other = isLive && !hasStopped ? seen.roster.stores.get(id) : undefined;
    return other?.name === seat.name && (other.host !== seat.host || (url && url === runs?.url)) ? other : [];
  });
  return successor;
}

/** Both stores are on the roster, so one of them must be forgotten whichever the sequencer keeps. */
function chooseStore(seat: Seat & { id: string }): Intent[] {
  return [returnToStore(seat), { kind: 'forget-stores', stores: [seat] }];
}

function returnToStore(seat: Seat): Intent {
  const text =
    `if ${seat.name} was given its current store by mistake, stop it, start it on ${seat.host} with the offline ` +
    'store, and forget the other one';
  return essential(restartRunning(seat.name, text, seq('run', { again: true, store: seat.dir })));
}

/** For a host that will not come back. Only a leader shows that there is the quorum which the command needs. */
export function forgetLostStores({ leader }: Facts, { roster: seen }: SummarizeOptions): Intent[] {
  return (leader && seen && isOn(seen.roster) ? absentStores(seen) : []).map((seat) => ({
    kind: 'forget-stores',
    stores: [seat],
    condition: `if the store of ${seat.name} is permanently lost`,
  }));
}

function bringBack(seat: Seat, seen: RosterReading): Intent {
  return isReplaced(seat, seen)
    ? advice(`${seat.name} now runs with a different store, which was emptied, copied or restored`)
    : restart([seat.name], { seat });
}

/** A sequencer runs on one store. If it went back to this one, the recovery would wait for the other. */
function giveSecondStore(seat: Seat, seen: RosterReading): NextStep | undefined {
  const other = runningSeats(seen).find(({ name }) => name === seat.name);
  if (other === undefined || isReplaced(seat, seen)) return undefined;
  return advice(
    `${seat.name} runs with ${other.dir}, but the recovery also needs its other store; run on ${seat.host}`,
    { ...seq('cluster recover', { store: seat.dir, 'dry-run': true }), lane: DEFAULT_LANE },
  );
}

function isReplaced({ name, dir }: Seat, seen: RosterReading): boolean {
  return runningSeats(seen).some((seat) => seat.name === name && seat.dir === dir);
}

function runningSeats({ roster, posts }: RosterReading): Seat[] {
  return posts.flatMap(({ id, isLive }) => (isLive && roster.stores.get(id)) || []);
}
