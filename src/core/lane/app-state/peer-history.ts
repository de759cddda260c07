// Where two builds differ on a block that the replicas had agreed on before, history decides, and no majority does
// (docs/EXEC.md, "History"). Otherwise two new sequencers with empty stores could outvote the one that gave the
// results. Replicas of one version, and those that name none, are left to the vote. Pure.
import type { Rewrite } from '../../ports/state-history.js';
import type { Height } from '../../protocol/types.js';
import type { DigestComparison, Peer } from './digest-comparison.js';

/** This replica, and the versions that the children of the others have named. */
export interface Builds {
  comparison: DigestComparison;
  agreed: Height;
  version: string | undefined;
  versions: ReadonlyMap<string, string | undefined>;
}

/** The replicas of another version that differ from this one, and have not shown that they share its history. */
export function newcomers({ comparison, agreed, version, versions }: Builds): string[] {
  const isNew = ({ record, differsAt, agreesAt }: Peer): boolean =>
    differsAt !== Infinity && (record.agreed ?? 0) < Math.min(differsAt, agreed) && agreesAt < agreed;
  return [...comparison.peers].flatMap(([id, peer]) =>
    (versions.get(id) ?? version) !== version && isNew(peer) ? id : [],
  );
}

/**
 * The replicas of another version that differ from this one, while its version leads and gives the results. Only those
 * that yield to its records lose their vote. Otherwise each side would find itself right, and both would answer.
 */
export function rivals({ comparison, version, versions }: Builds, leading: string | undefined): string[] {
  if (version === undefined || version !== leading) return [];
  const yields = ({ record, differsAt }: Peer): boolean =>
    differsAt !== Infinity && record.trusted !== true && (record.agreed ?? 0) < differsAt;
  return [...comparison.peers].flatMap(([id, peer]) =>
    (versions.get(id) ?? version) !== version && yields(peer) ? id : [],
  );
}

/** Where this replica differs from the history that one of another version stands for. */
export function contradiction({ comparison, agreed, version, versions }: Builds): Rewrite | undefined {
  if (version === undefined) return undefined;
  for (const [id, { record, differsAt: height }] of comparison.peers) {
    if (versions.get(id) === version || height <= agreed || height > (record.agreed ?? 0)) continue;
    const recorded = {
      digest: record.digests.find(([at]) => at === height)?.[1] ?? undefined,
      version: versions.get(id),
    };
    return { height, recorded, replayed: { digest: comparison.trail.at(height)?.digest, version }, wasAgreed: true };
  }
  return undefined;
}

/** The highest block after which another replica has this state, and stands for it. */
export function vouchedUpTo({ peers }: DigestComparison): Height {
  const vouched = [...peers.values()].map(({ record, differsAt, agreesAt }) =>
    differsAt === Infinity && record.proven === true ? Math.min(agreesAt, record.agreed ?? 0) : 0,
  );
  return Math.max(0, ...vouched);
}
