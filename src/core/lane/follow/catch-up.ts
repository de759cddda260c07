// Fetches blocks that the nodes have trimmed from other sequencers and from the backup (docs/PROTOCOL.md section 7). It
// fetches only up to a hash that the nodes prove. When no copy has the next block, the blocks that were delivered
// stay. A store that may begin anew begins no higher than a source's de-duplication window, so that it remembers the
// same keys.
import { advice } from '../../errors/steps.js';
import { MIB } from '../../timings/config.js';
import type { PeerPort } from '../../ports/peer-port.js';
import { SeqError } from '../../errors/errors.js';
import type { CommittedBlock } from '../../ports/ports.js';
import type { BackedBlocks } from '../../ports/trimmed.js';
import type { Hash, Height } from '../../protocol/types.js';
import { backupCopy, formerPeerCopy, peerCopy } from '../../block-source/block-copies.js';
import {
  BlockSource,
  BlockUnavailable,
  type BlockCopy,
  type BlockSourceOptions,
  type CopyFault,
} from '../../block-source/block-source.js';
import { SILENCE_MS } from '../../block-source/open-reads.js';
import { settledWithin } from '../../base/pause.js';
import { TIMES } from '../../timings/times.js';
import { describeCause } from './describe-cause.js';

/** A longer range is read twice. This holds the default de-duplication window of a quiet lane. */
const CHUNK_BYTES = 48 * MIB;

export interface CatchUpOptions extends Pick<BlockSourceOptions, 'onFailover' | 'silenceClock'> {
  head(): { height: Height; hash: Hash };
  /** Proven by a node: the block at its floor. */
  to: { height: Height; hash: Hash };
  /** Base URLs, best first. */
  peers: readonly string[];
  /** Processes that do not run the lane, and may have run it earlier. They are asked last. */
  formerPeers?: readonly string[];
  /** A peer of an earlier attempt whose heartbeat has lapsed. It is not asked, but NO_PEER names it. */
  silentPeer?: string | undefined;
  backup?: BackedBlocks | undefined;
  /** Absent: the store must continue from its head. */
  anew?: BeginAnew | undefined;
  peerPort: PeerPort;
  signal: AbortSignal;
  /** A source has supplied this block, which is not proven yet. */
  onRead?(height: Height): void;
  /** A block above head+1 is the one with which the store begins anew. It then backfills down to `backfillTo`. */
  apply(block: CommittedBlock, backfillTo?: Height): Promise<void> | undefined;
}

export interface BeginAnew {
  /** The store must begin here or lower, because its child needs these blocks. */
  needed: Height;
  /** What it holds in the end: the whole chain, what the sources' stores hold, or only what a leader needs. */
  takes: 'all' | 'stored' | 'needed';
  /** Whether it leaves the blocks that a leader does not need to a backfill. */
  backfills?: boolean;
  /** A store that is not among the peers may have older blocks, so the peers do not tell how far a backfill can get. */
  hasUnaskedStore?: boolean;
}

interface CatchUpCopy extends BlockCopy {
  /** Its lowest block, and the lowest one of its de-duplication window. */
  begins?(): Promise<{ stored: Height; needed: Height }>;
}

/** The blocks that lead to the nodes' hash do not continue the store, so no other source can help. */
export class OtherChain extends Error {}

/** Resolves when the store has reached `to`. Throws OtherChain, or SeqError NO_PEER when nobody supplies them. */
export function catchUpFromPeers(options: CatchUpOptions): Promise<void> {
  return new CatchUp(options).run();
}

class CatchUp {
  private readonly copies: CatchUpCopy[];
  private readonly source: BlockSource;
  /** The store does without the blocks between its head and this one. */
  private start: Height = 1;
  private backfillTo: Height | undefined;
  /** The names of the copies that have told where they begin. */
  private readonly answered = new Set<string>();

  constructor(private readonly options: CatchUpOptions) {
    const { formerPeers = [], peerPort, signal } = options;
    this.copies = [...copiesOf(options), ...formerPeers.map((url) => formerPeerCopy(url, peerPort, signal))];
    this.source = new BlockSource(this.copies, options);
  }

