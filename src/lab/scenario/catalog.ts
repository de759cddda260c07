// The scenarios of `seq lab scenario`: what each one needs, how it is staged, and what it tells the operator.
import { quorumOf } from '../../core/timings/config.js';
import { seq, type NextStep } from '../../core/errors/steps.js';
import type { NodePort } from '../../core/ports/ports.js';
import { duration } from '../../core/text/duration.js';
import { formatSize } from '../../core/text/units.js';
import { laneLoad } from '../../core/inspect/view/sequencers/lane-load.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import { find, labPause, wipeNode } from '../act.js';
import { getJson } from '../http-get.js';
import { waitUntil } from '../processes.js';
import { buildBacklog } from './backlog.js';
import { makeHealthy, makeIdle, waitForView } from './baseline.js';
import { CALL_TIMEOUT_MS, processesOf, type RunningLab } from './running-lab.js';
import { appendCall, blockAbove, headOf, unexpectedReply, withTerm } from './scripted-term.js';

export interface Staged {
  /** One line. */
  headline: string;
  /** What happened, in order. */
  story: string[];
  /** The nodes or sequencers that have the fault. */
  affected: string[];
  /** What to try. Following these steps in order ends the failure. */
  next: NextStep[];
}

export interface Scenario {
  summary: string;
  minNodes?: number;
  minSequencers?: number;
  /** Blocks must be at least this far apart, which also rules out --eager. */
  minBlockTimeMs?: number;
  /** It also works in a lab that was started with --lanes. */
  supportsLanes?: true;
  stage(lab: RunningLab): Promise<Staged>;
}

const LAB = { c: 'lab' };
const STATUS = seq('status', LAB);
const INSPECT = seq('stream inspect', LAB);
const REPAIR_STEPS = [INSPECT, seq('repair', LAB), seq('stream verify', LAB)];
const MISSED_BLOCKS = 5;
const FAILED_ELECTIONS = 3;

