// Findings about single nodes, each with the command that helps. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, manual, seq, type NextStep } from '../../../errors/steps.js';
import { generationOf, replaces } from '../../../format/chain/generation.js';
import { USE_NEWER_RELEASE } from '../../../format/versions/newer.js';
import { shortHash } from '../../../protocol/describe.js';
import { isNearEnd, MAX_EPOCH_LEAP } from '../../../protocol/types.js';
import { deleteConfiguration, deleteEpoch, forgetRecord, setStreamAside } from '../nodes/epochs.js';
import type { NodeRow, SummarizeOptions } from '../cluster-view.js';
import { letWrite, whyNoWrites } from '../nodes/write-refusal.js';
import { describeNodeProblem } from '../../../format/heartbeat/node-problems.js';
import { activeLeader, leaderProblem } from '../nodes/leader-view.js';
import { isInConflict } from '../nodes/node-row.js';
import { formatCount } from '../text/words.js';
import {
  idsOf,
  isAtClientLimit,
  isMisnamed,
  isOfFamily,
  isSilent,
  letIn,
  list,
  members,
  repairIfUnsaved,
  restoreNodes,
  type Facts,
} from './facts.js';
import {
  cutOffFromLeader,
  needsManualRepair,
  noReadmitRemedy,
  remedyFor,
  WAIT_UNTIL_HEALTHY,
  type Remedy,
} from './remedies.js';
import { emptyCopy, usePrimary } from './revive.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';
import { RECOVER, type Intent } from './intents.js';
import { forgetLostStores } from './roster.js';

