// Fetches blocks that the nodes have trimmed from other sequencers and from the backup (docs/PROTOCOL.md section 7). It
// fetches only up to a hash that the nodes prove. When no copy has the next block, the blocks that were delivered
// stay. A store that may begin anew begins no higher than a source's de-duplication window, so that it remembers the
// same keys.
import { advice } from '../../base/steps.js';
import { PeerLacksLane, type PeerPort } from '../../base/peer-port.js';
import { SeqError } from '../../base/errors.js';
import type { HistorySkipCause } from '../../base/events.js';
import type { CommittedBlock } from '../../base/ports.js';
import type { BackedBlocks, Bound } from '../../base/trimmed.js';
import type { Hash, Height } from '../../protocol/types.js';
import { backupCopy, peerCopy } from '../../nodes/block-copies.js';
import {
  BlockSource,
  BlockUnavailable,
  type BlockCopy,
  type BlockSourceOptions,
  type CopyFault,
} from '../../nodes/block-source.js';
import type { HistoryCopy } from './history-copy.js';
import { findKeptStart } from './kept-start.js';

/** A cause may quote a peer. */
const MAX_CAUSE_CHARACTERS = 300;

export interface CatchUpOptions extends Pick<BlockSourceOptions, 'onFailover'> {
  head(): { height: Height; hash: Hash };
  /** Proven by a node: the block at its floor. */
  to: { height: Height; hash: Hash };
  /** Base URLs, best first. */
  peers: readonly string[];
  /** Processes that do not run the lane, and may have run it earlier. They are asked last. */
  formerPeers?: readonly string[];
  backup?: BackedBlocks | undefined;
  /** Absent: the store must continue from its head. */
  anew?: BeginAnew | undefined;
  peerPort: PeerPort;
  signal: AbortSignal;
  /** A source has supplied this block, which is not proven yet. */
  onRead?(height: Height): void;
  /** The blocks do not fit on the disk, but the store cannot do without them. */
  onNoSpace?(): void;
  /** A block above head+1 is the one with which the store begins anew. `skipCause` comes from `anew.history`. */
  apply(block: CommittedBlock, skipCause?: HistorySkipCause): Promise<void> | undefined;
}

export interface BeginAnew {
  /** The store must begin here or lower, because its child needs these blocks. */
  needed: Height;
  /**
   * What it takes where it has the choice: the whole chain, what the sources' stores hold, only what is needed, or all
   * that any source has within this `--keep`.
   */
  takes: 'all' | 'stored' | 'needed' | Bound;
  /** Decides when to take less. Without it, only blocks that a source has trimmed are skipped. */
  history?: HistoryCopy | undefined;
}

/** Without a child no block is needed, and without a snapshot every block is. */
export function startsFromSnapshot(needed: Height): boolean {
  return needed > 1 && needed < Infinity;
}

interface CatchUpCopy extends BlockCopy {
  /** Its lowest block, and the lowest one of its de-duplication window. */
  begins?(): Promise<{ stored: Height; needed: Height }>;
}

/** The blocks that lead to the nodes' hash do not continue the store, so no other source can help. */
export class OtherChain extends Error {}

/** Ends a read of the whole chain, so that the next read starts higher. */
class StartRaised extends Error {}

/** Resolves when the store has reached `to`. Throws OtherChain, or SeqError NO_PEER when nobody supplies them. */
export function catchUpFromPeers(options: CatchUpOptions): Promise<void> {
  return new CatchUp(options).run();
}

class CatchUp {
  private readonly copies: CatchUpCopy[];
  private readonly source: BlockSource;
  private readonly history: HistoryCopy | undefined;
  /** The store does without the blocks between its head and this one. */
  private start: Height = 1;
  private skipCause: HistorySkipCause | undefined;
  /** Only the blocks that the store needs are left to fetch. */
  private isMinimal = false;
  private fallbackStart: Height | undefined;

  constructor(private readonly options: CatchUpOptions) {
    this.copies = [...copiesOf(options), ...formerCopiesOf(options)];
    this.source = new BlockSource(this.copies, options);
    this.history = options.anew?.history;
  }

