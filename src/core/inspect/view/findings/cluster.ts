// Findings about the cluster as a whole: whether it is one cluster with one chain, and whether a quorum can vote. Pure.
import { groupBy } from '../../../base/group-by.js';
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, manual, seq, type NextStep } from '../../../errors/steps.js';
import { clusterNamed, familyOf, isRetired } from '../../../format/chain/generation.js';
import { USE_NEWER_RELEASE } from '../../../format/versions/newer.js';
import { serverOf } from '../../../protocol/types.js';
import { addIfNew, INIT_IF_NEW, unknownLaneSteps } from '../../../nodes/discovery/unknown-lane.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import { isHeld } from '../standstill.js';
import type { FaultId } from '../text/fault-id.js';
import { idsOf, isSilent, list, members, type Facts } from './facts.js';
import { leaderFindings } from './leader.js';
import { noQuorum } from './quorum.js';
import { observed, type Declarations, type Observation, type Reason, type Topic } from './topic.js';
import { RECOVER, RECOVER_ALL, RECOVER_FROM_STORE, restart } from './intents.js';
import { reviveNodes } from './revive.js';
import { joinRoster, recoveryFinding } from './roster.js';
import { protectedReports, recoverReportedChain } from './start-reports.js';
import { describeStores } from '../../../nodes/records/start-reports.js';

const FINDINGS = {
  WRONG_CLUSTER: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'The wrong servers' },
    explanation: 'shared',
  },
  LANE_REMOVED: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'The wrong servers', next: seq('lane ls') },
    explanation: 'shared',
  },
  CLUSTER_MIXED: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'The wrong servers', next: seq('config show') },
    explanation: {
      meaning: 'The nodes belong to different clusters.',
      causes: ['the list of nodes mixes addresses of two clusters'],
      todo: ['run `seq config show --origin` to see where each address comes from'],
    },
  },
  SAME_SERVER: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'The wrong servers', next: seq('config show') },
    explanation: 'shared',
  },
  TWO_LEADERS: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'leader',
    alert: { runbook: 'The wrong servers', next: seq('node list') },
    explanation: {
      meaning:
        'Two sequencers lead different sets of nodes of one cluster, each with its own membership. This ' +
        'is a split brain. Each leader writes a chain and acknowledges items.',
      causes: ['--adopt-nodes was used twice, with different lists of nodes', 'the membership was edited by hand'],
      todo: [
        'stop the sequencer mentioned in the message, and every client that submits to that sequencer',
        'run `seq stream diff` on each list of nodes to find the items that are only in the wrong chain, and ' +
          'submit them again',
        'delete the seq:* keys on the Redis servers that hold the wrong chain before you use them again',
      ],
    },
  },
  CONFLICT: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'stream',
    alert: { runbook: 'A conflict', next: seq('repair plan') },
    explanation: 'shared',
  },
  NODES_SET_BACK: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'stream',
    alert: { runbook: 'The wrong servers', next: seq('status', { o: 'wide' }) },
    explanation: {
      meaning:
        'The nodes were rolled back without a restart. A sequencer has a committed block that no node ' +
        'holds any more. Nothing is lost if that sequencer leads, because it writes the block back to ' +
        'the nodes. While that sequencer runs, sequencers that lack the block do not take over.',
      causes: [
        'virtual machine snapshots of a quorum of nodes were resumed',
        'DEBUG RELOAD was run, or all keys were restored from an old copy after FLUSHALL',
        "a recovery did not read one sequencer's store, and that sequencer returned with newer blocks " +
          'before the next block was committed',
      ],
      todo: [
        'do nothing if the sequencer that has the block becomes the leader within seconds',
        'if another sequencer leads, run `seq stepdown --to ID`',
        'if the sequencer that has the block does not take over because it is not ready, `seq status -o ' +
          'wide` shows why',
        'if the store that has the newer blocks is lost, stop its sequencer; the other sequencers then ' +
          'continue without those blocks',
      ],
    },
  },
  NOT_INITIALISED: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'A quorum lost its data' },
    explanation: {
      meaning: 'The nodes are empty. The cluster was never initialised, or all of its nodes have lost their data.',
      causes: ['seq cluster init was not run', 'all data was lost'],
      todo: [
        'if the cluster had a chain, run `seq cluster recover --store DIR --dry-run`',
        'only if the cluster is new, run `seq cluster init`',
      ],
    },
  },
  NO_QUORUM: {
    kind: 'availability',
    severity: 'CRIT',
    check: 'quorum',
    alert: { runbook: 'No quorum' },
    explanation: {
      meaning: 'Fewer than a majority of the nodes are reachable and admitted, so nothing can be committed.',
      causes: ['nodes are down or unreachable', 'nodes have restarted and are not admitted'],
      todo: [
        'bring the unreachable nodes back',
        'if they respond but have lost their data, run `seq cluster recover --dry-run`',
      ],
    },
  },
  NODE_DENIED: {
    kind: 'availability',
    severity: 'UNKNOWN',
    check: 'quorum',
    alert: { runbook: 'Credentials and certificates', next: seq('doctor') },
    explanation: 'shared',
  },
} satisfies Declarations;

