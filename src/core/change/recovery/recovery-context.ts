// What the evidence of a recovery says about one cluster: which nodes and stores are its own. Pure.
import { clusterIdOf, familyOf, generationOf } from '../../format/chain/generation.js';
import { newestSince } from '../../nodes/discovery/membership.js';
import type { Configuration } from '../../protocol/configuration.js';
import { quorumOf } from '../../protocol/quorum.js';
import { topOf, type AnsweringNode, type Evidence, type NodeEvidence, type StoreEvidence } from './evidence.js';

export interface RecoveryContext extends Omit<Evidence, 'remembered'> {
  /** Its name as it is known so far: of any generation, '' when nobody knows it. */
  cluster: string;
  quorum: number;
  /** The nodes that answered. */
  seen: readonly AnsweringNode[];
  /** Those of them that are empty or belong to this cluster. */
  ours: readonly AnsweringNode[];
  /** Without the chains of other clusters. */
  stores: readonly (StoreEvidence & { isReplaced?: boolean })[];
  /** The newest generation that a node names. */
  newest: number;
  /** Who the members are. Null: no node knows. */
  configuration: Configuration | null;
  oldGone: readonly string[];
}

export function recoveryContextOf(
  { nodes: told, stores: shown, oldGone = [], remembered, ...rest }: Evidence,
  named: string,
): RecoveryContext {
  // A lane that was made anew is of a later generation than the chain that it replaced.
  const [latest] = shown
    .filter((store) => store.chain !== null)
    .sort((a, b) => generationOf(b.cluster) - generationOf(a.cluster));
  const cluster = named || latest?.cluster || rest.emptyChain?.cluster || '';
  const stores = shown.map((store) => {
    if (store.chain === null || familyOf(store.cluster) === familyOf(cluster)) return withLinks(store, shown);
    const isReplaced =
      clusterIdOf(store.cluster) === clusterIdOf(cluster) && generationOf(store.cluster) < generationOf(cluster);
    return { ...store, chain: null, why: `it belongs to cluster ${store.cluster}`, isReplaced };
  });
  // What a node of an older generation holds beyond the stores was never acknowledged, and was left out.
  // That does not hold for a quorum that is still admitted, because no recovery has reached it.
  const isStanding = (name = ''): boolean =>
    told.filter(({ view }) => view?.admission === 'admitted' && view.cluster === name).length >= quorumOf(told.length);
  const isPassed = ({ view }: NodeEvidence): boolean =>
    rest.roster?.isVouched === true &&
    !isStanding(view?.cluster) &&
    generationOf(view?.cluster ?? '') < generationOf(latest?.cluster ?? '');
  const asked = told.map((node) =>
    node.chain && isPassed(node)
      ? { ...node, chain: null, why: 'its data is from before an earlier recovery (an older generation)' }
      : node,
  );
  const seen = asked.filter((node) => node.view !== null) as AnsweringNode[];
  const ours = seen.filter(
    ({ id, view }) =>
      !view.newer && (view.cluster === '' || (familyOf(view.cluster) === familyOf(cluster) && view.node === id)),
  );
  const newest = Math.max(0, ...ours.map((node) => generationOf(node.view.cluster)));
  const configuration =
    remembered ??
    newestSince(
      newest,
      ours.map(({ view }) => view),
    );
  // The members were looked up before the evidence was gathered. A node that was silent then may know of one more.
  const unknown = (configuration?.members ?? [])
    .filter(({ id }) => !asked.some((node) => node.id === id))
    .map(({ id, url }) => ({
      id,
      url,
      view: null,
      chain: null,
      why: 'it was not known to be a cluster member when this command began',
    }));
  const nodes = [...asked, ...unknown];
  return {
    ...rest,
    cluster,
    quorum: quorumOf(nodes.length),
    nodes,
    seen,
    ours,
    stores,
    newest,
    configuration,
    oldGone,
  };
}

/** A posted head is ranked with the blocks of a store that ends in it. That may be the same one, given by --store. */
function withLinks(store: StoreEvidence, all: readonly StoreEvidence[]): StoreEvidence {
  if (!store.isHeadOnly || store.chain === null) return store;
  const { hash } = topOf(store.chain);
  const read = all.find(({ isHeadOnly, chain }) => !isHeadOnly && chain !== null && topOf(chain).hash === hash);
  return read === undefined ? store : { ...store, chain: read.chain };
}
