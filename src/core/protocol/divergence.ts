// When the children of two sequencers give different digests for one block, whose state counts (docs/EXEC.md,
// "Divergence")? More than half of the replicas that can vote on that block decide. Without such a majority nobody is
// declared right, unless an operator has done so. The rule never touches the chain: it says who may lead and answer.
import type { Height } from './types.js';

/** What one replica's state was after a block. Votes are compared by `print`, a short hash of the digest. */
export interface StateVote {
  id: string;
  print: string;
  /** Absent until that replica has shown it. */
  digest?: string;
}

/**
 * `outvoted`: it neither leads nor answers. `undecided`: there is no majority, and it does not take over. `leading`:
 * there is no majority, and it goes on because it led last. `trusted`: an operator has declared it right.
 */
export const STATE_STANDINGS = ['outvoted', 'undecided', 'leading', 'trusted'] as const;
export type StateStanding = (typeof STATE_STANDINGS)[number];

/** The first block after which a replica is not in the majority. It outlives the process and the other voters. */
export interface Dispute {
  height: Height;
  standing: StateStanding;
  votes: StateVote[];
}

/** A living sequencer whose child gives digests, as the judging one sees it. */
export interface Replica {
  id: string;
  /** Its child was opened at this height, so it has digests only above it. */
  openedAt: Height;
  /** Null: it has no digest of that block, and will have none. Absent: it has not said yet. */
  votes: ReadonlyMap<Height, StateVote | null>;
  dispute: Dispute | null;
  /** The highest block after which it has the same digest as the judging replica. 0 once they differ anywhere. */
  agreesAt: Height;
}

export interface StateEvidence {
  self: Omit<Replica, 'agreesAt'>;
  peers: readonly Replica[];
  /** The blocks at which somebody has found a difference. */
  heights: readonly Height[];
  /** No other sequencer has been seen to lead since this one did. */
  ledLast: boolean;
}

/** No majority and no operator has declared this state right. */
export const isOpen = (dispute: Dispute | null): boolean => dispute !== null && dispute.standing !== 'trusted';

export const mayLead = (dispute: Dispute | null): boolean =>
  dispute?.standing !== 'outvoted' && dispute?.standing !== 'undecided';

/** The dispute of `self` from now on. Null: nothing speaks against its state. */
export function judgeState(evidence: StateEvidence): Dispute | null {
  const before = evidence.self.dispute;
  const heights = new Set([...evidence.heights, ...(before ? [before.height] : [])]);
  const disputes = [...heights].sort((a, b) => a - b).flatMap((height) => disputeAt(height, evidence) ?? []);
  const first = disputes.find(({ standing }) => standing !== 'trusted') ?? disputes[0];
  if (first === undefined) return null;
  // The majority that outvoted it may have gone since. That does not make its state any better.
  const outvoted = [before, ...disputes].some((one) => one?.standing === 'outvoted');
  return outvoted ? { ...first, standing: 'outvoted' } : first;
}

function disputeAt(height: Height, evidence: StateEvidence): Dispute | undefined {
  const { self, peers, ledLast } = evidence;
  const votes = votesAt(height, evidence);
  const own = votes.find(({ id }) => id === self.id);
  if (own === undefined || votes.every(({ print }) => print === own.print)) return undefined;
  const awaited = peers.filter(
    (peer) =>
      peer.openedAt < height &&
      !peer.votes.has(height) &&
      !isOut(peer, height) &&
      !votes.some(({ id }) => id === peer.id),
  );
  const majority = votes.find(
    (vote) => 2 * votes.filter(({ print }) => print === vote.print).length > votes.length + awaited.length,
  );
  if (majority) return majority.print === own.print ? undefined : { height, standing: 'outvoted', votes };
  // An operator's word covers the differences up to the one that it was given for, and no later one.
  const trusted = [self, ...peers].filter(({ dispute }) => dispute?.standing === 'trusted' && dispute.height >= height);
  const prints = new Set(votes.flatMap(({ id, print }) => (trusted.some((one) => one.id === id) ? print : [])));
  if (prints.size === 1 && !prints.has(own.print)) return { height, standing: 'outvoted', votes };
  if (prints.size === 1) return trusted.includes(self) ? { height, standing: 'trusted', votes } : undefined;
  return { height, standing: ledLast ? 'leading' : 'undecided', votes };
}

/** The votes of living replicas, and remembered ones of those that have gone or have not applied the block anew. */
function votesAt(height: Height, { self, peers }: StateEvidence): StateVote[] {
  const remembered = ({ dispute }: StateEvidence['self']): StateVote[] =>
    dispute?.height === height ? dispute.votes : [];
  const votes = new Map(remembered(self).map((vote) => [vote.id, vote]));
  for (const replica of [self, ...peers]) {
    const vote = replica.votes.get(height) ?? remembered(replica).find(({ id }) => id === replica.id);
    const known = votes.get(replica.id);
    if (vote && (vote.digest !== undefined || vote.print !== known?.print)) votes.set(replica.id, vote);
  }
  // A state that was opened above this block cannot vote again. Its old vote lapses when it agrees with the others.
  const lapsed = peers
    .filter(({ id, agreesAt }) => agreesAt > height && votes.get(id)?.print !== votes.get(self.id)?.print)
    .flatMap((peer) => [self, peer].filter(({ openedAt }) => openedAt >= height));
  for (const { id } of [...lapsed, ...peers.filter((peer) => isOut(peer, height))]) votes.delete(id);
  return [...votes.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** A replica that is outvoted already casts no doubt on others. */
function isOut({ dispute }: Replica, height: Height): boolean {
  return dispute?.standing === 'outvoted' && dispute.height <= height;
}
