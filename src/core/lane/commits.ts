// Passes each committed block, whichever sequencer committed it, to the store and, once it is synced, to receipts,
// readers and the producer (I10).
import { itemCountOf } from '../format/chain/items.js';
import { CommitTimes } from '../format/heartbeat/commit-times.js';
import { pause } from '../base/pause.js';
import type { CommittedBlock } from '../ports/ports.js';
import type { Block, Epoch, Height } from '../protocol/types.js';
import { BlockFeed } from './block-feed.js';
import { RecentBlockTimes } from './block-times.js';
import { CommitPipeline } from './commit-pipeline.js';
import type { DiskWatch } from './disk-watch.js';
import type { Failure } from './fatal-error.js';
import type { ClusterState } from './follow/cluster-state.js';
import type { Follower } from './follow/follower.js';
import type { LaneFreeze } from './lead/lane-freeze.js';
import type { LoadMeter } from './load/load-meter.js';
import type { SequencerOptions } from './options.js';
import type { Presences } from './presence.js';
import type { Role } from './role.js';

export interface CommitsParts {
  clusterState: ClusterState;
  disk: DiskWatch;
  failure: Failure;
  follower: Follower;
  freeze: LaneFreeze;
  load: LoadMeter;
  presences: Presences;
  role: Role;
}

export class Commits {
  readonly pipeline: CommitPipeline;
  readonly feed: BlockFeed;
  readonly times: RecentBlockTimes;
  readonly commitTimes = new CommitTimes();
  /** The store knows who leads under this epoch. */
  private notedEpoch: Epoch = 0;

  constructor(
    private readonly options: SequencerOptions,
    private readonly parts: CommitsParts,
  ) {
    const { store, clock, schedule } = options;
    this.times = new RecentBlockTimes(() => clock.wall(), schedule.tracedBlocks);
    this.feed = new BlockFeed({
      store,
      clock,
      backup: options.backup,
      bounded: options.keep !== undefined,
      reached: () => this.pipeline.height,
      over: () => parts.role.stopping.aborted,
      onWait: () => parts.follower.readNow(),
    });
    this.pipeline = new CommitPipeline({
      store,
      deliver: (block) => this.deliver(block),
      syncing: (height, synced) => parts.disk.follow(height, synced),
      onFailure: (error) =>
        parts.failure.fail('STORE_FAILED', 'the local store could not write a committed block', error),
    });
  }

  take(block: Block, epoch: Epoch, by: 'leader' | 'follower', commitMs: number): void {
    const { height, hash, parent, timestamp, data } = block;
    this.times.committed(block);
    this.commitTimes.record(height, this.options.clock.wall());
    this.pipeline.take({ height, hash, parent, timestamp, data, epoch });
    this.parts.clusterState.reached(height);
    if (epoch > this.notedEpoch) this.noteLeader(height, epoch, by);
    const items = itemCountOf(data);
    this.parts.load.committed(block, items, by);
    this.options.emit({ type: 'committed', height, hash, epoch, by, items, bytes: data.byteLength, commitMs });
  }

  /** Takes a block that another sequencer has committed. Resolves when more may come. */
  follow(block: Block, epoch: Epoch): Promise<void> | undefined {
    this.take(block, epoch, 'follower', 0);
    return this.pipeline.room();
  }

  /** The store begins anew with this proven block. Resolves when the next one may follow. */
  begin(block: CommittedBlock, keysWholeAt: Height, backfillTo?: Height): Promise<void> {
    this.parts.clusterState.reached(block.height);
    return this.pipeline.begin(block, keysWholeAt, backfillTo);
  }

  /** Resolves when everything committed is on disk, or when the disk hangs: the nodes have the blocks anyway. */
  async drained(): Promise<void> {
    const { clock, timing } = this.options;
    const over = new AbortController();
    const all = this.pipeline.drained().then(() => over.abort());
    while (!over.signal.aborted && !this.parts.disk.stalled)
      await Promise.race([all, pause(clock, timing.pollMs, over.signal)]);
    over.abort();
  }

  private noteLeader(height: number, epoch: Epoch, by: 'leader' | 'follower'): void {
    const leader = by === 'leader' ? { id: this.options.id, epoch } : this.parts.clusterState.leader;
    if (leader?.epoch !== epoch) return;
    this.notedEpoch = epoch;
    this.options.store.noteLeader?.(epoch, { id: leader.id, height });
  }

  private deliver(block: CommittedBlock): Promise<void> {
    const { inbox, emit, producer } = this.options;
    this.times.synced(block.height);
    this.parts.load.acknowledged(block.height);
    inbox.settle(block);
    this.parts.freeze.onBlockSettled(block.height);
    this.pipeline.reached(block);
    this.parts.presences.checkSoon();
    emit({ type: 'stored', height: block.height });
    this.feed.wake();
    const applied = producer.committed(block);
    this.parts.load.applying(applied);
    return applied;
  }
}
