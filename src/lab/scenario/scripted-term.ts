// A leader whose writes reach only the nodes that a scenario chooses. It calls the same scripts as a sequencer, so the
// nodes end in a state that a real partition or crash produces. Pausing real processes would leave the outcome to
// socket buffers and timing.
import { quorumOf } from '../../core/timings/config.js';
import { seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { NodePort } from '../../core/ports/ports.js';
import { makeBlock } from '../../core/format/chain/block.js';
import { addTermRecordCall } from '../../core/format/node-records/term-record.js';
import { tellAll } from '../../core/nodes/ask-all.js';
import { systemRandom } from '../../core/base/system-clock.js';
import type { Block, Epoch, Header, NodeCall, NodeReply, NodeView, Owner } from '../../core/protocol/types.js';
import { CALL_TIMEOUT_MS } from './running-lab.js';

/** The leader id under which these terms appear in `seq history`. */
const LEADER_ID = 'scenario';
const LEASE_MS = 10_000;

type Parent = Pick<Header, 'height' | 'hash' | 'timestamp'>;

export interface ScriptedTerm {
  epoch: Epoch;
  /** Writes `count` empty blocks above `parent` to these nodes, and returns the last one. */
  append(parent: Parent, count: number, to: readonly NodePort[]): Promise<Block>;
}

/**
 * Wins the election on `voters`, runs `work`, and frees the locks, as the expiry of a dead leader's lease would. Like a
 * leader that crashes, it records the start of its term once its first block is committed, and records no end.
 */
export async function withTerm<T>(
  nodes: readonly NodePort[],
  voters: readonly NodePort[],
  work: (term: ScriptedTerm) => Promise<T>,
): Promise<T> {
  const owner = `${LEADER_ID}/${systemRandom.hex(8)}`;
  const { epoch: expectedEpoch, config, cluster } = await readNode(voters[0]!);
  const parentTimestamp = (await headOf(voters[0]!)).timestamp;
  const term = { cluster, leader: LEADER_ID, parentTimestamp, stamps: [] };
  const epoch = expectedEpoch + 1;
  try {
    await callAll(voters, { script: 'promote_leader', owner, expectedEpoch, ttlMs: LEASE_MS });
    await callAll(voters, { script: 'claim', owner, epoch, config });
    return await work({
      epoch,
      append: async (parent, count, to) => {
        for (let block = blockAbove(parent), written = 1; ; block = blockAbove(block), written++) {
          await callAll(to, appendCall(owner, epoch, block));
          if (written === 1 && to.length >= quorumOf(nodes.length)) {
            const { height, timestamp } = block;
            await callAll(to, addTermRecordCall({ kind: 'start', ...term, epoch, height, timestamp }));
          }
          if (written === count) return block;
        }
      },
    });
  } finally {
    await tellAll(voters, (node) => node.call({ script: 'release_lock', owner }, CALL_TIMEOUT_MS));
  }
}

export async function headOf(node: NodePort): Promise<Parent> {
  const { head, headHash } = await readNode(node);
  const { entries } = accepted(node, await node.read({ from: head, to: head, limit: 1, data: false }, CALL_TIMEOUT_MS));
  return { height: head, hash: headHash, timestamp: entries[0]?.timestamp ?? 0 };
}

/** An empty block. Its timestamp is above the parent's, because only the timestamp tells two rival blocks apart. */
export function blockAbove(parent: Parent): Block {
  const timestamp = Math.max(Date.now(), parent.timestamp + 1);
  return makeBlock({ height: parent.height + 1, parent: parent.hash, timestamp, data: new Uint8Array() });
}

export function appendCall(owner: Owner, epoch: Epoch, block: Block): Extract<NodeCall, { script: 'write_block' }> {
  return { script: 'write_block', owner, epoch, ttlMs: LEASE_MS, mode: 'append', block, entryEpoch: epoch };
}

export function unexpectedReply(node: NodePort, reply: NodeReply<unknown>): SeqError {
  const answer =
    reply.outcome === 'unknown'
      ? `did not answer (${reply.cause})`
      : reply.outcome === 'refused'
        ? `refused a call with ${reply.reason}`
        : 'accepted a write that it should refuse';
  return new SeqError({
    code: 'COMMAND_FAILED',
    message: 'the scenario was only partly staged',
    why: `${node.id} ${answer}; another program may be using the lab`,
    changed: 'unknown',
    next: [seq('lab scenario', 'reset')],
  });
}

async function readNode(node: NodePort): Promise<NodeView> {
  return accepted(node, await node.call({ script: 'inspect', brief: true }, CALL_TIMEOUT_MS));
}

async function callAll(nodes: readonly NodePort[], call: NodeCall): Promise<void> {
  const replies = await tellAll(nodes, (node) => node.call(call, CALL_TIMEOUT_MS));
  replies.forEach((reply: NodeReply<unknown>, at) => accepted(nodes[at]!, reply));
}

function accepted<T>(node: NodePort, reply: NodeReply<T>): T {
  if (reply.outcome === 'accepted') return reply.value;
  throw unexpectedReply(node, reply);
}
