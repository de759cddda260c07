// One reading of a node's lane registry (lua/read_lanes.lua), which may first have to build the node's index in steps.
import type { Clock, NodePort } from '../ports/ports.js';
import { HOST_TIMES } from '../timings/times.js';
import { bounded } from '../nodes/ask-all.js';
import type { CallResult, NodeCall, NodeReply } from '../protocol/types.js';

export type ReadCall = Extract<NodeCall, { script: 'read_lanes' }>;

/** Each step indexes about 1,000 names. The node keeps the progress, so the next reading continues. */
const MAX_INDEX_STEPS = 1000;

export async function readLanesOn(
  port: NodePort,
  call: ReadCall,
  at: { limitMs: number; clock: Clock },
): Promise<NodeReply<CallResult['read_lanes']>> {
  const limitMs = Math.max(at.limitMs, HOST_TIMES.registryLimitMs);
  const needsIndex = call.part === 'removed' || (call.part === 'active' && call.selector === 'indexed');
  for (let step = 0; step < MAX_INDEX_STEPS; step++) {
    const reply = await bounded(port.call(call, limitMs), limitMs, at.clock);
    if (!needsIndex || reply.outcome !== 'accepted' || reply.value.last !== '' || reply.value.size === 0) return reply;
  }
  return { outcome: 'unknown', step: 'call', cause: 'the lane registry is still being indexed' };
}
