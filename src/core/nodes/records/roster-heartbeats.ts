// Writes and reads the posts through which the stores of a cluster tell each other their rosters (lua/post_roster.lua).
// The nodes only carry them: a post says what its store has synced, whichever node shows it. A text travels only when
// it has changed.
import type { Clock, NodePort } from '../../ports/ports.js';
import { OPERATOR, parsePost, postDigest, postText } from '../../format/node-records/roster-text.js';
import { describeReply } from '../../protocol/describe.js';
import { quorumOf } from '../../protocol/quorum.js';
import {
  EMPTY_ROSTER,
  merged,
  seatsIn,
  withSeats,
  type Fork,
  type Membership,
  type Post,
  type Roster,
  type Seat,
} from '../../protocol/roster.js';
import { askAll } from '../ask-all.js';
import { rejectIfDenied } from '../denied-write.js';
import { ForeignHeartbeats } from './foreign-heartbeats.js';
import { verifyHeartbeats } from './verify-heartbeats.js';

/** A store runs when it has renewed its post within this time. */
export const STORE_LIVENESS_MS = 3000;

export interface SeenHeartbeat extends Post {
  isLive: boolean;
  ageMs: number;
}

export interface RosterReading {
  /** The newest post of each store of the cluster, and that of the operators. */
  posts: SeenHeartbeat[];
  /** All rosters in one. */
  roster: Roster;
  /** Why fewer than q nodes have taken the post or answered, or why not all posts can be read. '' when all is well. */
  trouble: string;
  /** q of them allow a first roster. */
  founding: boolean;
  /** Heartbeats whose generation began on other servers. No other field has any part of them. */
  ignored?: { post: Post; isProven: boolean }[];
}

interface ExchangeOptions {
  /** Stores whose posts are not needed any more. */
  drop?: readonly string[] | undefined;
  founds?: boolean;
  /** Stores that belong on these servers, besides `own`. */
  trusted?: readonly Membership[];
}

export class RosterHeartbeats {
  /** By digest. Null: a post that is damaged, or of another cluster. */
  private known = new Map<string, Post | 'newer' | null>();
  /** The digest of the own post that each node has shown last. */
  private readonly shown = new Map<string, string>();
  private sent = { id: '', digest: '' };
  private readonly foreign: ForeignHeartbeats;

  /** `cluster`: its id. '' reads the posts of any cluster. */
  constructor(
    private readonly cluster: string,
    private readonly asking: { limitMs: number; clock: Clock },
  ) {
    this.foreign = new ForeignHeartbeats(cluster, asking);
  }

  /** Posts `own`, if it is given, and reads all posts. Throws NODE_DENIED if an operator's post is denied. */
  async exchange(
    nodes: readonly NodePort[],
    own?: Membership | Post,
    { drop = [], founds = false, trusted = [] }: ExchangeOptions = {},
  ): Promise<RosterReading> {
    const { cluster, known, shown, asking } = this;
    const text = own === undefined ? '' : postText(cluster, own);
    const digest = postDigest(text);
    const call = { script: 'post_roster', id: own?.id ?? '', digest, drop, known: [...known.keys()] } as const;
    this.sent = { id: call.id, digest };
    const send = (node: NodePort) =>
      node.call(
        { ...call, text: shown.get(node.id) === digest ? '' : text, founds: founds ? cluster : '' },
        asking.limitMs,
      );
    const received = await askAll(nodes, send, asking);
    const replies = await Promise.all(
      nodes.map((node, at) => verifyHeartbeats(node, received[at]!, call.known, asking)),
    );
    // A sequencer keeps trying, because an operator can grant the right while it runs.
    if (own?.id === OPERATOR) rejectIfDenied(replies);
    const heartbeats: { post: Post; ageMs: number }[] = [];
    const troubles: string[] = [];
    let founding = 0;
    this.known = new Map();
    for (const [at, reply] of replies.entries()) {
      const { id: node } = nodes[at]!;
      const posts = reply.outcome === 'accepted' ? reply.value.posts : [];
      shown.set(node, posts.find(({ id }) => id === own?.id)?.digest ?? '');
      if (reply.outcome !== 'accepted') troubles.push(`${node}: ${describeReply(reply)}`);
      else if (own !== undefined && shown.get(node) !== digest)
        troubles.push(`${node} no longer had the heartbeat that this sequencer had written for its store`);
      else if (reply.value.founding === cluster) founding += 1;
      for (const post of posts) {
        if (!this.known.has(post.digest))
          this.known.set(post.digest, known.has(post.digest) ? known.get(post.digest)! : this.read(post.text));
        const parsed = this.known.get(post.digest);
        if (parsed && parsed !== 'newer') heartbeats.push({ post: parsed, ageMs: post.ageMs });
      }
    }
    const read = [...this.known.values()];
    const quorum = quorumOf(nodes.length);
    const all = read.filter((one) => one !== null && one !== 'newer');
    const originOf = await this.foreign.check(nodes, all, own ? [own, ...trusted] : trusted);
    const local = new Set(all.filter((post) => originOf(post) === 'local'));
    const newest = new Map<string, SeenHeartbeat>();
    for (const { post, ageMs } of heartbeats)
      if (local.has(post) && ageMs < (newest.get(post.id)?.ageMs ?? Infinity))
        newest.set(post.id, { ...post, ageMs, isLive: ageMs < STORE_LIVENESS_MS && post.id !== OPERATOR });
    const posts = [...newest.values()];
    const union = [...local].reduce((roster, post) => merged(roster, post.roster), EMPTY_ROSTER);
    return {
      posts,
      roster: withSeats(union, seatsIn(posts)),
      ignored: all.flatMap((post) => (local.has(post) ? [] : { post, isProven: originOf(post) === 'foreign' })),
      trouble: read.includes('newer')
        ? 'the list of stores for automatic recovery was written by a newer release of seq'
        : nodes.length - troubles.length < quorum
          ? troubles.join('; ')
          : '',
      founding: founding >= quorum,
    };
  }

  /** Tells the nodes that have the last post that its store still runs. It cannot replace a later post. */
  async renew(nodes: readonly NodePort[]): Promise<void> {
    const known = [...this.known.keys()];
    const call = { script: 'post_roster', ...this.sent, text: '', drop: [], known, founds: '' } as const;
    await askAll(nodes, (node) => node.call(call, this.asking.limitMs), this.asking);
  }

  private read(text: string): Post | 'newer' | null {
    const said = parsePost(text);
    if (said === null || said === 'newer') return said;
    return this.cluster === '' || said.cluster === this.cluster ? said.post : null;
  }
}

/** The stores of the roster that do not run. */
export function absentStores({ roster, posts }: Pick<RosterReading, 'roster' | 'posts'>): (Seat & { id: string })[] {
  const live = new Set(posts.flatMap(({ id, isLive }) => (isLive ? id : [])));
  return [...roster.stores].flatMap(([id, seat]) => (live.has(id) ? [] : { id, ...seat }));
}

export function forkText({ generation, height, isExact, store, head }: Fork): string {
  return (
    `from height ${height}${isExact ? '' : ' or lower'}, the nodes (recovered as generation ` +
    `${generation} from stores that had been forgotten) differ from ${describeRosterStore(store)}, which ends ` +
    `at block ${head.height} (${head.hash.slice(0, 8)})`
  );
}

export function describeRosterStore({ id, name, host, dir }: Seat & { id: string }): string {
  return `store ${id} of ${name} (${host}:${dir})`;
}
