// Which sequencers are asked for blocks below the nodes' floor? The named ones, else those that announce themselves.
import type { Height } from '../protocol/types.js';
import type { Archive } from './tail-archive.js';
import { peerArchive, type PeerAccess } from './tail-peer.js';

/** `asksAnnounced` 'all': in addition to the named ones. One without an address is an archive that cannot answer. */
export function peerArchives(
  peers: readonly string[],
  sequencers: readonly { id: string; url: string; height: Height }[],
  asksAnnounced: boolean | 'all',
  access: PeerAccess,
): Archive[] {
  const named = peers.map((url) => peerArchive('', url, access));
  if (asksAnnounced === 'all') {
    const others = sequencers.filter(({ url }) => !peers.includes(url));
    return [...named, ...others.map(({ id, url }) => (url === '' ? unreachable(id) : peerArchive(id, url, access)))];
  }
  if (named.length > 0 || !asksAnnounced) return named;
  const announced = sequencers.filter(({ url }) => url !== '').sort((a, b) => b.height - a.height);
  return announced.map(({ id, url }) => peerArchive(id, url, access));
}

function unreachable(id: string): Archive {
  return {
    name: id,
    id,
    // eslint-disable-next-line require-yield
    async *read() {
      throw new Error('it runs without --http');
    },
  };
}
