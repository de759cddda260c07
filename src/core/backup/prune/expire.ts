// Which blocks and snapshots does no restore to a time within an age need? The block at the beginning of that age must
// be restored with its remembered keys, and a child must reach it from a snapshot. What is not known counts as needed.
// Where that block cannot be restored, an older one may be the last that can, so nothing is given up.
import { heightOfSnapshot } from '../../format/chain/snapshot.js';
import type { Height } from '../../protocol/types.js';
import type { Catalog } from '../catalog/catalog.js';
import { floorOf, withWindowOf, type Floor } from '../layout/chain-state.js';
import { firstOf, hasChild, heldOf, keysWholeAt, mayHaveChild, type BackedChain } from '../catalog/holdings.js';
import { damageOfSnapshot } from '../verify/prove-snapshots.js';
import { gapsIn, rangeAt } from '../ranges.js';
import { headersAt, readChains } from '../read/read.js';
import { heightsAt, keyWindows } from '../read/search.js';
import { BackedSnapshots } from '../layout/snapshots.js';

/** Why a lane keeps its lowest block. */
export type KeptFor = 'age' | 'keys' | 'snapshot' | 'child' | 'unknown-child' | 'damage';

export interface Expiry {
  chain: BackedChain;
  /** Undefined: the floor stays where it is. */
  floor?: Floor;
  keptFor: KeptFor;
}

/** `sinceMs`: the beginning of the age. It changes nothing. */
export async function planExpiry(catalog: Catalog, sinceMs: number): Promise<Expiry[]> {
  const chains = catalog.chains.filter(({ note }) => note !== undefined);
  const atTime = await heightsAt(catalog, chains, sinceMs);
  const plans = new Map<BackedChain, Expiry>(chains.map((chain) => [chain, { chain, keptFor: 'age' }]));
  const ends: { chain: BackedChain; to: Height }[] = [];
  for (const chain of chains) {
    const to = atTime.get(chain)!.height;
    if (to === 0) continue;
    if (!mayHaveChild(chain) || chain.snapshots.countBelow(to + 1) > 0) ends.push({ chain, to });
    else plans.set(chain, { chain, keptFor: childOf(chain) });
  }
  const then = ends.map(({ chain, to }) => ({ chain: withWindowOf(chain, sinceMs), to }));
  const snapshots = await soundSnapshots(catalog, ends);
  const unread: { chain: BackedChain; from: Height; to: Height }[] = [];
  for (const [at, window] of (await keyWindows(catalog, then)).entries()) {
    const { chain, to } = ends[at]!;
    const isAboveDamage = window.lowest > firstOf(chain, to);
    if (window.from === undefined && isAboveDamage && to < keysWholeAt(chain, window.lowest)) {
      plans.set(chain, { chain, keptFor: 'damage' });
      continue;
    }
    const keysFrom = window.from ?? (isAboveDamage ? window.lowest : floorOf(chain));
    const expiry = expiryOf(chain, { to, keysFrom, snapshot: snapshots.get(chain) });
    plans.set(chain, expiry);
    if (expiry.floor?.snapshot !== undefined)
      unread.push({ chain, from: heightOfSnapshot(expiry.floor.snapshot) + 1, to: keysFrom - 1 });
  }
  // The blocks from the snapshot up to the window. A listing does not show that one of their files is cut.
  for await (const piece of readChains(catalog, unread))
    if ('damage' in piece) plans.set(piece.want.chain, { chain: piece.want.chain, keptFor: 'damage' });
  return [...plans.values()];
}

const childOf = (chain: BackedChain): KeptFor => (hasChild(chain) ? 'child' : 'unknown-child');

function expiryOf(
  chain: BackedChain,
  { to, keysFrom, snapshot }: { to: Height; keysFrom: Height; snapshot: string | undefined },
): Expiry {
  if (mayHaveChild(chain) && snapshot === undefined) return { chain, keptFor: childOf(chain) };
  const taken = snapshot === undefined ? Infinity : heightOfSnapshot(snapshot);
  // The snapshot's own block stays, if it is there: it proves that the snapshot belongs to this chain.
  const childFrom = rangeAt(heldOf(chain), taken) ? taken : taken + 1;
  const first = Math.max(floorOf(chain), Math.min(keysFrom, childFrom));
  const keptFor = childFrom < keysFrom ? 'snapshot' : keysFrom < to ? 'keys' : 'age';
  const freesSnapshots = chain.snapshots.countBelow(taken) > 0 && snapshot !== chain.floor?.snapshot;
  // The floor's snapshot may be lost. No file is freed then, but it counts as damage while the floor names it.
  const passesSnapshot =
    snapshot !== undefined && chain.floor?.snapshot !== undefined && heightOfSnapshot(chain.floor.snapshot) < taken;
  if (first === floorOf(chain) && !freesSnapshots && !passesSnapshot) return { chain, keptFor };
  // A longer age than an earlier prune had brings back none of the keys that this one gave up.
  return { chain, keptFor, floor: { first, keysWholeAt: Math.max(to, chain.floor?.keysWholeAt ?? 0), snapshot } };
}

/**
 * For each lane with a child, the newest snapshot from which it can reach block `to`. Older ones go on its word. So it
 * is read whole, and compared with the blocks: a chain that a recovery has lost may have left it.
 */
async function soundSnapshots(
  catalog: Catalog,
  ends: readonly { chain: BackedChain; to: Height }[],
): Promise<Map<BackedChain, string>> {
  const sound = new Map<BackedChain, string>();
  let open = ends
    .filter(({ chain }) => mayHaveChild(chain))
    .map((end) => ({ ...end, untried: end.chain.snapshots.newestFirst(end.to) }));
  // Lanes share the files of rounds, so each pass reads the blocks for one snapshot of every lane together.
  while (open.length > 0) {
    const tries = open.flatMap((lane) => {
      const { done, value: snapshot } = lane.untried.next();
      if (done || gapsIn(heldOf(lane.chain), snapshot.height + 1, lane.to).length > 0) return [];
      // A backup may begin right above a snapshot.
      return { ...lane, snapshot, height: Math.min(snapshot.height + 1, lane.to) };
    });
    for (const [at, header] of (await headersAt(catalog, tries)).entries()) {
      if (header === undefined) continue;
      const { chain, snapshot, height } = tries[at]!;
      const blockHash = height > snapshot.height ? header.parent : header.hash;
      const backed = new BackedSnapshots(catalog.target, chain.folder);
      const damage = await damageOfSnapshot(backed, { lane: chain.lane, id: snapshot.id, blockHash });
      if (damage === undefined) sound.set(chain, snapshot.id);
    }
    open = tries.filter(({ chain }) => !sound.has(chain));
  }
  return sound;
}
