// Checks the store heartbeats in a node's reply against their digests. RESP has no checksum and a roster only grows, so
// a bit that flips on the link would otherwise stay in every store, for example as a store that no recovery can find.
import type { NodePort } from '../../ports/ports.js';
import { postDigest } from '../../format/node-records/roster-text.js';
import type { CallResult, NodeReply } from '../../protocol/types.js';
import { bounded, type AskOptions } from '../ask-all.js';

type PostsReply = NodeReply<CallResult['post_roster']>;
type RawPost = CallResult['post_roster']['posts'][number];

const READ_ONLY = { script: 'post_roster', id: '', digest: '', text: '', drop: [], founds: '' } as const;

/**
 * Returns the reply itself if every heartbeat matches its digest, and otherwise reads the node again. Damage that
 * repeats is on the server, and that heartbeat is left out. Different damage makes the outcome unknown, because the
 * node must not count for a quorum while one of its heartbeats may be intact and unread.
 * `known` has the digests that the call listed, whose heartbeats arrive without their text.
 */
export async function verifyHeartbeats(
  node: NodePort,
  reply: PostsReply,
  known: readonly string[],
  { limitMs, clock }: AskOptions,
): Promise<PostsReply> {
  const isDamaged = ({ digest, text }: RawPost): boolean => !known.includes(digest) && postDigest(text) !== digest;
  const suspects = reply.outcome === 'accepted' ? reply.value.posts.filter(isDamaged) : [];
  if (suspects.length === 0) return reply;
  const second = await bounded(node.call({ ...READ_ONLY, known }, limitMs), limitMs, clock);
  if (second.outcome !== 'accepted') return second;
  const damaged = second.value.posts.filter(isDamaged);
  const isRepeated = (post: RawPost): boolean =>
    suspects.some(({ digest, text }) => digest === post.digest && text === post.text);
  if (!damaged.every(isRepeated))
    return { outcome: 'unknown', step: 'call', cause: "a store's heartbeat was damaged in two replies" };
  const posts = second.value.posts.filter((post) => !damaged.includes(post));
  return { ...second, value: { ...second.value, posts } };
}
