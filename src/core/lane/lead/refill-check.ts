// A rebuild takes the vote from a node until the leader has filled it again from its own store (docs/PROTOCOL.md
// section 8). Only a read finds damage in that store, so the leader reads those blocks before it sets a stream aside on
// request.
import { pause } from '../../base/pause.js';
import type { ChainStore, Clock } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';
import { TIMES } from '../../timings/times.js';
import type { TermDriver } from './term-driver.js';

interface RefillContext {
  driver: TermDriver;
  store: Pick<ChainStore, 'get' | 'head'>;
  clock: Clock;
}

/** Commits continue between two slices. */
const SLICE_BYTES = 1024 * 1024;
const BLOCK_OVERHEAD_BYTES = 1024;

/** Why the leader could not fill this node again. Undefined if it has every block. */
export async function findRefillObstacle(context: RefillContext, node: number): Promise<string | undefined> {
  const { driver, store, clock } = context;
  const hasEnded = (): boolean => driver.state.phase === 'ended';
  let unreadable: Height[] = [];
  let bytes = 0;
  for (let height = driver.refillFloor(node) + 1, head = store.head().height; height <= head; height++) {
    const block = store.get(height);
    if (block === undefined) unreadable.push(height);
    bytes += (block?.data.length ?? 0) + BLOCK_OVERHEAD_BYTES;
    if (bytes < SLICE_BYTES) continue;
    bytes = 0;
    await pause(clock, 1);
    if (hasEnded()) return undefined;
  }
  // A failed read makes the store fetch the block, possibly from the very stream that is to be set aside.
  const endAt = clock.now() + 2 * TIMES.storeRepairMs;
  while (unreadable.length > 0 && clock.now() < endAt) {
    await pause(clock, TIMES.retryMs);
    if (hasEnded()) return undefined;
    const floor = driver.refillFloor(node);
    const first = unreadable.findIndex((height) => height > floor && store.get(height) === undefined);
    unreadable = first < 0 ? [] : unreadable.slice(first);
  }
  if (unreadable.length === 0) return undefined;
  return (
    `block ${unreadable[0]} is damaged in its store, and no node, peer or backup supplied it, so it could not fill ` +
    'the node again; start a sequencer whose store has that block'
  );
}
