// Refuses a store whose chain a recovery has abandoned, before its sequencer announces that chain or joins the roster.
// The follower would notice it only when the nodes have passed its head, and until then nobody else could lead.
import type { ChainStore, ClusterIdentity, NodePort } from '../ports/ports.js';
import { generationOf, losslessSince } from '../format/chain/generation.js';
import { fatalError } from './fatal-error.js';
import { askAll, type AskOptions } from '../nodes/ask-all.js';
import { admittedViews } from '../nodes/probe.js';
import type { AgreedSettings } from '../protocol/configuration.js';
import { hasAbandonedBlocks, provenanceOf } from '../protocol/provenance.js';
import { quorumOf } from '../protocol/quorum.js';
import { nodesThatDiffer, whereTheyPart } from '../read/divergence.js';

interface Seat {
  identity: ClusterIdentity;
  agreed: AgreedSettings;
  nodes: readonly NodePort[];
}

/** Throws CHAIN_MISMATCH. One node may hold a block that was never committed, so a quorum must differ. */
export async function requireOnChain(seat: Seat, store: ChainStore, { limitMs, clock }: AskOptions): Promise<void> {
  const { identity, agreed, nodes } = seat;
  const { proof } = store;
  const { height } = store.head();
  const generation = generationOf(identity.cluster);
  const own = proof && provenanceOf({ generation: proof.recorded, height, proof });
  if (own && hasAbandonedBlocks(own, height, agreed.abandoned)) {
    const abandoned = `this store ends in block ${height}, which seq cluster recover --abandon-gap has given up`;
    throw fatalError('CHAIN_MISMATCH', abandoned, undefined);
  }
  const isProven = own?.timeUs !== undefined && own.generation === generation && own.timeUs === proof?.opened.timeUs;
  const isUnbroken = losslessSince(generation, agreed.lossless) <= 1 && (proof?.recorded ?? 0) <= generation;
  // Stores that were forgotten also call their recovery lossless, so a store that missed a recovery is compared.
  const hasMissedRecovery = generation > 1 && own?.timeUs !== undefined;
  if (height === 0 || isProven || (isUnbroken && !hasMissedRecovery)) return;
  const reason = `cluster ${identity.cluster} was recovered without the newest blocks of this store`;
  const quorum = quorumOf(nodes.length);
  if ((await nodesThatDiffer(nodes, store, limitMs, clock)) >= quorum) {
    const where = await whereTheyPart(nodes, store, limitMs, clock);
    throw fatalError('CHAIN_MISMATCH', where === '' ? reason : `${reason}; ${where}`, undefined);
  }
  // `--keep` may have removed every height at which the two could be compared.
  if (own === undefined || own.generation >= generation) return;
  const replies = await askAll(nodes, (node) => node.call({ script: 'inspect' }, limitMs), { limitMs, clock });
  const heads = admittedViews({ replies }).flatMap(({ head }) => (head + 1 < store.first() ? head : []));
  if (heads.length < quorum) return;
  const apart = `the store starts at block ${store.first()}, and the nodes end at ${Math.max(...heads)}`;
  throw fatalError('CHAIN_MISMATCH', `${reason}; ${apart}`, undefined);
}
