// Notices from each sequencer's own view of the nodes (format/heartbeat/host-reports.ts). They show what a single probe
// of this command would miss. The harm that follows has findings of its own, so they change no verdict. Pure.
import { advice, redisAdmin, seq } from '../../../errors/steps.js';
import { QUIET_LINK, REPORT_WINDOW_MS, type NodeLink } from '../../../format/heartbeat/host-reports.js';
import { isLockedOutReason } from '../../../format/heartbeat/unready-reasons.js';
import type { NodeRow } from '../cluster-view.js';
import { latencyText } from '../sequencers/lane-load.js';
import { connectionProblem } from '../nodes/leader-view.js';
import { isRunning, type SequencerRow } from '../sequencers/presence.js';
import { giveCredentials } from '../sequencers/why-unable.js';
import { verb } from '../text/words.js';
import { idsOf, isSilent, list, members, type Facts } from './facts.js';
import { handOverSteps, withHostReports } from './hand-over.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  NODE_BUSY: {
    kind: 'notice',
    explanation: {
      meaning: 'A Redis server spends much of its time on one command, and serves nothing else while that runs.',
      causes: ['another client runs KEYS, SAVE, a long script or a bulk load on the same server'],
      todo: ['find the client with SLOWLOG GET and CLIENT LIST', 'give seq Redis servers of its own'],
    },
  },
  NODE_UNSTABLE: {
    kind: 'notice',
    explanation: {
      meaning:
        'A sequencer has repeatedly failed to use a node, has waited long for it, has lost connections to it, or has ' +
        'seen it restart.',
      causes: [
        'the network loses packets, or a proxy or firewall resets connections',
        'the server stalls for longer than --node-timeout, or keeps crashing',
        'only this sequencer has a wrong route, password or certificate',
      ],
      todo: [
        'if only one sequencer is named, run `seq doctor` on its host',
        'otherwise read the log of the Redis server',
      ],
    },
  },
} satisfies Declarations;

export const LINKS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options }) => [
    ...(options.hosts?.some(({ links }) => links) ? lossyLink(withHostReports(facts, options)) : []),
    ...(facts.sequencers.some(({ links }) => links)
      ? [...busyNodes(facts), ...lossyStandbys(facts), ...unstableNodes(facts)]
      : []),
  ],
};

export const REPORT_PERIOD = `in the last ${REPORT_WINDOW_MS / 1000}s`;
/** A command that takes less of a server's time is mentioned, but is not given as the cause of its slowness. */
const MIN_CAUSE_PERCENT = 30;
const SATURATED_CPU_PERCENT = 80;
const MIN_SLOW_RTT_MS = 50;

/** Nodes of which the same sequencers report the same thing. */
interface Group {
  nodes: NodeRow[];
  reporting: SequencerRow[];
  reporters: string;
  worst: NodeLink;
}

type Counter = 'failures' | 'resets' | 'restarts' | 'commandPercent';

function linkOf({ links }: SequencerRow, { id }: NodeRow): NodeLink | undefined {
  return links?.find(({ node }) => node === id);
}

function groupReports({ sequencers }: Facts, nodes: readonly NodeRow[], counter: Counter): Group[] {
  const groups = new Map<string, Group>();
  for (const node of nodes) {
    const reporting = sequencers.filter((one) => one.alive && (linkOf(one, node)?.[counter] ?? 0) > 0);
    const [worst] = reporting.map((one) => linkOf(one, node)!).sort((a, b) => b[counter] - a[counter]);
    if (worst === undefined) continue;
    const reporters = list(reporting.map(({ id }) => id));
    const error = counter === 'failures' ? worst.error.replace(/\d+/g, '') : '';
    const key = counter === 'commandPercent' ? worst.command : `${reporters} ${error}`;
    const group = groups.getOrInsert(key, { nodes: [], reporting, reporters, worst });
    group.nodes.push(node);
    if (worst[counter] > group.worst[counter]) group.worst = worst;
  }
  return [...groups.values()];
}

