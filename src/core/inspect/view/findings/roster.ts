// What the roster of stores says of a cluster: for which store a recovery waits, or would. Pure.
import { DEFAULT_LANE } from '../../../base/default-lane.js';
import { startMembers } from '../../../base/remedies.js';
import { restartedId, startStep } from '../../../base/launch.js';
import { advice, blank, essential, manual, redis, seq, type NextStep } from '../../../base/steps.js';
import { HOST_TIMES } from '../../../base/times.js';
import { absentStores, LIVE_MS, seatText, type Posts } from '../../../nodes/roster-posts.js';
import { parseConfiguration, type Member } from '../../../protocol/configuration.js';
import { quorumOf } from '../../../protocol/quorum.js';
import { isMember, isOn, openForks, type Seat } from '../../../protocol/roster.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import { LATE_MS } from '../power-cut.js';
import {
  idsOf,
  isAtClientLimit,
  isSilent,
  known,
  list,
  members,
  resumeHanging,
  runStep,
  startStopped,
  type Facts,
} from './facts.js';
import { launchOf } from './restart.js';
import { verb } from '../words.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  STORE_ABSENT: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'A power cut' },
    explanation: {
      meaning:
        'Automatic recovery is not possible now, so a power cut would need a manual recovery. Automatic ' +
        'recovery waits for every store on its list (the roster). Either one of those stores has no ' +
        'running sequencer, or the list is empty.',
      causes: [
        "the store's sequencer was taken out of service",
        'the store was emptied, copied or restored from a backup',
        'the cluster is used only for `seq lock`, so no sequencer is running',
      ],
      todo: [
        "start the store's sequencer again with that store; if the cluster is used only for locks, start " +
          'any sequencer',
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
const IF_COPY = '; if these nodes are a copy, those stores belong to the original, so leave them alone';

const IF_REPLACED = advice('if the listed servers replace lost ones, do not wait, and recover manually', {
  ...seq('cluster recover', { 'dry-run': true }),
  lane: DEFAULT_LANE,
});
const IF_IT_LASTS = advice('if there is still no leader, the following command shows what the recovery is missing', {
  ...seq('cluster recover', { 'dry-run': true }),
  lane: DEFAULT_LANE,
});

/** A quorum that has lost its data is the sequencers' matter. The finding then says what they wait for. */
export function withRecovery(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  const { roster: seen } = options;
  if (seen === undefined || !isOn(seen.roster) || seen.roster.stores.size === 0) return finding;
  // No automatic recovery follows a fork.
  if (openForks(seen.roster).has(facts.lane)) return finding;
  const nodes = members(facts);
  const forgetful = nodes.filter((node) => !node.admitted && !isSilent(node));
  const isToldLost = seen.posts.some(({ isLive, lost }) => isLive && lost.includes(facts.lane));
  // A lane of `cluster init --lane` shares the servers with the roster, and no store of that knows it.
  if (facts.cluster === '' && facts.lane !== DEFAULT_LANE && !isToldLost) return finding;
  const quorum = quorumOf(nodes.length);
  // The nodes may have a quorum in a generation that the stores have given up.
  const isGivenUp = isToldLost && (finding.code === 'NO_LEADER' || finding.code === 'NODES_SET_BACK');
  const isLost =
    isGivenUp || (finding.code === 'NO_QUORUM' && (nodes.length - forgetful.length < quorum || isToldLost));
  const answering = nodes.filter((node) => !isSilent(node));
  const isShort = answering.length >= quorum && answering.length - forgetful.length < quorum;
  if (finding.code === 'NO_QUORUM' && !isLost && isShort)
    return { ...finding, next: [...finding.next, WITHOUT_SILENT] };
  if (!isLost && !(finding.code === 'NOT_INITIALISED' && (facts.lane === DEFAULT_LANE || isToldLost)))
    return withNewcomers(finding, seen, facts, options);
  const isMinority =
    forgetful.length > 0 && nodes.length - forgetful.length >= quorum && answering.length < nodes.length;
  const lost = isGivenUp
    ? 'the sequencers have stopped writing so that the cluster can be recovered'
    : `${lossText(forgetful, facts.configured)}${isMinority ? ', and too few others respond for a quorum' : ''}`;
  const absent = absentStores(seen);
  const doubts = seen.posts.flatMap((post) => (post.isLive ? (post.doubts.get(facts.lane) ?? []) : []));
  // One recovery covers all lanes, and only that one takes a lost store off the roster.
  const byHand = { ...seq('cluster recover', { 'dry-run': true }), lane: DEFAULT_LANE };
  const { later, silent } = membersMissed(seen, facts);
  if (silent.length > 0 && later.length === 0)
    return observed('NO_QUORUM', `${lost}; too few of the member nodes recorded in the stores respond`, finding.nodes, [
      startMembers(silent),
      ...silent.map(({ url }) => redis(url, 'ping')),
    ]);
  const ifCopy = atOtherAddresses(nodes, seen).length === nodes.length ? IF_COPY : '';
  if (absent.length > 0)
    return observed(
      'NO_QUORUM',
      `${lost}; the recovery waits for ${list(absent.map(seatText))}${ifCopy}`,
      finding.nodes,
      [
        ...absent.flatMap((seat) => giveSecondStore(seat, seen) ?? bringBack(seat, seen, facts, options)),
        manual(
          { type: 'pass-stores' },
          'if a store is permanently lost, recover manually, and pass the other stores with --store DIR',
        ),
        byHand,
      ],
    );
  if (doubts.length > 0)
    return observed('NO_QUORUM', `${lost}; the recovery waits: ${doubts[0]}`, finding.nodes, [byHand]);
  if (!seen.posts.some(({ isLive, joined }) => isLive && joined))
    return observed(
      'NO_QUORUM',
      `${lost}, and no running sequencer has a store that is registered for automatic recovery`,
      finding.nodes,
      [byHand],
    );
  if (later.length > 0) {
    const reason =
      `${lost}; the recovery may be waiting for the members ${placesOf(later)}, which only the stores ` +
      'have on record';
    return observed('NO_QUORUM', reason, finding.nodes, [
      startMembers([...later, ...silent]),
      ...[...later, ...silent].map(({ url }) => redis(url, 'ping')),
      seq('wait', { for: 'leader', timeout: '1m' }),
    ]);
  }
  // Posts that came back with a dump are young for a moment, although their sequencers may have ended. Whether they
  // have is known within seconds, and nobody should wait a minute for a recovery that cannot begin.
  const late = absentStores({ roster: seen.roster, posts: seen.posts.filter(({ ageMs }) => ageMs <= LATE_MS) });
  if (late.length > 0) {
    const reason = `${lost}; the recovery needs ${list(late.map(seatText))}, which may have stopped`;
    return observed('NO_QUORUM', reason, finding.nodes, [
      seq('wait', { for: 'leader', timeout: `${LIVE_MS / 1000}s` }),
    ]);
  }
  const elsewhere = isToldLost ? [] : atOtherAddresses(forgetful, seen);
  if (elsewhere.length > 0)
    return observed(
      'NO_QUORUM',
      `${lost}; the sequencers have ${placesOf(elsewhere)} on record, and recover only the servers that they reach`,
      finding.nodes,
      [seq('wait', { for: 'leader', timeout: '1m' }), IF_REPLACED],
    );
  const [failure] = seen.posts.flatMap((post) => (post.isLive ? (post.failure ?? []) : []));
  if (isMinority && isToldLost && !isGivenUp && failure === undefined) {
    const away = nodes.filter(isSilent);
    const reason =
      `${lost}; the sequencers wait up to ${HOST_TIMES.recovery.silentNodeMs / 1000} s for ${list(idsOf(away))}, ` +
      'and then recover the cluster on the nodes that respond';
    return observed('NO_QUORUM', reason, finding.nodes, [
      ...startStopped(away, options),
      ...resumeHanging(away, options),
      seq('wait', { for: 'leader', timeout: '1m' }),
      IF_IT_LASTS,
    ]);
  }
  const subject = isGivenUp ? 'the chain' : 'them';
  const doing = isToldLost ? `are recovering ${subject}` : `will recover ${subject} if they are running`;
  const trying = failure === undefined ? doing : `are retrying the recovery, which failed (${failure})`;
  return observed('NO_QUORUM', `${lost}; the sequencers ${trying}`, finding.nodes, [
    seq('wait', { for: 'leader', timeout: '1m' }),
    failure === undefined ? IF_IT_LASTS : seq('doctor'),
  ]);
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
function membersMissed({ roster }: Posts, { nodes }: Facts): { later: Member[]; silent: Member[] } {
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
function atOtherAddresses(nodes: readonly NodeRow[], { roster }: Posts): Member[] {
  const kept = parseConfiguration(roster.home.config)?.members ?? [];
  return kept.filter(({ id, url }) => nodes.some((node) => node.id === id && node.url !== url));
}

function placesOf(some: readonly Member[]): string {
  return list(some.map(({ id, url }) => `${id} (${url})`));
}

/** Only a member of the roster leads. While none runs, the stores that do cannot join. */
function withNewcomers(finding: Observation, seen: Posts, facts: Facts, options: SummarizeOptions): Observation {
  const running = seen.posts.filter(({ isLive, hasStopped }) => isLive && !hasStopped);
  const isUnled = finding.code === 'NO_LEADER' || finding.code === 'NODES_SET_BACK';
  if (!isUnled || running.length === 0 || running.some((post) => isMember(post, seen.roster))) return finding;
  const absent = absentStores(seen);
  const withoutThem =
    absent.length > 0
      ? seq('store forget', ...absent.map(({ id }) => id), { 'dry-run': true })
      : seq('cluster set', { 'auto-recover': 'on' });
  if (absent.length === 0 && seen.founding) return finding;
  const steps = [
    ...absent.flatMap((seat) => bringBack(seat, seen, facts, options)),
    advice(
      'only if every store that is registered for automatic recovery is lost, register the stores of ' +
        'the running sequencers instead',
    ),
    { ...withoutThem, lane: DEFAULT_LANE },
  ];
  return { ...finding, next: [...steps, ...finding.next] };
}

/** Automatic recovery is on, and would not recover a power cut for longer than a restart takes. */
function rosterFindings(facts: Facts, options: SummarizeOptions): Observation[] {
  const { roster: seen } = options;
  if (seen === undefined || !isOn(seen.roster) || members(facts).filter((n) => n.admitted).length < facts.quorum)
    return [];
  if (facts.locksOnly && seen.roster.stores.size === 0) {
    const reason = 'automatic recovery is on, but no sequencer is running, so a power cut would need a manual recovery';
    return [observed('STORE_ABSENT', reason, [], [runStep(facts, { id: options.newId ?? 'seq-a' })])];
  }
  const awayMs = (id: string): number => seen.posts.find((post) => post.id === id)?.ageMs ?? Infinity;
  const missed = absentStores(seen).filter(
    (seat) => awayMs(seat.id) > HOST_TIMES.recovery.restartMs || isReplaced(seat, seen),
  );
  const replaced = missed.filter((seat) => isReplaced(seat, seen)).map(({ id }) => id);
  return missed
    .sort((a, b) => Number(replaced.includes(a.id)) - Number(replaced.includes(b.id)))
    .map((seat): Observation => {
      // A store that was replaced cannot come back, so one command takes all of those with it.
      const forget = {
        ...seq('store forget', ...new Set([seat.id, ...replaced]), { 'dry-run': true }),
        lane: DEFAULT_LANE,
      };
      const effect = 'automatic recovery is unavailable until that store is';
      const restart = bringBack(seat, seen, facts, options);
      const retire = advice(`every lane has two sequencers without ${seat.name}; if it will not return`, forget);
      const [state, next] = isReplaced(seat, seen)
        ? [`was replaced; ${effect} forgotten`, [forget]]
        : [`is offline; ${effect} back`, options.areGroupsComplete ? [retire, ...restart] : [...restart, forget]];
      return {
        subject: { kind: 'store', id: seat.id },
        ...observed('STORE_ABSENT', `${seatText(seat)} ${state}`, [], next),
      };
    });
}

/** Adds what to do when a host will not come back, and keeps a forgotten store from being started again. */
export function withLostHosts(finding: Observation, facts: Facts, options: SummarizeOptions): Observation {
  const { roster: seen, startCommand } = options;
  const roster = seen !== undefined && isOn(seen.roster) ? seen : undefined;
  const forget = (roster ? absentStores(roster) : []).map((seat) =>
    advice(`if the store of ${seat.name} is permanently lost`, {
      ...seq('store forget', seat.id, { 'dry-run': true }),
      lane: DEFAULT_LANE,
    }),
  );
  // Both commands need a quorum, and `node replace` also needs a leader.
  if (facts.leader === null) return finding;
  // A node that a known command starts, as in the lab, has not lost its host.
  const isRunning = facts.nodes.some((node) => node.id === finding.nodes[0] && isAtClientLimit(node));
  if (finding.code === 'NODE_DOWN' && !isRunning && startCommand?.(finding.nodes[0]!) === undefined) {
    const replace = seq('node replace', {
      on: finding.nodes[0],
      to: blank('URL'),
      'old-server-is-gone': true,
      'dry-run': true,
    });
    const text = 'if its host is permanently lost, start an empty Redis server, and move the node to it';
    return { ...finding, next: [...finding.next, essential(advice(text, replace)), ...forget] };
  }
  if (finding.code !== 'NO_STANDBY' || roster === undefined) return finding;
  const names = [...roster.roster.stores.values()].map(({ name }) => name);
  const next = finding.next.map((step) => {
    const id = restartedId(step);
    if (id === undefined || names.includes(id) || roster.roster.gone.size === 0) return step;
    return manual(
      { type: 'start-sequencers', ids: [id] },
      `the store of ${id} is not registered for automatic recovery; if it was removed with seq store ` +
        `forget, start ${id} with an empty store`,
    );
  });
  return { ...finding, next: [...next, ...forget] };
}

function bringBack(seat: Seat, seen: Posts, facts: Facts, options: SummarizeOptions): NextStep[] {
  if (isReplaced(seat, seen))
    return [advice(`${seat.name} now runs with a different store, which was emptied, copied or restored`)];
  const launch = launchOf(facts, options, seat.name);
  // The last start under this name may have been on another store.
  const isOfSeat = launch?.host === seat.host && (launch.by !== 'command' || launch.store === seat.dir);
  const start: NextStep = isOfSeat
    ? startStep(seat.name, launch)
    : {
        kind: 'advice',
        text: `start ${seat.name} on ${seat.host} with its store ${seat.dir}, by its service or else by hand`,
        command: seq('run', { again: true, store: seat.dir }),
        action: { type: 'start-sequencers', ids: [seat.name] },
      };
  return known(options.startSequencers?.(seat.name), start);
}

/** A sequencer runs on one store. If it went back to this one, the recovery would wait for the other. */
function giveSecondStore(seat: Seat, seen: Posts): NextStep | undefined {
  const other = runningSeats(seen).find(({ name }) => name === seat.name);
  if (other === undefined || isReplaced(seat, seen)) return undefined;
  return advice(
    `${seat.name} runs with ${other.dir}, but the recovery also needs its other store; run on ${seat.host}`,
    { ...seq('cluster recover', { store: seat.dir, 'dry-run': true }), lane: DEFAULT_LANE },
  );
}

function isReplaced({ name, dir }: Seat, seen: Posts): boolean {
  return runningSeats(seen).some((seat) => seat.name === name && seat.dir === dir);
}

function runningSeats({ roster, posts }: Posts): Seat[] {
  return posts.flatMap(({ id, isLive }) => (isLive && roster.stores.get(id)) || []);
}
