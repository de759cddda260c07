// The local store as the protocol sees it (LocalChain), and the retention rule (docs/PROTOCOL.md sections 4 and 10).
// The nodes keep the newest retainBlocks blocks or retainBytes payload bytes, whichever is less. They always keep the
// two newest blocks. They never trim a block that is not on this disk yet: if the leader died, the only copy would be
// lost. Blocks without a second copy stay longer (copies/).
import type { Limits } from '../timings/config.js';
import type { ChainStore } from '../ports/ports.js';
import type { NodeIndex } from '../protocol/node-progress.js';
import type { LocalChain, Trim } from '../protocol/term-state.js';
import type { Height } from '../protocol/types.js';

/** Lowers the floor of the ordinary retention. */
export interface ExtraRetention {
  /** The height to which the append of a block with this payload trims each node. */
  trimTo(ordinaryFloor: Height, nextBytes: number): readonly Height[];
  /** The height above which an empty node is filled. */
  refillFloor(ordinaryFloor: Height, node: NodeIndex): Height;
  /** Whether an append would release blocks. */
  canShrink(): boolean;
}

export function localChain(
  store: ChainStore,
  genesis: string,
  limits: () => Pick<Limits, 'retainBlocks' | 'retainBytes'>,
  synced: () => number,
  { seen, copies }: { seen?: LocalChain['seen']; copies?: ExtraRetention | undefined } = {},
): LocalChain {
  // The block below the first one of a trimmed store is known as a parent.
  const hashAt = (height: number) =>
    height === 0 ? genesis : (store.header(height)?.hash ?? store.header(height + 1)?.parent);
  let waits = false;
  let last: Trim | undefined;
  const trimAt = (to: Height): Trim | undefined => {
    if (last?.to === to) return last;
    const hash = to > 0 ? hashAt(to) : undefined;
    return (last = hash === undefined ? undefined : { to, hash });
  };
  return {
    head: () => store.head(),
    first: () => store.first(),
    hashAt,
    ...(seen ? { seen } : {}),
    trimFor(next) {
      const { retainBlocks, retainBytes } = limits();
      const floor = store.retainedFloor({ blocks: retainBlocks - 1, bytes: Math.max(0, retainBytes - next.size) });
      const due = Math.min(floor, next.height - 2); // never past last committed − 1
      const ordinary = Math.min(due, synced());
      waits = ordinary < due;
      const floors = copies?.trimTo(ordinary, next.size) ?? [ordinary];
      const highest = Math.max(...floors);
      const trim = trimAt(highest);
      return trim && floors.some((to) => to < highest) ? { ...trim, byNode: floors.map(trimAt) } : trim;
    },
    trimWaits: () => waits || copies?.canShrink() === true,
    retainedFloor(node) {
      const { retainBlocks, retainBytes } = limits();
      const ordinary = Math.max(
        0,
        Math.min(store.retainedFloor({ blocks: retainBlocks, bytes: retainBytes }), store.head().height - 1),
      );
      const height = copies?.refillFloor(ordinary, node) ?? ordinary;
      return { height, hash: hashAt(height) ?? genesis };
    },
  };
}