/** `clusterFindings` runs before every other rule, because those depend on its result. */
export const CLUSTER: Topic<typeof FINDINGS> = { findings: FINDINGS };

/** What is wrong with the cluster as a whole. A cluster that cannot be judged further has one finding that says so. */
export function clusterFindings(facts: Facts, options: SummarizeOptions): Observation[] {
  const broken = [...sharedServers(facts), ...conflictFindings(facts), ...secondLeader(facts)];
  const unfit =
    newerFormat(facts) ??
    removedLane(facts) ??
    leftOfRemovedLane(facts, options) ??
    otherCluster(facts) ??
    notInitialised(facts, options) ??
    noQuorum(facts, options);
  const symptoms = unfit ? [unfit] : [...setBackFindings(facts, options), ...leaderFindings(facts, options)];
  // These are about the lane, even where they name a single node.
  const subject = { kind: 'lane', id: facts.lane } as const;
  return [...broken, ...symptoms].map((symptom) => {
    const found = { subject, ...(recoveryFinding(symptom, facts, options) ?? symptom) };
    const hasNoQuorum = found.code === 'NO_QUORUM' || found.code === 'NOT_INITIALISED';
    const faults: FaultId[] = hasNoQuorum ? ['quorum', 'outage'] : found.code === 'NO_LEADER' ? ['outage'] : [];
    return faults.length > 0 ? { ...found, describes: [...(found.describes ?? []), ...faults] } : found;
  });
}

/** When the cluster itself is missing, a finding for each node would only repeat that. */
export function isClusterMissing(found: readonly Observation[], facts: Facts): boolean {
  return found.some(({ code, nodes }) =>
    code === 'NO_QUORUM'
      ? nodes.length === facts.configured && facts.nodes.every(({ state }) => state === 'EMPTY')
      : ['NOT_INITIALISED', 'WRONG_CLUSTER', 'CLUSTER_MIXED', 'LANE_REMOVED'].includes(code),
  );
}

function sharedServers({ nodes }: Facts): Observation[] {
  return sameServer(nodes).map((ids) =>
    observed(
      'SAME_SERVER',
      `${list(ids)} are the same Redis server (same run id), so its vote would count twice`,
      ids,
      [advice('give every --node a server of its own')],
    ),
  );
}

/** A fork shows as a conflict at many heights. Only the lowest one is reported. */
function conflictFindings({ conflicts }: Facts): Observation[] {
  return conflicts
    .slice(0, 1)
    .map(({ height, why, nodes }) =>
      observed('CONFLICT', [`the nodes conflict at height ${height}`, why], nodes, [
        seq('stream inspect', { from: height, to: height }),
        seq('repair plan'),
      ]),
    );
}

