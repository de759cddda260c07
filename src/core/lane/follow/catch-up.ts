// Fetches blocks that the nodes have trimmed from other sequencers and from the backup (docs/PROTOCOL.md section 7). It
// fetches only up to a hash that the nodes prove. When no copy has the next block, the blocks that were delivered
// stay. A store that may begin anew begins no higher than a source's de-duplication window, so that it remembers the
// same keys.
import { advice } from '../../base/steps.js';
import type { PeerPort } from '../../base/peer-port.js';
import { SeqError } from '../../base/errors.js';
import type { CommittedBlock } from '../../base/ports.js';
import type { BackedBlocks } from '../../base/trimmed.js';
import type { Hash, Height } from '../../protocol/types.js';
import { backupCopy, peerCopy } from '../../nodes/block-copies.js';
import {
  BlockSource,
  BlockUnavailable,
  type BlockCopy,
  type BlockSourceOptions,
  type CopyFault,
} from '../../nodes/block-source.js';

/** A cause may quote a peer. */
const MAX_CAUSE_CHARACTERS = 300;

export interface CatchUpOptions extends Pick<BlockSourceOptions, 'onFailover'> {
  head(): { height: Height; hash: Hash };
  /** Proven by a node: the block at its floor. */
  to: { height: Height; hash: Hash };
  /** Base URLs, best first. */
  peers: readonly string[];
  backup?: BackedBlocks | undefined;
  /** Absent: the store must continue from its head. */
  anew?: BeginAnew | undefined;
  peerPort: PeerPort;
  signal: AbortSignal;
  /** A block above head+1 is the one with which the store begins anew. */
  apply(block: CommittedBlock): Promise<void> | undefined;
}

export interface BeginAnew {
  /** The store must begin here or lower, because its child needs these blocks. */
  needed: Height;
  /** What it takes where it has the choice: the whole chain, what the source's store holds, or only what is needed. */
  takes: 'all' | 'stored' | 'needed';
}

interface CatchUpCopy extends BlockCopy {
  /** Its lowest block, and the lowest one of its de-duplication window. */
  begins(): Promise<{ stored: Height; needed: Height }>;
}

/** The blocks that lead to the nodes' hash do not continue the store, so no other source can help. */
export class OtherChain extends Error {}

/** Resolves when the store has reached `to`. Throws OtherChain, or SeqError NO_PEER when nobody supplies them. */
export async function catchUpFromPeers(options: CatchUpOptions): Promise<void> {
  const copies = copiesOf(options);
  const source = new BlockSource(copies, options);
  let start = await chooseStart(copies, options);
  while (!options.signal.aborted) {
    try {
      return await fetchFrom(source, start, options);
    } catch (error) {
      if (options.signal.aborted) return;
      if (!(error instanceof BlockUnavailable)) throw error;
      // The nodes may have supplied the blocks in the meantime.
      if (options.head().height >= options.to.height) return;
      const first = error.trimmed?.firstHeight ?? 0;
      if (first <= start || !mayBeginAt(first, options)) throw notSupplied(options, error);
      start = first;
    }
  }
}

/** The first copy that responds determines where a new store begins. */
async function chooseStart(copies: readonly CatchUpCopy[], options: CatchUpOptions): Promise<Height> {
  const { anew, to, head, signal } = options;
  if (anew === undefined || anew.takes === 'all') return 1;
  const height = head().height + 1;
  const faults: CopyFault[] = [];
  for (const copy of copies) {
    try {
      return Math.min((await copy.begins())[anew.takes], anew.needed, to.height);
    } catch (error) {
      if (signal.aborted) return 1;
      faults.push({ copy, height, kind: 'failed', error: error as Error });
    }
  }
  throw notSupplied(options, new BlockUnavailable(height, faults));
}

function mayBeginAt(first: Height, { anew, to }: CatchUpOptions): boolean {
  return anew !== undefined && first <= Math.min(anew.needed, to.height);
}

async function fetchFrom(source: BlockSource, start: Height, options: CatchUpOptions): Promise<void> {
  const { to, apply, signal } = options;
  const head = options.head();
  for await (const block of source.readAnchored({
    // The link to the head is checked after the proof: before it, either side may be the one with another chain.
    from: Math.max(head.height + 1, start),
    to: to.height,
    anchor: to.hash,
    maySkipTo: (first) => mayBeginAt(first, options),
  })) {
    if (signal.aborted) return;
    if (block.height === head.height + 1 && block.parent !== head.hash)
      throw new OtherChain(
        `at height ${head.height} this store holds ${head.hash.slice(0, 8)}, but the committed chain ` +
          `has ${block.parent.slice(0, 8)}`,
      );
    const waiting = apply(block);
    if (waiting) await waiting;
  }
}

function copiesOf({ peers, backup, peerPort, signal }: CatchUpOptions): CatchUpCopy[] {
  const copies = peers.map((url): CatchUpCopy => ({
    ...peerCopy(url, peerPort, signal),
    async begins() {
      const { firstHeight, keysFrom } = await peerPort.lowestHeights(url, signal);
      return { stored: firstHeight, needed: keysFrom };
    },
  }));
  if (!backup) return copies;
  const begins: CatchUpCopy['begins'] = async () => {
    const keysFrom = (await backup.keysFrom()) ?? 1;
    return { stored: keysFrom, needed: keysFrom };
  };
  return [...copies, { ...backupCopy(backup), begins }];
}

function notSupplied({ head, to, peers }: CatchUpOptions, { faults, trimmed }: BlockUnavailable): SeqError {
  const unread = faults.filter(
    ({ kind, error }) => kind === 'failed' && !(error instanceof SeqError && error.code === 'PEER_LACKS_BLOCKS'),
  );
  const causes = faults.map(({ copy, error }) => `${copy.name}: ${describe(error)}`);
  const stuck = (): string => {
    const [first] = unread;
    const others = unread.length > 1 ? ` and ${unread.length - 1} more` : '';
    if (first) return `${first.copy.name}${others} may have them, but could not be read: ${describe(first.error)}`;
    if (trimmed) return `the oldest available block is ${trimmed.firstHeight}`;
    return peers.length === 0 ? 'no peer is known that could supply them' : 'no peer has these blocks';
  };
  return new SeqError({
    code: 'NO_PEER',
    message: `blocks ${head().height + 1} to ${to.height} are below the nodes' retained range, and ${stuck()}`,
    why: causes.join('; ') || 'no --peer was given, and no other sequencer advertises a URL',
    changed: 'nothing',
    next:
      unread.length > 0
        ? [advice('check the token, the certificates and the address with which this sequencer reaches that source')]
        : [
            advice('start another sequencer that holds these blocks, with --http'),
            advice('or specify such a sequencer with --peer URL'),
          ],
    retryable: true,
    cause: trimmed,
  });
}

function describe(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return (error instanceof SeqError ? `${text} (${error.why})` : text).slice(0, MAX_CAUSE_CHARACTERS);
}
