// Compares the digests of this sequencer's child with those in the presence records of the others, and keeps the
// verdict (protocol/divergence.ts). Whoever is ahead compares the other's newest prints with its own trail. After a
// difference both show the prints below it, until the first one is found.
import { printOf, type StateRecord } from '../../format/heartbeat/state-record.js';
import { judgeState, type Dispute, type Replica, type StateVote } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import { printIn, type DigestTrail } from './digest-trail.js';

/** A record answers for at most this many blocks, the lowest first. */
const MOST_ASKED = 8;

/** What the comparison with one life of another replica has shown. */
export interface Peer {
  record: StateRecord;
  differsAt: Height;
  agreesAt: Height;
}

export class DigestComparison {
  peers: ReadonlyMap<string, Peer> = new Map();

  constructor(
    private readonly id: string,
    readonly trail: DigestTrail,
  ) {}

  /** `records`: of every other living sequencer that has one. */
  take(records: ReadonlyMap<string, StateRecord>): void {
    const peers = new Map<string, Peer>();
    for (const [id, record] of records) {
      const known = this.peers.get(id);
      const before = known?.record.life === record.life ? known : { differsAt: Infinity, agreesAt: 0 };
      const { differsAt, agreesAt } = this.trail.compare(record.prints);
      peers.set(id, {
        record,
        differsAt: Math.min(before.differsAt, differsAt),
        agreesAt: Math.max(before.agreesAt, agreesAt),
      });
    }
    this.peers = peers;
  }

  /** `voteless`: the replicas whose digests do not count. */
  evaluateDispute(dispute: Dispute | null, ledLast: boolean, voteless: readonly string[] = []): Dispute | null {
    const heights = this.asked(dispute);
    const { id, trail } = this;
    const own = { openedAt: trail.openedAt, prints: [], digests: this.digestsAt(heights) };
    const voters = [...this.peers].filter(([id]) => !voteless.includes(id));
    const peers = voters.map(([id, { record, differsAt, agreesAt }]): Replica => ({
      id,
      openedAt: record.openedAt,
      dispute: record.dispute,
      votes: votesOf(id, record, heights),
      agreesAt: differsAt === Infinity ? agreesAt : 0,
    }));
    const self = { id, openedAt: trail.openedAt, dispute, votes: votesOf(id, own, heights) };
    return judgeState({ self, peers, heights, ledLast });
  }

  /** `withinMs`: how long a print stays in the record while newer ones come. */
  record(dispute: Dispute | null, withinMs: number): StateRecord {
    const { trail } = this;
    const asks = this.found();
    const { newest } = trail;
    return {
      life: trail.life,
      openedAt: trail.openedAt,
      asks,
      dispute,
      prints: [...(asks[0] === undefined ? [] : trail.printsUpTo(asks[0])), ...trail.newestPrints(withinMs)],
      digests: this.digestsAt([...new Set([...this.asked(dispute), ...(newest ? [newest.height] : [])])]),
    };
  }

  /** Changes when another replica needs a new record of this one at once. */
  news(dispute: Dispute | null): string {
    return JSON.stringify([this.found(), this.digestsAt(this.asked(dispute)), dispute]);
  }

  /** Every replica that can have a digest of this block has been compared up to it. */
  covers(height: Height): boolean {
    return [...this.peers.values()].every(
      ({ record, differsAt, agreesAt }) => agreesAt >= height || differsAt <= height || record.openedAt >= height,
    );
  }

  /** The highest block after which every replica that counts is known to have this state. */
  agreedUpTo(voteless: readonly string[]): Height {
    const { height, newest } = this.trail;
    let agreed = height;
    for (const [id, { record, differsAt, agreesAt }] of this.peers) {
      if (voteless.includes(id) || record.dispute?.standing === 'outvoted') continue;
      const known = Math.min(differsAt - 1, Math.max(agreesAt, record.openedAt));
      if (known < (newest?.height ?? 0)) agreed = Math.min(agreed, known);
    }
    return agreed;
  }

  private found(): Height[] {
    return lowest([...this.peers.values()].map(({ differsAt }) => differsAt));
  }

  private asked(dispute: Dispute | null): Height[] {
    const theirs = [...this.peers.values()].flatMap(({ record }) => [
      ...record.asks,
      record.dispute?.height ?? Infinity,
    ]);
    return lowest([...this.found(), ...theirs, dispute?.height ?? Infinity]);
  }

  /** A block that the child has yet to apply gets no answer. */
  private digestsAt(heights: readonly Height[]): StateRecord['digests'] {
    const { trail } = this;
    return heights
      .filter((height) => height <= trail.height)
      .map((height) => [height, trail.at(height)?.digest ?? null]);
  }
}

function lowest(heights: readonly Height[]): Height[] {
  return [...new Set(heights.filter(Number.isFinite))].sort((a, b) => a - b).slice(0, MOST_ASKED);
}

/** A print is a vote already, so a replica that is slow to answer delays no verdict. */
function votesOf(
  id: string,
  { prints, digests }: Pick<StateRecord, 'prints' | 'digests'>,
  heights: readonly Height[],
): Replica['votes'] {
  const votes = new Map<Height, StateVote | null>();
  for (const height of heights) {
    const print = prints.map((run) => printIn(run, height)).find((one) => one !== undefined);
    if (print !== undefined) votes.set(height, { id, print });
  }
  for (const [height, digest] of digests)
    votes.set(height, digest === null ? null : { id, print: printOf(digest), digest });
  return votes;
}