export const SCENARIOS = {
  diverged: {
    summary: 'one node holds a block that differs from the committed one',
    minNodes: 3,
    stage: withSequencersStopped(async (nodes) => {
      const [cutOff, ...others] = nodes as [NodePort, ...NodePort[]];
      const head = await headOf(cutOff);
      const orphan = await withTerm(nodes, nodes, (term) => term.append(head, 1, [cutOff]));
      const after = { ...head, timestamp: orphan.timestamp };
      const last = await withTerm(nodes, others, (term) => term.append(after, 3, others));
      return {
        headline: `${cutOff.id} has diverged from the other nodes at height ${orphan.height}.`,
        story: [
          `A leader wrote block ${orphan.height} to ${cutOff.id} only and crashed. The next leader could not reach ` +
            `${cutOff.id}, and committed different blocks ${orphan.height} to ${last.height} on ${idsOf(others)} ` +
            'before it crashed too.',
        ],
        affected: [cutOff.id],
        next: REPAIR_STEPS,
      };
    }),
  },
  lagging: {
    summary: 'one node lacks the newest committed blocks',
    minNodes: 3,
    stage: withSequencersStopped(async (nodes) => {
      const others = nodes.slice(0, -1);
      const behind = nodes.at(-1)!;
      const head = await headOf(behind);
      const last = await withTerm(nodes, nodes, (term) => term.append(head, MISSED_BLOCKS, others));
      return {
        headline: `${behind.id} is ${MISSED_BLOCKS} blocks behind the other nodes.`,
        story: [
          `A leader committed blocks ${head.height + 1} to ${last.height} on ${idsOf(others)} while it could not ` +
            `reach ${behind.id}. It crashed before ${behind.id} caught up.`,
        ],
        affected: [behind.id],
        next: REPAIR_STEPS,
      };
    }),
  },
  'partial-write': {
    summary: 'the leader crashed after its last block reached only one node',
    minNodes: 3,
    stage: withSequencersStopped(async (nodes) => {
      const reached = nodes[0]!;
      const head = await headOf(reached);
      const { height } = await withTerm(nodes, nodes, (term) => term.append(head, 1, [reached]));
      return {
        headline: `Block ${height} is on ${reached.id} only, so it is not committed.`,
        story: [
          `A leader crashed while it was writing block ${height}. A commit needs ${quorumOf(nodes.length)} of ` +
            `${nodes.length} nodes, so no client got a receipt for this block.`,
        ],
        affected: [reached.id],
        next: REPAIR_STEPS,
      };
    }),
  },
  'data-loss': {
    summary: 'one node restarted without its data',
    minNodes: 3,
    stage: withSequencersStopped(async (nodes, lab) => {
      const record = processesOf(lab, 'redis').at(-1)!;
      await wipeNode({ directory: lab.directory, state: lab.state, record, signal: lab.signal });
      return {
        headline: `${record.name} is empty and has lost its data.`,
        story: [
          `${record.name} was killed, its files were deleted, and it was restarted. It does not count ` +
            `toward the quorum until it is backfilled from ${idsOf(nodes.slice(0, -1))}.`,
        ],
        affected: [record.name],
        next: REPAIR_STEPS,
      };
    }),
  },
  'epoch-drift': {
    summary: 'the nodes disagree on the epoch after failed elections',
    minNodes: 3,
    stage: withSequencersStopped(async (nodes) => {
      const ahead = nodes.at(-1)!;
      let epoch = 0;
      for (let round = 0; round < FAILED_ELECTIONS; round++)
        epoch = await withTerm(nodes, [ahead], async (term) => term.epoch);
      return {
        headline: `${ahead.id} is at epoch ${epoch}, and the other nodes are at epoch ${epoch - FAILED_ELECTIONS}.`,
        story: [
          `A candidate that could reach only ${ahead.id} lost ${FAILED_ELECTIONS} elections. Each attempt raised ` +
            `the epoch of ${ahead.id}, and a node never lowers its epoch.`,
        ],
        affected: [ahead.id],
        next: [seq('epoch show', LAB), seq('epoch heal', LAB)],
      };
    }),
  },
  zombie: {
    summary: 'a frozen leader was replaced, and the nodes reject its write',
    minSequencers: 2,
    stage: stageZombie,
  },
  'quorum-loss': {
    summary: 'too few nodes respond, so nothing can be committed',
    stage: stageQuorumLoss,
  },
  backlog: {
    summary: 'items arrive faster than the blocks can take them',
    minBlockTimeMs: 500,
    stage: stageBacklog,
  },
  reset: {
    summary: 'end any scenario and make the lab healthy again',
    supportsLanes: true,
    stage: async (lab) => {
      await makeHealthy(lab);
      return {
        headline: 'The lab is healthy, and all of its processes are running.',
        story: [],
        affected: [],
        next: [STATUS],
      };
    },
  },
} satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof SCENARIOS;
export const SCENARIO_NAMES = Object.keys(SCENARIOS) as ScenarioName[];

/** For a fault on the nodes, which a running leader would repair within a second. */
function withSequencersStopped(
  stage: (nodes: readonly NodePort[], lab: RunningLab) => Promise<Staged>,
): Scenario['stage'] {
  return async (lab) => {
    await makeIdle(lab);
    const staged = await lab.withNodes(({ nodes }) => stage(nodes, lab));
    const starts = processesOf(lab, 'sequencer').map(({ name }) => seq('lab start', name));
    return {
      ...staged,
      story: [...staged.story, 'The sequencers are stopped, because a leader would repair this by itself.'],
      next: [STATUS, ...staged.next, ...starts],
    };
  };
}

