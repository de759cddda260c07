// A repair that the leader carries out: its form in `seq:leader:request`, and the leader's part of it (docs/PROTOCOL.md
// sections 2 and 6). A leader repairs nodes by itself all the time. A request adds two things. The leader acts at once,
// even on nodes that it had given up for this term. And it sets aside a stream that only a reader can know to be
// damaged. A request never makes the leader write anything that it would not write anyway.
import { pause } from '../../base/pause.js';
import type { ChainStore, Clock, NodePort } from '../../ports/ports.js';
import type { LeaderAnswer } from '../../format/node-records/leader-answer.js';
import type { Hash, Height, LeaderRequest } from '../../protocol/types.js';
import type { NodeProgress } from '../../protocol/node-progress.js';
import { findRefillObstacle } from './refill-check.js';
import type { TermDriver } from './term-driver.js';
import { TIMES } from '../../timings/times.js';

export interface RepairOrder {
  digest: string;
  /** How long the leader may work on it. */
  limitMs: number;
  nodes: { id: string; replace: boolean; incarnation: string; why: string }[];
  /** Blocks that a person chose. The leader's own chain must hold them. */
  chosen: { height: Height; hash: Hash }[];
}

export function writeOrder(order: RepairOrder): string {
  return JSON.stringify(order);
}

/** Null when the plan cannot be read. */
export function readOrder(plan: string): RepairOrder | null {
  try {
    const order = JSON.parse(plan) as RepairOrder;
    const good =
      typeof order.digest === 'string' &&
      Number.isFinite(order.limitMs) &&
      Array.isArray(order.nodes) &&
      Array.isArray(order.chosen) &&
      order.nodes.every(
        (node) => typeof node.id === 'string' && typeof node.incarnation === 'string' && typeof node.why === 'string',
      ) &&
      order.chosen.every((one) => Number.isSafeInteger(one.height) && typeof one.hash === 'string');
    return good ? order : null;
  } catch {
    return null;
  }
}

/** True when this node holds the chain up to `head`. `replaced`: the incarnation that must be gone, '' for none. */
export function inOrder(track: NodeProgress, head: { height: number; hash: string }, replaced: string): boolean {
  if (track.standing !== 'claimed' || track.admission !== null || (replaced !== '' && track.incarnation === replaced))
    return false;
  return (
    track.head > head.height || (track.head === head.height && (track.headHash === '' || track.headHash === head.hash))
  );
}

export interface Duty {
  driver: TermDriver;
  nodes: readonly NodePort[];
  store: ChainStore;
  clock: Clock;
}

/** It never waits longer than the order allows. */
export async function carryOutOrder(
  request: LeaderRequest,
  { driver, nodes, store, clock }: Duty,
): Promise<LeaderAnswer> {
  const order = readOrder(request.plan);
  if (order === null) return { is: 'refused', why: 'the plan in the request cannot be read' };
  const unknown = order.nodes.filter(({ id }) => !nodes.some((node) => node.id === id));
  if (unknown.length > 0)
    return { is: 'refused', why: `this leader has no node ${unknown.map(({ id }) => id).join(', ')}` };
  const against = order.chosen.find(({ height, hash }) => store.header(height)?.hash !== hash);
  if (against !== undefined)
    return {
      is: 'refused',
      why: `this leader's chain does not contain block ${against.hash.slice(0, 8)} at height ${against.height}`,
    };

  const until = clock.now() + Math.min(order.limitMs, TIMES.repairLimitMs);
  for (const { id, replace, incarnation } of order.nodes) {
    const node = nodes.findIndex((one) => one.id === id);
    if (!replace || driver.state.nodes[node]!.incarnation !== incarnation) continue;
    const obstacle = await findRefillObstacle({ driver, store, clock }, node);
    if (obstacle !== undefined) return { is: 'refused', why: obstacle };
  }

  const open = new Map(order.nodes.map((node) => [node.id, node]));
  for (const { id, replace, incarnation, why } of order.nodes) {
    const node = nodes.findIndex((one) => one.id === id);
    if (replace) driver.damaged(node, incarnation, `${request.by}: ${why}`);
    driver.fix(node);
  }
  const { state } = driver;
  for (;;) {
    for (const [id, { replace, incarnation }] of open) {
      const track = state.nodes[nodes.findIndex((node) => node.id === id)]!;
      if (inOrder(track, state.committed, replace ? incarnation : '')) open.delete(id);
    }
    if (open.size === 0 || state.phase === 'ended' || clock.now() >= until) break;
    await pause(clock, TIMES.retryMs);
  }
  const done = order.nodes.filter(({ id }) => !open.has(id)).map(({ id }) => id);
  if (open.size === 0) return { is: 'done', inOrder: done };
  const left = [...open.keys()].map(
    (id) => `${id}: ${state.nodes[nodes.findIndex((node) => node.id === id)]!.why || 'still catching up'}`,
  );
  if (state.phase === 'ended') left.push(`the term ended: ${state.ended?.reason}`);
  return { is: 'partly', inOrder: done, why: left.join('; ') };
}