const FINDINGS = {
  NODE_DOWN: {
    kind: 'availability',
    severity: 'WARN',
    check: 'thresholds',
    alert: { runbook: 'A slow or hanging node' },
    explanation: {
      meaning: 'A node is unreachable, or did not respond within the node timeout.',
      causes: ['the server or the network is down', 'the server hangs'],
      todo: [
        'test the connection with the command that `seq status` prints',
        'if the node is far away, raise --node-timeout',
      ],
    },
  },
  NODE_REFUSED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'thresholds',
    alert: { runbook: 'A slow or hanging node' },
    doctor: { check: 'rights', replaces: true },
    explanation: {
      meaning: 'A node responds, but rejects requests.',
      causes: [
        'the Redis server is loading its data, read-only, out of memory, or denies access',
        'the Redis server rejects writes because its disk is full or replicas are missing',
      ],
      todo: ['run `seq explain CODE` with the error code in the message'],
    },
  },
  NODE_NOT_ADMITTED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'thresholds',
    alert: { runbook: 'A node was wiped, or restored from an old dump' },
    doctor: { check: 'admission' },
    explanation: {
      meaning: 'A node may have lost data, so it has no vote until it is re-admitted.',
      causes: ['it restarted', "the node's data is gone or damaged", 'it is new'],
      todo: [
        'if there is a leader, wait; the leader re-admits the node, unless it runs with --no-readmit or ' +
          'cannot reach the node',
        'run `seq node admit --on ID` to wait for the re-admission',
        'if there is no leader, run `seq repair`',
      ],
    },
  },
  NODE_FOREIGN: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'The wrong servers', next: seq('config show') },
    explanation: {
      meaning: 'A node reports that it belongs to another cluster or has another id.',
      causes: [
        'an address is wrong',
        'the addresses of two nodes were swapped',
        'the server was made a replica of another node',
        'the node was away during a manual recovery, so it needs another `seq cluster recover`',
      ],
      todo: [
        'run `seq config show --origin` to see where the address comes from',
        'if the server holds a copy of another node of this cluster, `seq status` prints the commands that fix it',
        'if the server is meant to be this node and no cluster needs its data, delete its seq:* keys; ' +
          'the leader then admits it',
      ],
    },
  },
  NOT_MEMBER: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'The wrong servers', next: seq('config show') },
    explanation: {
      meaning:
        'A node given in --node, SEQ_NODE or the context is not a member of the cluster. The membership ' +
        'is stored on the nodes, and a list of addresses does not change it.',
      causes: [
        'the node list belongs to another cluster, or is out of date',
        'a server was added to the node list, but not to the cluster',
        'the node was removed from the cluster, but not from the node list; `seq run` ignores that node',
      ],
      todo: ['run `seq status` to see the members', 'remove the node from --node, SEQ_NODE or the context'],
    },
  },
  NODE_LAGGING: {
    kind: 'availability',
    severity: 'WARN',
    check: 'thresholds',
    alert: { runbook: 'A slow or hanging node' },
    explanation: {
      meaning: 'A node lacks committed blocks.',
      causes: [
        'the leader is backfilling the node, because it was unreachable',
        'it is slow',
        'the leader cannot reach the node, although this command can (because of a firewall, DNS, TLS or ' +
          'a password)',
        'the previous leader stopped before the node had caught up',
      ],
      todo: [
        'if the leader is backfilling the node, run `seq wait --for healthy`',
        "if the leader cannot reach the node, run `redis-cli -u URL ping` on the leader's host and fix " +
          'the connection',
        'if there is no leader, run `seq repair`',
        'see docs/DIVERGENCE.md',
      ],
    },
  },
  NODE_FENCED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'epoch',
    alert: { runbook: 'A wrong epoch', next: seq('epoch show') },
    doctor: { check: 'epoch' },
    explanation: {
      meaning: "A node's epoch is above the leader's, so the node rejects the leader's writes.",
      causes: ['an election attempt reached only this node', 'the epoch was raised by hand'],
      todo: ['wait; the leader starts a new term with a higher epoch', 'run `seq epoch show` to see the epochs'],
    },
  },
  EPOCH_BEHIND: {
    kind: 'availability',
    severity: 'WARN',
    check: 'epoch',
    alert: { runbook: 'A wrong epoch', next: seq('epoch show') },
    explanation: 'shared',
  },
  NODE_UNLEASED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'thresholds',
    alert: { runbook: 'A slow or hanging node' },
    explanation: {
      meaning: "The leader does not hold this node's lock.",
      causes: ['the lock expired while the node was slow', 'the node has only just become reachable again'],
      todo: ['wait; the leader takes the lock again with its next write'],
    },
  },
  NODE_ORPHAN: {
    kind: 'availability',
    severity: 'WARN',
    check: 'stream',
    alert: { runbook: 'A divergent node', next: seq('stream diff') },
    explanation: {
      meaning: "A node's last block differs from the committed block at the newest height of the chain.",
      causes: ['an old leader wrote the block to this node, but did not reach a quorum'],
      todo: [
        'run `seq stream inspect` to see both blocks',
        'if there is a leader, wait; it replaces the block',
        'otherwise run `seq repair`',
        'see docs/DIVERGENCE.md',
      ],
    },
  },
  DIVERGED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'stream',
    alert: { runbook: 'A divergent node', next: seq('repair plan') },
    explanation: {
      meaning:
        'A node is behind, and its last block differs from the committed block at that height. The committed ' +
        'chain is not affected.',
      causes: ['an old leader wrote a block to this node, but did not reach a quorum', 'the stream was edited by hand'],
      todo: [
        'run `seq stream inspect` to see the first divergent height',
        'if there is a leader that can reach the node, wait; the leader replaces the block',
        'otherwise run `seq repair`',
        'see docs/DIVERGENCE.md',
      ],
    },
  },
} satisfies Declarations;

export const NODES: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options, blocker }) => [
    ...nodeFindings(facts, blocker, options),
    ...epochDriftFindings(facts, blocker),
  ],
};

/** `blocker`: the worst finding about the cluster as a whole. */
function nodeFindings(facts: Facts, blocker: Observation | undefined, options: SummarizeOptions): Observation[] {
  return facts.nodes.flatMap((node) => {
    const found = nodeFinding(facts, node, blocker, options);
    const fault = `node ${node.id}` as const;
    if (found === null) return [];
    if (blocker?.describes?.includes(fault)) return { ...found, resultOf: { fault } };
    const describes = [fault, ...(found.describes ?? [])];
    const serverError = isSilent(node) ? node.note : whyNoWrites(node);
    if (serverError === '') return { ...found, describes };
    // Another lane may have lost its quorum to the same server.
    return { ...found, describes, resultOf: { fault }, sharedError: serverError };
  });
}