function busyNodes(facts: Facts): Observation[] {
  const running = members(facts).filter(({ state, hangs }) => state !== 'DOWN' || hangs);
  return groupReports(facts, running, 'commandPercent').map(({ nodes, worst: { command, commandPercent } }) => {
    const reason =
      `${list(idsOf(nodes))} ${verb(nodes, 'is', 'are')} busy with the Redis command ${command.toUpperCase()} ` +
      `(up to ${commandPercent} % of the time)`;
    const next = nodes.map(({ url }) => redisAdmin(url, 'slowlog', 'get', '5'));
    const found = observed('NODE_BUSY', reason, idsOf(nodes), next);
    return commandPercent < MIN_CAUSE_PERCENT ? found : { ...found, explains: ['NODES_SLOW', 'NODE_DOWN'] };
  });
}

function unstableNodes(facts: Facts): Observation[] {
  const notices = (nodes: NodeRow[], counter: Counter, describe: (names: string, group: Group) => string) =>
    groupReports(facts, nodes, counter).map((group) => {
      const names = list(idsOf(group.nodes));
      const { reporting, reporters, worst } = group;
      const step = isLockedOutReason(worst.error)
        ? giveCredentials(reporters, reporting)
        : advice(`unless you have fixed the cause, check the Redis log of ${names}, and the network from ${reporters}`);
      const found = observed('NODE_UNSTABLE', describe(names, group), idsOf(group.nodes), [step]);
      return counter === 'restarts' ? found : { ...found, resultOf: { fault: `link ${reporters}` as const } };
    });
  // The other nodes already have a finding that quotes the error.
  const unexplained = members(facts).filter((node) => !isSilent(node) && !isCutOff(facts, node));
  return [
    ...notices(members(facts), 'restarts', (names) => `${names} restarted repeatedly ${REPORT_PERIOD}`),
    ...notices(
      unexplained,
      'failures',
      (names, { reporters, worst: { failures, probes, error } }) =>
        `requests from ${reporters} to ${names} failed in ${failures} of the last ${probes} checks (${error})`,
    ),
    ...notices(
      members(facts),
      'resets',
      (names, { reporters, worst }) =>
        `connections from ${reporters} to ${names} were lost ${worst.resets} times ${REPORT_PERIOD}`,
    ),
  ];
}

/** Each lane of a fleet may have too few blocks for NODES_SLOW. A link that is always slow is merely a long one. */
function lossyLink(facts: Facts): Observation[] {
  const leader = facts.sequencers.find((one) => one.id === facts.leader?.id && one.lanes === 'many' && isRunning(one));
  if (leader === undefined) return [];
  const slow = members(facts).filter((node) => {
    const { slowProbes = 0, probes } = linkOf(leader, node) ?? QUIET_LINK;
    return slowProbes > 0 && slowProbes < probes;
  });
  const located = slow.length >= facts.quorum ? locateSlowness(facts, leader, slow) : undefined;
  if (!located?.isNetwork) return [];
  const names = list(idsOf(slow));
  const reason = [`${names} often ${verb(slow, 'responds', 'respond')} late to ${leader.id}`, located.evidence];
  return [
    aboutSequencer(leader.id, {
      ...observed('NODE_UNSTABLE', reason, idsOf(slow), []),
      ...blameLink(leader, names, located.quickFor, facts),
      resultOf: { fault: `link ${leader.id}` },
    }),
  ];
}

function lossyStandbys(facts: Facts): Observation[] {
  return facts.sequencers.flatMap((standby) => {
    const { id, ready } = standby;
    const nodes = idsOf(nodesFailingOnlyFor(standby, facts));
    if (nodes.length === 0) return [];
    const reason = [
      `requests from ${id} to ${list(nodes)} often fail`,
      `those of the leader succeed, so suspect the network of ${id}`,
    ];
    const next = [advice(`check the network between ${id} and ${list(nodes)}`)];
    return aboutSequencer(id, {
      ...observed('NODE_UNSTABLE', reason, nodes, next),
      describes: [`link ${id}`],
      ...(!ready && { explains: ['NO_STANDBY'] }),
    });
  });
}

/** The nodes that a standby often fails to use, while the leader uses them. Empty unless they are a quorum. */
export function nodesFailingOnlyFor(standby: SequencerRow, facts: Facts): NodeRow[] {
  const leader = facts.sequencers.find((one) => one.id === facts.leader?.id && isRunning(one));
  // The requests of a starved process time out on any network.
  if (leader?.load === undefined || standby === leader || !isRunning(standby) || standby.load?.sustained.cpu) return [];
  const failing = members(facts).filter((node) => {
    const link = linkOf(standby, node) ?? QUIET_LINK;
    return link.failures > 0 && !isLockedOutReason(link.error) && isBetter(linkOf(leader, node), link);
  });
  return failing.length >= facts.quorum ? failing : [];
}

