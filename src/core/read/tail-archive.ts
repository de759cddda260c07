// Reads blocks below the nodes' retained range from a sequencer's feed or a local store (docs/PROTOCOL.md section 7).
// An archive alone proves nothing. Its chain must lead, hash by hash, to the block that the nodes prove (their floor).
import { advice, blank, seq } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from '../ports/ports.js';
import { BlockTrimmed } from '../ports/trimmed.js';
import {
  BlockSource,
  BlockUnavailable,
  type AnchoredRange,
  type BlockCopy,
  type BlockSourceOptions,
} from '../block-source/block-source.js';
import type { Height } from '../protocol/types.js';
import { splitAtCheckpoints } from './tail-checkpoints.js';

export interface Archive extends BlockCopy {
  /** What flags call it: the sequencer's id, else its address or directory. Absent: its name. */
  readonly id?: string;
  /** Of a store directory: the sequencer that ran on it last, if the store records that. */
  readonly owner?: string | undefined;
  /**
   * The operator did not name it, and it may be out of date or on another host. It supplies blocks, but no evidence.
   */
  readonly isFallback?: true;
  /**
   * Blocks from…to in order. If it ends early or throws, the archive does not have all of them. It throws NotReached
   * when its chain is known to end below `from`.
   */
  read(from: Height, to: Height, signal: AbortSignal | undefined): AsyncIterable<CommittedBlock>;
}

export interface CheckpointOptions {
  /** Yields archived blocks before their chain has been followed up to the nodes (tail-checkpoints.ts). */
  usesCheckpoints?: boolean;
  /** Allows checkpoints for a range that begins far below its anchor. It is called before that range's first block. */
  onDistantAnchor?: ((anchorHeight: Height) => void) | undefined;
}

const CHUNK_BYTES = 16 * 1024 * 1024;
const DISTANT_ANCHOR = { blocks: 10_000, bytes: 64 * 1024 * 1024 };

class AnchorIsDistant extends Error {}

/**
 * Yields the first of `ranges` that the archives can supply together. If there is none, `toError` gets the failure
 * of the last range. An abort ends the read without an error.
 */
export async function* readArchives(
  archives: readonly Archive[],
  ranges: readonly AnchoredRange[],
  toError: (failure: BlockUnavailable) => SeqError,
  options: BlockSourceOptions & CheckpointOptions,
): AsyncGenerator<CommittedBlock> {
  const source = new BlockSource(archives, options);
  for (const range of ranges) {
    let next = range.from;
    try {
      for await (const block of readRange(source, range, options)) {
        yield block;
        next += 1;
      }
      return;
    } catch (error) {
      if (options.signal?.aborted) return;
      if (!(error instanceof BlockUnavailable)) throw error;
      if (error.pending && range === ranges.at(-1)) throw error.pending;
      if (error.wasVerified) throw interrupted(next, error);
      if (next > range.from) throw error.trimmed ?? unavailable(next, error);
      if (range === ranges.at(-1)) throw toError(error);
    }
  }
}

async function* readRange(
  source: BlockSource,
  range: AnchoredRange,
  options: BlockSourceOptions & CheckpointOptions,
): AsyncGenerator<CommittedBlock> {
  const { usesCheckpoints, onDistantAnchor } = options;
  let isDistant = onDistantAnchor !== undefined && range.to - range.from > DISTANT_ANCHOR.blocks;
  if (!usesCheckpoints && !isDistant) {
    try {
      const onRead = onDistantAnchor && limitVerifiedBytes();
      return yield* source.readAnchored({ ...range, chunkBytes: CHUNK_BYTES, onRead });
    } catch (error) {
      if (!(error instanceof AnchorIsDistant)) throw error;
      isDistant = true;
    }
  }
  for await (const part of splitAtCheckpoints(source, range, options))
    for await (const block of source.readAnchored({ ...part, chunkBytes: CHUNK_BYTES })) {
      if (isDistant && block.height === range.from && part.to < range.to) onDistantAnchor?.(range.to);
      yield block;
    }
}

/** Only reading shows the size of a range. Each height counts once, so it throws before any block is yielded. */
function limitVerifiedBytes(): AnchoredRange['onRead'] {
  let bytes = 0;
  let countedTo = 0;
  return ({ height, data }): undefined => {
    if (height <= countedTo) return;
    countedTo = height;
    bytes += data.length;
    if (bytes > DISTANT_ANCHOR.bytes) throw new AnchorIsDistant();
  };
}

export function belowFloor({ from, to }: AnchoredRange, failure: BlockUnavailable): SeqError {
  const { trimmed } = failure;
  // The usual advice for a trimmed block says that it is gone, but a source that failed may still have it.
  if (trimmed && failure.faults.some(({ kind }) => kind === 'failed'))
    return new BlockTrimmed(trimmed.height, trimmed.firstHeight, 'the oldest readable source', {
      why: failure.message,
      next: [
        advice('start or repair the sources that failed, and run the command again'),
        seq('stream tail', { from: trimmed.firstHeight }),
      ],
    });
  return (
    trimmed ??
    new SeqError({
      code: 'BELOW_FLOOR',
      message: `height ${from} was trimmed; the nodes keep ${to + 1} and above`,
      why:
        failure.faults.length > 0
          ? `no other source has that block; ${failure.message}`
          : 'no sequencer offers a block feed, and no --store or --backup was given',
      changed: 'nothing',
      next: [seq('stream tail', { from: to + 1 }), seq('stream tail', { from, store: blank('DIR') })],
    })
  );
}

function unavailable(next: Height, failure: BlockUnavailable): SeqError {
  return new SeqError({
    code: 'BELOW_FLOOR',
    message: `the nodes have trimmed block ${failure.height}, and no other source returned it`,
    why: failure.message,
    changed: 'nothing',
    next: [seq('stream tail', { from: next }), seq('stream tail', { from: next, store: blank('DIR') })],
  });
}

/** A copy that failed may return, so the error is retryable unless the block is outside the range of every copy. */
function interrupted(next: Height, failure: BlockUnavailable): SeqError {
  if (failure.trimmed && failure.faults.every(({ kind }) => kind === 'absent')) return failure.trimmed;
  return new SeqError({
    code: 'ARCHIVE_CHANGED',
    message: `block ${failure.height} was verified, but no source returned it on the second read`,
    why: failure.message,
    changed: 'nothing',
    next: [seq('stream tail', { from: next })],
    retryable: true,
  });
}