function nodeFinding(
  facts: Facts,
  n: NodeRow,
  blocker: Observation | undefined,
  options: SummarizeOptions,
): Observation | null {
  const { id, note } = n;
  // No admission and no repair reaches the node before it accepts writes.
  if (whyNoWrites(n) !== '' && n.state !== 'FOREIGN' && n.state !== 'STRANGER')
    return observed('NODE_REFUSED', `${id} ${whyNoWrites(n)}`, [id], letWrite(n));
  switch (n.state) {
    case 'OK':
      return null;
    case 'DOWN':
      return downFinding(facts, n, options);
    case 'REFUSED':
      return observed(
        'NODE_REFUSED',
        `${id} rejects requests (${note})`,
        [id],
        [...alignPassword(facts, n), ...repairIfUnsaved([n]), letIn(n, options)],
      );
    case 'FOREIGN':
      return foreignFinding(facts, n);
    case 'STRANGER':
      return observed('NOT_MEMBER', `${id} is ${note}`, [id], [unlist(n, facts.lane), seq('config show')]);
    case 'EMPTY':
    case 'OUT':
      return withCause(facts, n, admissionFinding(facts, n, blocker));
    case 'WARN':
      if (isNearEnd(n) || (n.epoch ?? 0) > (facts.leader?.epoch ?? Infinity) + MAX_EPOCH_LEAP)
        return observed('NODE_FENCED', [`${id} rejects all blocks`, note], [id], [deleteEpoch(n.url, facts.lane)]);
      return withCause(facts, n, admittedFinding(facts, n, blocker));
  }
}

/** Giving this node's password to the sequencers would lock them out of the quorum. */
function alignPassword(facts: Facts, { id, error }: NodeRow): NextStep[] {
  if (error?.code !== 'NOAUTH' || members(facts).filter((node) => !isSilent(node)).length < facts.quorum) return [];
  const fix = `if all nodes should share it, set it on the server of ${id}`;
  return [advice(`the other nodes accept the password of this command; ${fix}`)];
}

function downFinding(facts: Facts, n: NodeRow, options: SummarizeOptions): Observation {
  const { id, note } = n;
  const next: Intent[] = restoreNodes([n], facts, options);
  if (isAtClientLimit(n)) return observed('NODE_DOWN', `${id} accepts no new connections (${note})`, [id], next);
  // A node that a known command starts, as in the lab, has not lost its host.
  if (!options.startCommand?.(id)) next.push({ kind: 'replace-node', id }, ...forgetLostStores(facts, options));
  return observed('NODE_DOWN', `${id} is unreachable (${note})`, [id], next);
}

/** Names what keeps the leader from fixing the node. The code stays that of the node's fault, as alerts use it. */
function withCause(facts: Facts, n: NodeRow, found: Observation | null): Observation | null {
  if (found === null) return null;
  if (n.info['role'] === 'slave')
    return { ...found, statements: [`${n.id} is not usable`, n.note], next: [usePrimary(n)] };
  const cutOff = cutOffFromLeader(facts, n);
  if (cutOff === undefined) return found;
  return { ...found, statements: [cutOff.reason, `${n.id} ${faultOf(n)}`], next: cutOff.next };
}

function faultOf({ admitted, firstDivergentHeight, lag }: NodeRow): string {
  if (!admitted) return 'is not admitted';
  if (firstDivergentHeight !== null) return `diverged at height ${firstDivergentHeight}`;
  return lag ? `is ${formatCount(lag, 'block')} behind` : 'is not part of the lease';
}

/** The record of an unfinished re-admission does not keep its cause. */
const WHY_READMITTED = 'unless it is new, it had lost its data or restarted';

