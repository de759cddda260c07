// Presents nodes, peers and backups as the copies of a BlockSource.
import { PeerLacksLane, type PeerPort } from '../ports/peer-port.js';
import type { NodePort } from '../ports/ports.js';
import type { BackedBlocks } from '../ports/trimmed.js';
import { describeReply } from '../protocol/describe.js';
import type { BlockCopy } from './block-source.js';

const NODE_PAGE_BLOCKS = 32;

/** `timeoutMs` applies to each page. */
export function nodeCopy(node: NodePort, timeoutMs: number): BlockCopy {
  return {
    name: node.id,
    async *read(from, to) {
      for (let next = from; next <= to;) {
        const reply = await node.read({ from: next, to, limit: NODE_PAGE_BLOCKS, data: true }, timeoutMs);
        if (reply.outcome !== 'accepted') throw new Error(describeReply(reply));
        const start = next;
        for (const { height, hash, parent, timestamp, epoch, data } of reply.value.entries) {
          if (height !== next || !data) break;
          yield { height, hash, parent, timestamp, epoch, data };
          next += 1;
        }
        const damaged = reply.value.damaged.find(({ height }) => height === next);
        if (damaged) throw new Error(`its entry at height ${next} is damaged: ${damaged.why}`);
        if (next === start) return;
      }
    },
  };
}

export function peerCopy(url: string, peerPort: PeerPort, signal: AbortSignal): BlockCopy {
  return { name: url, read: (from, to) => peerPort.blocks(url, from, to, signal) };
}

/** A process of a fleet that does not run the lane, and may have run it earlier. */
export function formerPeerCopy(url: string, peerPort: PeerPort, signal: AbortSignal): BlockCopy {
  return {
    name: url,
    async *read(from, to) {
      try {
        yield* peerPort.blocks(url, from, to, signal);
      } catch (error) {
        // Most processes never ran the lane, so this is no failure to wait for.
        if (!(error instanceof PeerLacksLane)) throw error;
      }
    },
  };
}

export function backupCopy(backup: BackedBlocks): BlockCopy {
  return { name: 'the backup', read: (from, to) => backup.read(from, to) };
}
