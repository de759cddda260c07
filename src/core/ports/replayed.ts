// What a child made of the chain in `seq replay` (core/replay/replay.ts).
import type { Applied } from './state-history.js';
import type { Height } from '../protocol/types.js';
import type { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from './ports.js';

export type ReplayEnd =
  | { end: 'through' }
  /** Without a block, the child has loaded the snapshot at that height to another state. */
  | { end: 'different'; height: Height; block?: CommittedBlock | undefined; recorded: Applied; replayed: Applied }
  /** Without a block, the child failed at its start, between blocks or as it saved. `height` is that of its state. */
  | { end: 'failed'; why: string; height: Height; block?: CommittedBlock | undefined; isSaving: boolean };

export type Replayed = ReplayEnd & {
  saidHello: boolean;
  version: string | undefined;
  /** The height of the snapshot that the child was offered last. */
  snapshot: Height | undefined;
  /** Why `snapshot` is undefined, if it is. */
  whyNoSnapshot: 'no-feature' | 'none-fits' | 'declined';
  /** The child began with this block in its state. Undefined: it did not open the lane. */
  openedAt: Height | undefined;
  /** The last block that the child got through, and that agrees. */
  applied: Height;
  /** Blocks whose digest, whose results, and of which either was compared with a record. */
  compared: { blocks: number; digests: number; results: number };
  /**
   * The child began from a snapshot and no item's effect was compared, so an agreement says nothing about how it
   * applies items.
   */
  onlyLoaded: boolean;
  /** The child loaded the snapshot to the digest that it was saved with, whatever history says of that block. */
  loadedAsSaved: boolean;
};

export type ReplayOutcome = Replayed & {
  lane: string;
  /** How many blocks of the lane the store or the backup has. */
  retained: number;
  /** The child differs, and a sequencer would have given it a later snapshot to begin from. */
  hasLaterSnapshot?: boolean;
};

/** `missing`: the lane is open, and the source does not have it. `not-run`: the child could not be started. */
export type LaneReplay = { lane: string } & (
  | { result: 'passed' | 'different' | 'failed'; outcome: ReplayOutcome }
  | { result: 'error'; error: SeqError }
  | { result: 'removed' | 'missing' | 'not-run' }
);

/** Sorted by name. */
export type FleetReplay = readonly LaneReplay[];