function admissionFinding(facts: Facts, n: NodeRow, blocker: Observation | undefined): Observation {
  const { id } = n;
  const what = n.state === 'EMPTY' ? [`${id} is empty and has lost its data`] : [`${id} is not admitted`, n.note];
  const found = (progress: string, next: readonly Intent[]): Observation =>
    observed('NODE_NOT_ADMITTED', [...what, progress], [id], next);
  if (n.strayConfig) return found('', [deleteConfiguration(n.url, facts.lane)]);
  const noReadmit = noReadmitRemedy(facts);
  if (noReadmit !== undefined) return found(noReadmit.reason, noReadmit.next);
  // Without a quorum there is nobody to promise a re-admission, and only a recovery may help.
  if (blocker?.code === 'NO_QUORUM') return found(n.admission === 'admitting' ? WHY_READMITTED : '', blocker.next);
  const later = 'will re-admit it';
  const hasStarted = n.admission === 'admitting' || leaderProblem(facts, id)?.kind === 'readmitting';
  const { progress, next } = remedyFor(facts, blocker, { now: hasStarted ? 'is re-admitting it' : later, later });
  // `node admit` waits for the leader's re-admission, and says why if it does not come.
  return found(progress, activeLeader(facts) === undefined ? next : [seq('node admit', { on: id })]);
}

function admittedFinding(facts: Facts, n: NodeRow, blocker: Observation | undefined): Observation | null {
  const { id, note } = n;
  const { leader } = facts;
  // A conflict is a finding about the cluster, because it does not show which of the nodes is wrong.
  if (n.firstDivergentHeight !== null)
    return isInConflict(n, facts.conflicts) ? null : divergedFinding(facts, n, blocker);
  if (n.lockStuck !== '')
    return leader === null
      ? null
      : {
          ...observed('LOCK_STUCK', [`${id} cannot vote`, note], [id], [seq('stepdown', { revoke: true })]),
          verdict: 'WARN',
        };
  if ((n.lag ?? 0) > 0) {
    const { progress, next } =
      quarantineRemedy(facts, n) ?? remedyFor(facts, blocker, { now: 'is backfilling it', later: 'will backfill it' });
    return observed('NODE_LAGGING', [`${id} is ${formatCount(n.lag!, 'block')} behind`, progress], [id], next);
  }
  if (leader !== null && (n.epoch ?? 0) > leader.epoch) {
    const reason = [`${id} rejects the leader's writes`, `${note}, so ${leader.id} has to start a new term`];
    return observed('NODE_FENCED', reason, [id], [seq('epoch show')]);
  }
  if (facts.conflicts.some((one) => one.height === n.head && one.nodes.includes(id))) return null;
  if (leader !== null && n.owner === leader.owner && (n.epoch ?? 0) < leader.epoch)
    return observed(
      'EPOCH_BEHIND',
      `${id} is at epoch ${n.epoch}, below the leader's ${leader.epoch}`,
      [id],
      [seq('epoch heal')],
    );
  return observed('NODE_UNLEASED', [`${id} is not part of the lease`, note], [id], [WAIT_UNTIL_HEALTHY]);
}

/** The leader ignores a quarantined node until a repair asks for it. */
function quarantineRemedy(facts: Facts, { id }: NodeRow): Remedy | undefined {
  const problem = leaderProblem(facts, id);
  if (problem?.kind !== 'quarantined') return undefined;
  return { progress: describeNodeProblem(facts.leader!.id, problem), next: [seq('repair')] };
}

function divergedFinding(facts: Facts, n: NodeRow, blocker: Observation | undefined): Observation {
  const { id, diverged, headHash, firstDivergentHeight } = n;
  const committed = diverged?.committed ?? facts.committed?.hash ?? '';
  const what = [
    `${id} diverged at height ${firstDivergentHeight}`,
    `it holds block ${shortHash(headHash ?? '')}, but ${shortHash(committed)} is committed`,
  ];
  // A leader replaces an uncommitted block only if an earlier epoch wrote it.
  const needsChoice = diverged !== null && (n.headEpoch ?? 0) >= diverged.epoch;
  const { progress, next } = needsChoice
    ? { progress: '', next: [seq('repair plan')] }
    : (quarantineRemedy(facts, n) ??
      remedyFor(facts, blocker, { now: 'is replacing the block', later: 'will replace the block' }));
  return observed(diverged === null ? 'NODE_ORPHAN' : 'DIVERGED', [...what, progress], [id], next);
}