  async run(): Promise<void> {
    const { anew, signal, head, to } = this.options;
    if (anew !== undefined) await this.chooseStart(anew);
    while (!signal.aborted) {
      try {
        return await this.fetch();
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof BlockUnavailable)) throw error;
        // The nodes may have supplied the blocks in the meantime.
        if (head().height >= to.height) return;
        if (!this.trySkipTo(error.trimmed?.firstHeight ?? 0, error)) throw notSupplied(this.options, error);
      }
    }
  }

  private async fetch(): Promise<void> {
    const { to, apply, signal, onRead } = this.options;
    const head = this.options.head();
    for await (const block of this.source.readAnchored({
      // The link to the head is checked after the proof: before it, either side may be the one with another chain.
      from: Math.max(head.height + 1, this.start),
      to: to.height,
      anchor: to.hash,
      maySkipTo: (first, failure) => this.trySkipTo(first, failure),
      chunkBytes: CHUNK_BYTES,
      onRead: ({ height }) => void onRead?.(height),
    })) {
      if (signal.aborted) return;
      if (block.height === head.height + 1 && block.parent !== head.hash)
        throw new OtherChain(
          `at height ${head.height} this store holds ${head.hash.slice(0, 8)}, but the committed chain ` +
            `has ${block.parent.slice(0, 8)}`,
        );
      const waiting = apply(block, this.backfillTo);
      if (waiting) await waiting;
    }
  }

  private trySkipTo(start: Height, failure: BlockUnavailable): boolean {
    const { anew, to } = this.options;
    if (anew === undefined || start <= failure.height || start > Math.min(anew.needed, to.height)) return false;
    this.start = start;
    return true;
  }

  /** The read then skips the blocks that no source has. */
  private async chooseStart({ takes, backfills, needed, hasUnaskedStore }: BeginAnew): Promise<void> {
    if (needed <= 1) return;
    this.start = takes === 'all' ? 1 : await this.askStart(takes);
    if (!backfills || takes === 'needed') return;
    const isKnown = !hasUnaskedStore && this.options.peers.every((url) => this.answered.has(url));
    this.backfillTo = isKnown ? this.start : 1;
    this.start = await this.askStart('needed');
  }

  /** The lowest stored block of the copies that respond. They all need the same blocks, so one answer tells that. */
  private async askStart(takes: 'stored' | 'needed'): Promise<Height> {
    const { anew, to, head, signal, silenceClock } = this.options;
    const height = head().height + 1;
    const faults: CopyFault[] = [];
    let lowest = Infinity;
    let decided: Height | undefined;
    const ask = async (copy: CatchUpCopy): Promise<void> => {
      try {
        const start = Math.min((await copy.begins!())[takes], anew?.needed ?? 1, to.height);
        // A peer whose own store is still empty answers 1. No copy stores a block below 1.
        if (takes === 'needed' ? start > 1 : start === 1) decided ??= start;
        lowest = Math.min(lowest, start);
        this.answered.add(copy.name);
      } catch (error) {
        faults.push({ copy, height, kind: 'failed', error: error as Error });
      }
    };
    const waitFor = (work: Promise<unknown>, ms: number): Promise<unknown> =>
      silenceClock ? settledWithin(silenceClock, ms, work) : work;
    const asked: Promise<void>[] = [];
    for (const copy of this.copies.filter(({ begins }) => begins !== undefined)) {
      if (decided !== undefined || signal.aborted) break;
      asked.push(ask(copy));
      await waitFor(asked.at(-1)!, SILENCE_MS);
    }
    // A silent copy may have the lowest block, so it gets as long as a peer does. It gets longer if none has answered.
    const all = Promise.all(asked);
    let hasEnded: unknown;
    while (decided === undefined && !signal.aborted && !hasEnded)
      hasEnded = (await waitFor(all, TIMES.peerStatusMs)) ?? lowest < Infinity;
    if (signal.aborted) return 1;
    if (decided !== undefined) return decided;
    if (lowest < Infinity) return lowest;
    // A former peer may have the blocks, but cannot be asked where they begin.
    if (faults.length === 0 || faults.length < this.copies.length) return 1;
    throw notSupplied(this.options, new BlockUnavailable(height, faults));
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

function notSupplied({ head, to, peers, silentPeer }: CatchUpOptions, { faults, trimmed }: BlockUnavailable): SeqError {
  const unread = faults.filter(
    ({ kind, error }) => kind === 'failed' && !(error instanceof SeqError && error.code === 'PEER_LACKS_BLOCKS'),
  );
  const causes = faults.map(({ copy, error }) => `${copy.name}: ${describeCause(error)}`);
  const stuck = (): string => {
    const [first] = unread;
    const others = unread.length > 1 ? ` and ${unread.length - 1} more` : '';
    if (first) return `${first.copy.name}${others} may have them, but could not be read: ${describeCause(first.error)}`;
    if (trimmed) return `the oldest available block is ${trimmed.firstHeight}`;
    if (peers.length > 0) return 'no peer has these blocks';
    if (silentPeer !== undefined) return `${silentPeer} may have them, but no longer sends heartbeats`;
    return 'no peer is known that could supply them';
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
