// Turns a CHAIN_MISMATCH of this store into the record of a fork, if it proves one (protocol/fork.ts).
import type { ChainStore } from '../../ports/ports.js';
import { generationOf, losslessSince } from '../../format/chain/generation.js';
import type { AskOptions } from '../../nodes/ask-all.js';
import { losslessStart, provesFork, type DifferingStore } from '../../protocol/fork.js';
import { generationTime, provenanceOf } from '../../protocol/provenance.js';
import type { Fork } from '../../protocol/roster.js';
import { firstDifference } from '../../read/divergence.js';
import type { LaneSeat } from '../hosted-lane.js';

export async function provenFork(
  { identity, agreed, nodes }: LaneSeat,
  store: ChainStore,
  own: Pick<DifferingStore, 'isMember' | 'inheritedHeight'> & Pick<Fork, 'store'>,
  { limitMs, clock }: AskOptions,
): Promise<Fork | undefined> {
  const generation = generationOf(identity.cluster);
  const timeUs = String(generationTime(generation, agreed));
  const since = losslessSince(generation, agreed.lossless);
  const running = { generation, timeUs, losslessSince: losslessStart(since, agreed) };
  const { proof } = store;
  const { height, hash } = store.head();
  const provenance = proof && provenanceOf({ generation: proof.recorded, height, proof });
  if (!provesFork(running, { ...own, provenance, height })) return undefined;
  // The nodes may have trimmed every height that this store has. Its head is the highest that can differ first.
  const first = (await firstDifference(nodes, store, limitMs, clock)) ?? { height, lowest: true };
  return {
    generation,
    timeUs,
    height: first.height,
    isExact: !first.lowest,
    store: own.store,
    head: { height, hash },
    isResolved: false,
  };
}