/** The steps and the effects of a fault of the leader's network. */
export function blameLink(
  leader: SequencerRow,
  nodeNames: string,
  quickFor: readonly SequencerRow[],
  facts: Facts,
): Pick<Observation, 'next' | 'explains' | 'describes'> {
  const check = advice(`check the network between ${leader.id} and ${nodeNames}`);
  return {
    next: [...handOverSteps(leader, quickFor, facts), check, seq('doctor')],
    explains: ['NODE_LAGGING', 'NODE_UNLEASED', 'LEASE_CLOSING', 'PENDING_BLOCK'],
    describes: [`link ${leader.id}`],
  };
}

function isCutOff(facts: Facts, node: NodeRow): boolean {
  return node.state !== 'OK' && connectionProblem(facts, node) !== undefined;
}

/**
 * Compares the views of slow nodes, to tell the leader's network from the servers. Undefined: they do not show it.
 * `quickFor` are the other sequencers that find all of those nodes quick.
 */
export function locateSlowness(
  { sequencers }: Facts,
  leader: SequencerRow,
  slow: readonly NodeRow[],
): { isNetwork: boolean; evidence: string; quickFor: SequencerRow[] } | undefined {
  const links = slow.flatMap((node) => linkOf(leader, node) ?? []);
  const isMeasured = links.length > 0 && links.length === slow.length;
  if (slow.length === 0 || slow.some(isSilent) || links.some(({ command }) => command !== '')) return undefined;
  if (isMeasured && links.every(({ cpuPercent }) => cpuPercent >= SATURATED_CPU_PERCENT))
    return { isNetwork: false, evidence: 'Redis uses a whole CPU core there', quickFor: [] };
  const others = sequencers.filter((one) => one.alive && one !== leader && one.load !== undefined);
  // Only the default lane of a fleet has the links, and a command may not have read it.
  if (others.length === 0 || (leader.lanes !== undefined && leader.links === undefined)) return undefined;
  const isQuickFor = (one: SequencerRow, node: NodeRow): boolean => isBetter(linkOf(one, node), linkOf(leader, node));
  const quickFor = others.filter((one) => slow.every((node) => isQuickFor(one, node)));
  const rttMs = isMeasured ? Math.min(...links.map((link) => link.rttMs)) : 0;
  // A starved leader finds everything slow.
  if (quickFor.length > 0 && !leader.load?.sustained.cpu) {
    const evidence =
      rttMs >= MIN_SLOW_RTT_MS
        ? `only the network from ${leader.id} is slow (${latencyText(rttMs)} round trip)`
        : `${verb(slow, 'it responds', 'they respond')} quickly to ${list(idsOf(quickFor))}, ` +
          `so suspect the network of ${leader.id}`;
    return { isNetwork: true, evidence, quickFor };
  }
  const isQuickHere = (node: NodeRow): boolean => (node.rttMs ?? Infinity) < rttMs / 2;
  if (rttMs < MIN_SLOW_RTT_MS || slow.some((node) => isQuickHere(node) || others.some((one) => isQuickFor(one, node))))
    return undefined;
  const suspects = slow.every(({ info }) => info['aof_enabled'] === '1') ? 'disk (appendonly is on), host' : 'host';
  return {
    isNetwork: false,
    evidence: `every client waits although Redis is not busy, so suspect its ${suspects} or network`,
    quickFor: [],
  };
}

/** A sequencer reports no link that is quick and reliable. */
function isBetter(link: NodeLink | undefined, leaders: NodeLink = QUIET_LINK): boolean {
  if (link === undefined) return true;
  const { failures, resets, restarts, commandPercent, rttMs, slowProbes = 0 } = link;
  if (failures + resets + restarts + commandPercent > 0) return false;
  if (rttMs >= MIN_SLOW_RTT_MS) return rttMs < leaders.rttMs / 4;
  return 3 * slowProbes <= (leaders.slowProbes ?? 0) + leaders.failures;
}