/** A sequencer announces only what q nodes held. Asked after that, q nodes must show it. */
function setBackFindings(facts: Facts, options: SummarizeOptions): Observation[] {
  const { earlier } = options;
  const admitted = members(facts).filter((n) => n.admitted);
  const head = Math.max(0, ...admitted.map((n) => n.head ?? 0));
  const { id, height } = earlier?.announced ?? { id: '', height: 0 };
  if (height <= head) return [];
  const own = facts.sequencers.find((one) => one.id === id);
  const able = own?.alive === true && own.ready;
  // A recovery may have gone on without these blocks. Its leader keeps its term, and its next block ends their chain.
  const handOver = able && facts.leader !== null && facts.leader.id !== id ? [seq('stepdown', { to: id })] : [];
  return [
    observed(
      'NODES_SET_BACK',
      [
        'the nodes were rolled back',
        `${id} has block ${height}, but no node has a block above ${head}`,
        own?.alive === true && !own.ready
          ? `${id} must lead to restore them, but is not ready (${own.why || 'no reason given'})`
          : `${able ? '' : `start ${id} again with its store; `}it restores the missing blocks when it leads`,
      ],
      idsOf(admitted),
      [
        ...joinRoster(facts, options),
        ...(own?.alive === true ? [] : [restart([id])]),
        ...(facts.hold !== null || isHeld(facts)
          ? [advice(`a failover pause (seq hold) keeps ${id} from leading`), seq('resume')]
          : []),
        ...handOver,
        seq('wait', { for: `height=${height}`, timeout: '1m' }),
        advice(
          `if the store of ${id} is lost, stop ${id}; the other sequencers then continue without ` +
            `the blocks above ${head}`,
        ),
      ],
    ),
  ];
}

/** Another holder leads listed nodes that are no members, by a configuration of their own. */
function secondLeader({ otherLeader }: Facts): Observation[] {
  if (otherLeader === null) return [];
  const { id, nodes, members: theirs } = otherLeader;
  return [
    observed(
      'TWO_LEADERS',
      [
        'two leaders are writing two chains',
        `${id} leads ${list(nodes)} with its own membership (${theirs.join(', ')})`,
      ],
      nodes,
      [advice(`stop sequencer ${id}, because its list of nodes does not match this cluster`), seq('node list')],
    ),
  ];
}

/** This release cannot read enough of the nodes to judge the lane. */
function newerFormat({ newer, configured, quorum }: Facts): Observation | null {
  if (newer.length === 0 || configured - newer.length >= quorum) return null;
  const reason = `this release of seq cannot read ${list(newer)}, which a later release has written`;
  return { ...observed('NODE_FOREIGN', reason, newer, [USE_NEWER_RELEASE]), verdict: 'UNKNOWN' };
}

function leftOfRemovedLane({ lane }: Facts, { wasRemoved }: SummarizeOptions): Observation | null {
  if (!wasRemoved) return null;
  return observed(
    'LANE_REMOVED',
    'the lane was removed with seq lane rm, so it cannot be recovered',
    [],
    [
      advice('choose another lane (--lane), or repeat the removal to delete its remaining data from the nodes'),
      { ...seq('lane rm', lane, { 'dry-run': true }), lane: DEFAULT_LANE },
    ],
  );
}

/** Too few nodes are left that could ever lead the lane again. */
function removedLane(facts: Facts): Observation | null {
  const { retired, configured, quorum } = facts;
  if (configured - retired.length >= quorum) return null;
  return observed('LANE_REMOVED', `the lane was permanently removed from ${list(retired)}`, retired, [
    advice('select another lane (--lane)'),
    seq('lane ls'),
  ]);
}

/** The nodes belong to another cluster, or to several. */
function otherCluster(facts: Facts): Observation | null {
  const foreign = members(facts).filter((n) => n.state === 'FOREIGN');
  if (facts.answered > 0 && foreign.length === facts.answered)
    return observed(
      'WRONG_CLUSTER',
      ['every node that responded belongs to another cluster', foreign.map((n) => `${n.id}: ${n.note}`).join('; ')],
      idsOf(foreign),
      [seq('status', { node: foreign.map((n) => `${n.id}=${n.url}`) })],
    );
  const names = new Map<string, string[]>();
  // A server that `seq node replace` has retired from this cluster has no vote, but its address is no mistake.
  const isReplaced = (cluster: string): boolean =>
    isRetired({ cluster }) && familyOf(clusterNamed(cluster)) === familyOf(facts.cluster);
  for (const { id, cluster } of facts.clusters)
    if (cluster !== '' && !isReplaced(cluster)) names.getOrInsert(cluster, []).push(id);
  // Generations of one cluster: some nodes came back from dumps that are older than a recovery. They do not vote.
  if (new Set([...names.keys()].map(familyOf)).size < 2 && isMostlyLost(facts)) return null;
  if (names.size < 2 || Math.max(...[...names.values()].map((ids) => ids.length)) >= facts.quorum) return null;
  return observed(
    'CLUSTER_MIXED',
    ['the nodes belong to different clusters', list([...names].map(([name, ids]) => `${ids.join(', ')} to ${name}`))],
    [...names.values()].flat(),
    [advice('list the nodes of one cluster only'), seq('config show')],
  );
}

