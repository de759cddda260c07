// One lane within a feed of many: how far it is written, and the text of its blocks.
import type { CommittedBlock } from '../../../core/ports/ports.js';
import type { LanePosition, ResumePoint } from '../../../core/format/chain/lane-position.js';
import type { Hash, Height } from '../../../core/protocol/types.js';
import type { HttpFailure } from '../../../core/routing/envelope.js';
import { BLOCK_FEED, type Piece } from '../feed/feed.js';
import { AS_LINES, itemFeed } from '../feed/item-feed.js';

export interface LaneFailure extends HttpFailure {
  resume?: ResumePoint | undefined;
}

/** What a source of blocks reports about a lane. After `onComplete` or `onFailure` it leaves the lane alone. */
export interface LaneListener {
  /** The lane is written up to its head. */
  onCurrent(lane: FollowedLane): void;
  onComplete(lane: FollowedLane): void;
  onFailure(lane: FollowedLane, failure: LaneFailure): void;
}

export class FollowedLane {
  /** Whether `position` is past what the consumer has posted. */
  hasAdvanced = false;
  /** The source that has the lane, or had it last. */
  source = '';
  /** By source, the failures since the last block or pause. */
  readonly failures = new Map<string, HttpFailure>();
  /** When the lane began to wait for a source that delivers it. */
  waitingSince: number | undefined;
  retryAt = 0;
  /** The code that was last reported, until the lane is delivered again. */
  reported: string | undefined;
  /** The time of the block at which the lane is, for the consumer's lag. */
  timestamp: number | undefined;
  readonly #sinceMs: number;

  constructor(
    readonly name: string,
    public position: LanePosition,
  ) {
    this.#sinceMs = position.kind === 'time' ? position.sinceMs : 0;
  }

  markHealthy(): void {
    if (this.failures.size > 0) this.failures.clear();
    this.waitingSince = undefined;
    this.reported = undefined;
  }

  advanceTo({ height, hash }: { height: Height; hash: Hash }): void {
    this.position = { kind: 'block', height, hash };
    this.hasAdvanced = true;
    this.markHealthy();
  }

  isWanted({ timestamp }: { timestamp: number }): boolean {
    return timestamp >= this.#sinceMs;
  }

  /** Advances past the block. Throws BLOCK_UNREADABLE before any text. `cluster` lets a reader verify block 1. */
  *piecesOf(block: CommittedBlock, cluster: string, asBlocks: boolean): Generator<Piece> {
    this.timestamp = block.timestamp;
    if (this.isWanted(block)) {
      const after = this.position.kind === 'item' ? this.position : undefined;
      const origin = block.height === 1 && asBlocks ? `"cluster":${JSON.stringify(cluster)},` : '';
      const fields = `"type":"${asBlocks ? 'block' : 'item'}","lane":"${this.name}",${origin}`;
      if (asBlocks) for (const piece of BLOCK_FEED.piecesOf(block)) yield withFields(fields, piece);
      else yield* itemFeed({ ...AS_LINES, fields }, after).piecesOf(block);
    }
    this.advanceTo(block);
  }
}

function* withFields(fields: string, piece: Piece): Generator<string> {
  let isFirst = true;
  for (const part of piece) {
    yield isFirst ? `{${fields}${part.slice(1)}` : part;
    isFirst = false;
  }
}
