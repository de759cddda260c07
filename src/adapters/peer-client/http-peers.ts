// Implements PeerPort with the feed and the status route of other sequencers.
import type { PeerPort } from '../../core/ports/peer-port.js';
import { TIMES } from '../../core/timings/times.js';
import { fetchFromPeer } from '../../core/sequencer-api/peer-feed.js';
import { askStoreStatus, type SequencerAccess } from '../../core/sequencer-api/sequencer-client.js';

/** `access` is called for each request, so that a rotated token or certificate is used at once. */
export function httpPeers(access: () => Pick<SequencerAccess, 'token' | 'tls'>): PeerPort {
  return {
    blocks: (url, from, to, signal) =>
      fetchFromPeer({
        url,
        after: { height: from - 1, hash: null },
        to,
        signal,
        isReplication: true,
        skipsHashes: true,
        ...access(),
      }),
    async lowestHeights(url, signal) {
      const answer = await askStoreStatus(url, access(), TIMES.peerStatusMs, signal);
      if (!answer.answered) throw new Error(answer.why);
      const { firstHeight = 1, keysFrom = 1, backfillTo } = answer.status;
      return { firstHeight: backfillTo ?? firstHeight, keysFrom };
    },
  };
}