async function stageZombie(lab: RunningLab): Promise<Staged> {
  const stale = (await makeHealthy(lab)).leader!;
  await labPause(lab.directory, stale.id);
  lab.report(`paused the leader ${stale.id}; waiting for its lease to expire`);
  // A node that the successor has not claimed yet could still accept the stale write.
  const { leader } = await waitForView(
    lab,
    'elect a new leader',
    (view) =>
      view.leader !== null &&
      view.leader.id !== stale.id &&
      view.nodes.every((node) => node.state === 'OK' && node.owner === view.leader?.owner) &&
      view.sequencers.every(({ id }) => id !== stale.id),
  );
  // A resumed sequencer notices its expired lease and sends nothing, so its in-flight write is sent for it.
  const refusals = await lab.withNodes(async ({ nodes }) => {
    const write = appendCall(stale.owner, stale.epoch, blockAbove(await headOf(nodes[0]!)));
    return tellAll(nodes, async (node) => {
      const reply = await node.call(write, CALL_TIMEOUT_MS);
      if (reply.outcome !== 'refused' || reply.reason !== 'FENCING_ERROR') throw unexpectedReply(node, reply);
      return `  ${node.id} refused the write: ${reply.reason}`;
    });
  });
  return {
    headline: `${stale.id} is a stale leader, and every node rejects its writes.`,
    story: [
      `${stale.id} was frozen (SIGSTOP) while it led epoch ${stale.epoch}. Its lease expired, and ${leader!.id} took ` +
        `over at epoch ${leader!.epoch}. This command then sent a block with the lock token and epoch of ${stale.id}:`,
      ...refusals,
      `${stale.id} is still frozen. When it resumes, it becomes a follower.`,
    ],
    affected: [stale.id],
    next: [STATUS, seq('history', LAB), seq('lab unpause', stale.id), seq('lab logs', stale.id)],
  };
}

async function stageQuorumLoss(lab: RunningLab): Promise<Staged> {
  const { leader } = await makeHealthy(lab);
  const nodes = processesOf(lab, 'redis').map(({ name }) => name);
  const quorum = quorumOf(nodes.length);
  const frozen = nodes.slice(quorum - 1);
  for (const name of frozen) await labPause(lab.directory, name);
  lab.report(`paused ${listed(frozen)}; waiting for the leader's lease to expire`);
  const { port } = find(lab.state, leader!.id);
  await waitUntil(
    {
      what: `${leader!.id} to give up leadership`,
      timeoutMs: 30_000 + lab.state.settings.ttlMs,
      everyMs: 100,
      signal: lab.signal,
    },
    async () => (await getJson(port, 'getStatus', CALL_TIMEOUT_MS))?.['role'] === 'follower' || undefined,
  );
  return {
    headline: `${nodes.length - frozen.length} of ${nodes.length} nodes can respond, and a commit needs ${quorum}.`,
    story: [
      `This command froze ${listed(frozen)} (SIGSTOP), which looks like a network partition to the sequencers. ` +
        'No data is lost. Commits resume when a quorum responds again.',
    ],
    affected: frozen,
    next: [STATUS, ...frozen.map((name) => seq('lab unpause', name))],
  };
}

async function stageBacklog(lab: RunningLab): Promise<Staged> {
  const { view, itemBytes } = await buildBacklog(lab);
  const { id } = view.leader!;
  const { waitingItems } = laneLoad(view)!;
  return {
    headline: `${waitingItems} items wait in the queue of ${id}, and every new item waits behind them.`,
    story: [
      `This command submitted items of ${formatSize(itemBytes)}, of which only one fits into a block. No process has ` +
        `failed. The queue drains by itself in about ${duration(waitingItems * lab.state.settings.blockTimeMs)}, and ` +
        'the committed items stay in the chain.',
    ],
    affected: [id],
    next: [STATUS, seq('explain', 'BACKLOG'), seq('lab scenario', 'reset')],
  };
}

function idsOf(nodes: readonly NodePort[]): string {
  return listed(nodes.map(({ id }) => id));
}

function listed(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}