  async run(): Promise<void> {
    const { anew, signal, head, to } = this.options;
    if (anew !== undefined) this.start = await this.chooseStart(anew.takes);
    while (!signal.aborted) {
      try {
        return await this.fetch().finally(() => this.history?.endPass());
      } catch (error) {
        if (signal.aborted || error instanceof StartRaised) continue;
        if (!(error instanceof BlockUnavailable)) throw error;
        // The nodes may have supplied the blocks in the meantime.
        if (head().height >= to.height) return;
        if (!(await this.prepareRetry(error))) throw notSupplied(this.options, error);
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
      onRead: (read) => {
        onRead?.(read.height);
        this.history?.recordRead(read);
        return this.checkHistory();
      },
    })) {
      if (signal.aborted) return;
      if (block.height === head.height + 1 && block.parent !== head.hash)
        throw new OtherChain(
          `at height ${head.height} this store holds ${head.hash.slice(0, 8)}, but the committed chain ` +
            `has ${block.parent.slice(0, 8)}`,
        );
      this.history?.recordStored(block);
      const waiting = apply(block, this.skipCause);
      if (waiting) await waiting;
      await this.checkHistory();
    }
  }

  /** Rejects with StartRaised if the store should skip old blocks, and can. */
  private checkHistory(): Promise<void> | undefined {
    const { anew, head, onNoSpace } = this.options;
    const cause = this.isMinimal ? undefined : anew?.history?.causeToSkip(startsFromSnapshot(anew.needed));
    if (cause === undefined) return undefined;
    this.isMinimal = true;
    return this.askStart('needed').then((start) => {
      if (start <= Math.max(head().height + 1, this.start)) {
        if (cause === 'no-space') onNoSpace?.();
        return;
      }
      this.start = start;
      this.skipCause = cause;
      throw new StartRaised();
    });
  }

  /** Returns false if another read would be in vain for now. */
  private async prepareRetry(failure: BlockUnavailable): Promise<boolean> {
    this.history?.recordFailure(failure);
    if (this.trySkipTo(failure.trimmed?.firstHeight ?? 0, failure)) return true;
    const hasFailedSource = failure.faults.some(({ kind }) => kind === 'failed');
    if (!hasFailedSource || this.history?.causeToGiveUp(failure) === undefined) return false;
    if (this.fallbackStart !== undefined) return this.trySkipTo(this.fallbackStart, failure);
    // A source that responds may have just come back, so the old blocks get one more try.
    this.fallbackStart = await this.askStart('needed').catch(() => 0);
    return this.fallbackStart > failure.height;
  }

  private trySkipTo(start: Height, failure: BlockUnavailable): boolean {
    const { anew, to } = this.options;
    if (anew === undefined || start <= failure.height || start > Math.min(anew.needed, to.height)) return false;
    if (this.history !== undefined) {
      const cause = this.history.causeToGiveUp(failure);
      if (cause === undefined) return false;
      // With `--keep`, it is normal that every source has trimmed old blocks.
      const isExpected = anew.takes !== 'all' && failure.faults.every(({ kind }) => kind !== 'failed');
      if (!isExpected) this.skipCause = cause;
    }
    this.start = start;
    return true;
  }

  /** The read then skips the blocks that no source has. */
  private async chooseStart(takes: BeginAnew['takes']): Promise<Height> {
    if (takes === 'all') return 1;
    if (typeof takes === 'string') return this.askStart(takes);
    const { to, backup, signal } = this.options;
    try {
      const kept = await findKeptStart(takes, this.source, to.height);
      // A backup may hold far more than a size allows, and the store can serve those blocks from there.
      if (kept === undefined) return backup ? await this.askStart('stored') : 1;
      return kept === 1 ? 1 : Math.min(kept, await this.askStart('needed'));
    } catch (error) {
      if (signal.aborted) return 1;
      throw error instanceof BlockUnavailable ? notSupplied(this.options, error) : error;
    }
  }

  /** The lowest stored block of the copies that respond. They all need the same blocks, so one answer tells that. */
  private async askStart(takes: 'stored' | 'needed'): Promise<Height> {
    const { anew, to, head, signal } = this.options;
    const height = head().height + 1;
    const faults: CopyFault[] = [];
    let lowest = Infinity;
    for (const copy of this.copies) {
      if (copy.begins === undefined) continue;
      try {
        lowest = Math.min(lowest, (await copy.begins())[takes], anew?.needed ?? 1, to.height);
        if (takes === 'needed') break;
      } catch (error) {
        if (signal.aborted) return 1;
        faults.push({ copy, height, kind: 'failed', error: error as Error });
      }
    }
    if (lowest < Infinity) return lowest;
    if (faults.length === 0) return 1;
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

function formerCopiesOf({ formerPeers = [], peerPort, signal }: CatchUpOptions): CatchUpCopy[] {
  return formerPeers.map((url) => ({
    name: url,
    async *read(from, to) {
      try {
        yield* peerPort.blocks(url, from, to, signal);
      } catch (error) {
        // Most processes never ran the lane, so this is no failure to wait for.
        if (!(error instanceof PeerLacksLane)) throw error;
      }
    },
  }));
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
