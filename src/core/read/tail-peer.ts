// Uses a sequencer's feed as an archive. The first block here names its own parent. That is harmless, because the chain
// is checked up to the nodes' floor.
import { blockHash } from '../format/chain/block.js';
import type { SequencerError } from '../net/http-answer.js';
import type { ClientTls } from '../net/http-call.js';
import { AccessDenied, denialOf } from '../sequencer-api/access-denial.js';
import { callRoute } from '../sequencer-api/call-route.js';
import type { CommittedBlock } from '../ports/ports.js';
import { BlockPending } from '../ports/store-backfill.js';
import type { Height } from '../protocol/types.js';
import { movedTo } from '../sequencer-api/forwarding-addresses.js';
import { decodeBlock, fetchFromPeer, refuseTrimmed, type PeerRange } from '../sequencer-api/peer-feed.js';
import { NotReached } from '../block-source/block-source.js';
import type { Archive } from './tail-archive.js';

export interface PeerAccess {
  token?: string;
  tls?: ClientTls;
  /** Reads the token and the certificates again. A tail may need a peer months after its start. */
  renew?: () => Pick<PeerAccess, 'token' | 'tls'>;
  /** The reader is a backup. The peer keeps feeds free for it. */
  isReplication?: boolean;
  /** The longest time in which nothing arrives. */
  limitMs: number;
  /** The blocks may come from the sequencer that a drained one names. Never where they are evidence of one store. */
  followsMoves?: boolean;
  /** Takes the first block from a reply that the peer may have relayed. Never where it is evidence of one store. */
  acceptsRelayed?: boolean;
}

const MOST_MOVES = 3;

export function peerArchive(id: string, url: string, access: PeerAccess): Archive {
  const { limitMs, isReplication } = access;
  /**
   * Continues after the last block, at the lane's new address as a drained process gives it. Later reads begin there.
   */
  async function* feed(range: Omit<PeerRange, 'url'>): AsyncGenerator<CommittedBlock> {
    let { after } = range;
    for (let moves = 0; ; moves += 1) {
      const asked = url;
      const onRefusal = (word: SequencerError): void =>
        void (url = (access.followsMoves && movedTo(asked, word)) || url);
      try {
        for await (const block of fetchFromPeer({ ...range, url, after, onRefusal })) {
          after = block;
          yield block;
        }
        return;
      } catch (error) {
        if (url === asked || moves >= MOST_MOVES) throw error;
      }
    }
  }
  return {
    name: id === '' ? `the peer at ${url}` : `${id} at ${url}`,
    id: id === '' ? url : id,
    async *read(from: Height, to: Height, signal: AbortSignal | undefined): AsyncIterable<CommittedBlock> {
      const { token, tls } = access.renew?.() ?? access;
      const secrets = { token, tls };
      const first = await callRoute('getBlock', {
        url,
        id: from,
        ...secrets,
        timeoutMs: limitMs,
        sliding: true,
        signal,
      });
      if (first.outcome !== 'accepted') {
        if ('untrusted' in first) throw new AccessDenied(first.why, 'untrusted');
        if (first.outcome !== 'refused') throw new Error(first.why);
        const { error } = first;
        const denial = denialOf(error);
        if (denial) throw new AccessDenied(error.message, denial);
        refuseTrimmed(url, from, error);
        const firstHeight = typeof error.facts['firstHeight'] === 'number' ? error.facts['firstHeight'] : undefined;
        if (error.code === 'BLOCK_PENDING') throw new BlockPending(from, `the store of ${id || url}`, firstHeight);
        const head = typeof error.facts['head'] === 'number' ? error.facts['head'] : Infinity;
        throw error.code === 'NO_BLOCK' && head < from ? new NotReached(error.message) : new Error(error.message);
      }
      const block = access.acceptsRelayed ? decodeBlock(first.value.fields) : undefined;
      // The feed reads a block that is not intact again, and reports what is wrong with it.
      const isIntact = block?.height === from && from <= to && blockHash(block) === block.hash;
      if (isIntact) yield block;
      yield* feed({
        after: isIntact ? block : { height: from - 1, hash: first.value.parent },
        to,
        ...secrets,
        signal: signal ?? new AbortController().signal,
        idleMs: limitMs,
        isReplication,
      });
    },
  };
}
