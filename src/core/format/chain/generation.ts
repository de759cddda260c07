// A cluster's name is `<clusterId>.<generation>` (docs/PROTOCOL.md section 2). A recovery keeps the id and raises the
// generation. All code that splits the name does it here.

/** The id that all generations of a cluster share. It names the genesis block. */
export function familyOf(cluster: string): string {
  const dot = cluster.lastIndexOf('.');
  return dot < 0 ? cluster : cluster.slice(0, dot);
}

const ANEW = /_anew_[0-9a-f]{8}$/;

/**
 * The name for a lane that may have had a predecessor of its name. It has an id of its own, and so another genesis
 * block: no store, peer, client or recovery can take it for the old chain. `birth`: eight random hex digits.
 */
export function madeAnew(cluster: string, birth: string): string {
  return `${familyOf(cluster)}_anew_${birth}.${generationOf(cluster)}`;
}

/** The id that the default lane and all listed lanes share, also those that were made anew. */
export function clusterIdOf(cluster: string): string {
  return familyOf(cluster).replace(ANEW, '');
}

/** Whether `later` was made anew in the place of `earlier`, another chain of the same lane. */
export function replaces(later: string, earlier: string): boolean {
  const isOtherChain = ANEW.test(familyOf(later)) && familyOf(later) !== familyOf(earlier);
  return isOtherChain && clusterIdOf(later) === clusterIdOf(earlier) && generationOf(later) > generationOf(earlier);
}

/** A recovery adds one, or leaps after a restore. No recovery can have written a larger number. */
const MAX_GENERATION = 2 ** 31;

/** 0 when the name has no generation that a recovery can have written: somebody wrote it by hand. */
export function generationOf(cluster: string): number {
  const [, digits] = /\.([1-9]\d{0,9})$/.exec(cluster) ?? [];
  return Number(digits ?? 0) <= MAX_GENERATION ? Number(digits ?? 0) : 0;
}

const START_OF_2020_MS = 1_577_836_800_000;
/** Generations that are left for later recoveries. */
const SPARE_GENERATIONS = 2 ** 24;

/**
 * The generation for a backup that was restored at this time: the seconds since 2020. Recoveries are far rarer,
 * so it is above all that an earlier restore has led to. 0 for a time before that, or after 2087.
 */
export function generationAt(restoredAtMs: number): number {
  const seconds = Math.floor((restoredAtMs - START_OF_2020_MS) / 1000);
  return seconds > 0 && seconds <= MAX_GENERATION - SPARE_GENERATIONS ? seconds : 0;
}

/** The oldest generation from which only lossless recoveries lead to this one. `lossless`: the agreed setting. */
export function losslessSince(generation: number, lossless = ''): number {
  const [, from, to] = /^(\d{1,10})-(\d{1,10})$/.exec(lossless) ?? [];
  return Number(to) >= generation ? Math.min(Number(from), generation) : generation;
}

/** Whether `now` is the cluster `named`, or has come from it by recoveries that lost nothing. */
export function continues(now: { cluster: string; lossless?: string | undefined }, named: string): boolean {
  if (now.cluster === named) return true;
  const generation = generationOf(now.cluster);
  const before = generationOf(named);
  const isLater = familyOf(now.cluster) === familyOf(named) && before < generation;
  return isLater && before >= losslessSince(generation, now.lossless);
}

const RETIRED = /^retired:/;
/** What `retire_node` notes as the successor when the whole lane was removed (`seq lane rm`). */
export const REMOVED = 'removed';

/** A server that was retired refuses every call, for good. */
export function isRetired({ cluster }: { cluster: string }): boolean {
  return RETIRED.test(cluster);
}

/** The node was retired because its lane was removed. One node that left a lane says nothing about the lane. */
export function isOfRemovedLane(node: { cluster: string; movedTo?: string }): boolean {
  return isRetired(node) && node.movedTo === REMOVED;
}

/** The cluster of which a record speaks: a server that was retired from it names it, too, and is no node of it. */
export function clusterNamed(cluster: string): string {
  return cluster.replace(RETIRED, '');
}