/** Without a leader there is no epoch to compare a node with, so the healthy nodes are compared with each other. */
function epochDriftFindings(facts: Facts, blocker: Observation | undefined): Observation[] {
  if (facts.locksOnly || !needsManualRepair(facts, blocker)) return [];
  const healthy = members(facts).filter(({ state }) => state === 'OK');
  const epochs = [...new Set(healthy.map(({ epoch }) => epoch ?? 0))].sort((a, b) => b - a);
  if (epochs.length < 2 || epochs[0]! > epochs.at(-1)! + MAX_EPOCH_LEAP) return [];
  const groups = epochs.map((epoch) => `${epoch} on ${list(idsOf(healthy.filter((n) => n.epoch === epoch)))}`);
  const behind = idsOf(healthy.filter(({ epoch }) => epoch !== epochs[0]));
  return [
    observed('EPOCH_BEHIND', `the nodes have different epochs (${groups.join(', ')})`, behind, [seq('epoch heal')]),
  ];
}

/** One list of nodes serves all lanes, and a resize may have left this lane out. */
function unlist({ id }: NodeRow, lane: string): NextStep {
  const remove = `remove ${id} from the context, --node or SEQ_NODE`;
  const add = `if other lanes use ${id}, add it to this lane with seq cluster resize; otherwise ${remove}`;
  return manual({ type: 'unlist-node', id }, lane === DEFAULT_LANE ? remove : add);
}

const REFILL = 'the leader re-admits the node once its admission record is deleted';

/** A copy of another node is emptied by hand. Any other data is not ours to touch: the address may be wrong. */
function foreignFinding(facts: Facts, n: NodeRow): Observation {
  const { id, url, note } = n;
  if (facts.newer.includes(id))
    return observed('NODE_FOREIGN', [`${id} cannot be read`, note], [id], [USE_NEWER_RELEASE]);
  const to = facts.replacements?.find((one) => one.id === id)?.to;
  if (to !== undefined) {
    const reason = `the server of ${id} is retired, but the node's move to ${to} is unfinished`;
    const found = observed('NODE_FOREIGN', reason, [id], [seq('node replace', { on: id, to, 'dry-run': true })]);
    return { ...found, describes: [`replacement ${id}`] };
  }
  const copy = facts.copied.find((one) => one.id === id);
  const others = members(facts).filter((one) => one.admitted).length;
  // A recovery ignores a server that was set up as another node, and its address may be wrong.
  const isOwn = facts.clusters.some((one) => one.id === id && one.node === id);
  // Another generation of this cluster. What counts stands on the others: it has nothing that is missing there.
  if (isOwn && isOfFamily(facts.cluster, n) && n.cluster !== facts.cluster && others >= facts.quorum) {
    const isOlder = !isMisnamed(facts, n) && generationOf(n.cluster) < generationOf(facts.cluster);
    if (isOlder) {
      const missed = [`${id} missed a recovery`, `${note}, and the other nodes are in ${facts.cluster}`];
      // One command hands it to the leaders of all lanes, and keeps its streams aside.
      return observed('NODE_FOREIGN', missed, [id], [RECOVER]);
    }
    const byHand = isMisnamed(facts, n) ? ', which is not a valid generation number' : '';
    const reason = [
      `${id} has a different generation (recovery count) in its cluster id`,
      `${note}${byHand}, and the other nodes are in ${facts.cluster}`,
      REFILL,
    ];
    return observed('NODE_FOREIGN', reason, [id], [forgetRecord(url, facts.lane)]);
  }
  if (copy === undefined && replaces(facts.cluster, n.cluster) && others >= facts.quorum) {
    const reason = [`${id} still holds the chain from before the lane was re-created`, note, REFILL];
    const aside = (n.head ?? 0) > (n.floor ?? 0) ? [setStreamAside(url, facts.lane, n.cluster)] : [];
    return observed('NODE_FOREIGN', reason, [id], [...aside, forgetRecord(url, facts.lane)]);
  }
  if (copy === undefined)
    return observed('NODE_FOREIGN', [`${id} is not this cluster's node`, note], [id], [seq('config show')]);
  const state = copy.isReplica ? 'is a Redis replica, so it rejects writes and holds' : 'holds';
  const reason = [`${id} ${state} a copy of the data of ${copy.of}`, REFILL];
  return observed('NODE_FOREIGN', reason, [id], emptyCopy(facts, n, copy));
}