/** Also with the silent nodes, too few are admitted for a quorum. */
function isMostlyLost(facts: Facts): boolean {
  return members(facts).filter((n) => n.admitted || isSilent(n)).length < facts.quorum;
}

const ONE_OF_MANY: NextStep = advice(
  'if this node is a member of a larger cluster and has lost its data, do not initialise it; ' +
    'connect to another node instead',
);

/** Nodes that have all lost their data look exactly like new ones. */
const HAD_A_CHAIN: NextStep = manual(
  { type: 'pass-stores' },
  'if the cluster had a chain, do not initialise it; pass the stores of its sequencers to seq ' +
    'cluster recover with --store, or start the sequencers if automatic recovery was on',
);

function notInitialised(facts: Facts, options: SummarizeOptions): Observation | null {
  const { answered, configured, quorum, lane, start, sequencers, absent } = facts;
  const nodes = members(facts);
  const empty = nodes.filter((n) => n.state === 'EMPTY');
  const bootstrap = nodes.filter((n) => n.admission === 'bootstrap');
  if (answered < quorum || empty.length + bootstrap.length !== answered) return null;
  // A silent node may hold a chain that the others have lost.
  if (answered < configured && bootstrap.length === 0 && lane === DEFAULT_LANE) return null;
  const ids = idsOf([...empty, ...bootstrap]);
  const stores = protectedReports(start);
  const ifNew = (step: NextStep): NextStep[] => (stores.length === 0 ? [step] : []);
  const found = (reason: Reason, next: NextStep[]): Observation => {
    if (stores.length === 0) return observed('NOT_INITIALISED', reason, ids, next);
    const known = start.cluster === '' ? `the nodes are empty, but ${describeStores(stores)}` : reason;
    return observed('NOT_INITIALISED', known, ids, [...recoverReportedChain(start), ...next]);
  };
  const caution = configured === 1 ? [ONE_OF_MANY] : [];
  if (bootstrap.length > 0) {
    const reason = ['seq cluster init was interrupted', `it did not finish on ${list(idsOf(bootstrap))}`];
    return found(reason, [...ifNew(seq('cluster init')), ...caution]);
  }
  const some = `${empty.length} of ${configured} nodes`;
  // A sequencer announces itself only in a lane that it has joined. So the lane had a chain, and its store has it.
  if (sequencers.length > 0) {
    const reason = [`${some} have lost their data`, `the chain can be recovered from ${list(idsOf(sequencers))}`];
    return observed('NO_QUORUM', reason, ids, [...reviveNodes(facts, options), RECOVER]);
  }
  if (options.isListed) return found(`${some} have lost this lane, which is still in the list of lanes`, [RECOVER_ALL]);
  const isDefault = lane === DEFAULT_LANE;
  const begin = ifNew(isDefault ? INIT_IF_NEW : addIfNew(lane));
  // Sequencers with a chain have met these nodes since they became empty, and do not run now.
  if (absent.length > 0) {
    const reason = `${some} are empty, but ${list(idsOf(absent))} had blocks from these nodes`;
    return found(reason, [...(isDefault ? [HAD_A_CHAIN] : []), RECOVER_FROM_STORE, ...begin]);
  }
  const all = answered === configured ? `all ${configured} nodes` : some;
  if (isDefault) {
    const reason = [`${all} are empty`, 'this cluster was never initialised, or has lost its data'];
    return found(reason, [HAD_A_CHAIN, ...begin, ...caution]);
  }
  const causes = 'the name is wrong, the lane was never added, or the nodes have lost it';
  return found([`${all} have no data for lane ${lane}`, causes], unknownLaneSteps(lane, begin));
}

function sameServer(nodes: readonly NodeRow[]): string[][] {
  const byRun = groupBy(nodes, ({ runId }) => serverOf(runId) || undefined);
  return [...byRun.values()].map(idsOf).filter((ids) => ids.length > 1);
}
