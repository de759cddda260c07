// `seq replay`: gives a lane's blocks to a child as a sequencer does, and holds each acknowledgement against history
// (docs/APPLICATIONS.md). It stops at the first block that differs or that the child does not get through. The child is
// never started again, and is asked for no block. At the end it writes one snapshot, which is thrown away.
import type { SpawnChild } from '../ports/child-process.js';
import type { Clock, ClusterIdentity } from '../ports/ports.js';
import type { Replayed, ReplayEnd } from '../ports/replayed.js';
import type { SnapshotOffer } from '../ports/snapshots.js';
import type { Applied } from '../ports/state-history.js';
import { differences } from '../format/chain/state-history.js';
import { LARGEST_BLOCK_BYTES } from '../protocol/configuration.js';
import type { Height } from '../protocol/types.js';
import { ChildFeed } from '../child/child-feed.js';
import { ChildHost, type Session } from '../child/child-host.js';
import { appliedOf, type Ack, type LaneMessage, type SeqMessage } from '../child/child-messages.js';
import { applyTimeoutMs } from '../child/timeouts.js';
import { ReadAhead, type RecordedBlock } from './read-ahead.js';

export interface ReplayOptions {
  spawn: SpawnChild;
  identity: ClusterIdentity;
  /** The lane's blocks are made by its child. */
  produces: boolean;
  /** The newest block of the source, and the last one to give. */
  head: Height;
  to: Height;
  read(from: Height, to: Height): AsyncIterable<RecordedBlock>;
  /** Each call gives another one. Undefined: the child begins without a snapshot. */
  nextSnapshot(): Promise<SnapshotOffer | undefined>;
  /** An empty folder for the snapshot at the end. Undefined: none could be made. */
  trialFolder: string | undefined;
  /** The record of the block at which the child begins. */
  recordAt(height: Height): Promise<Applied | undefined>;
  /** `--max-apply-time`. */
  maxAckMs?: number | undefined;
  clock: Clock;
  signal: AbortSignal;
  progress(done: number, total: number): void;
  warn(text: string): void;
}

/** Resolves or rejects when the child is gone. Rejects with what reading throws, and with the signal's reason. */
export function replay(options: ReplayOptions): Promise<Replayed> {
  return new Replay(options).run();
}

class Replay {
  private readonly host: ChildHost;
  private readonly session: Session;
  private readonly feed: ChildFeed;
  private readonly blocks: ReadAhead;
  private readonly compared = { blocks: 0, digests: 0, results: 0 };
  /** The blocks that the child has not acknowledged, the oldest first. */
  private readonly sent: RecordedBlock[] = [];
  /** The first two empty blocks with distinct digests since the last block that was sent. At most one can agree. */
  private skipped: { block: RecordedBlock['block']; recorded: Applied }[] = [];
  /** Of the child's present state, if it gave one. */
  private digest: string | undefined;
  private offered: SnapshotOffer | undefined;
  /** What history has of the state in that snapshot. */
  private saved: Applied | undefined;
  private loadedAsSaved = false;
  private openedAt: Height | undefined;
  private applied: Height = 0;
  private saidHello = false;
  private version: string | undefined;
  private whyNoSnapshot: Replayed['whyNoSnapshot'] = 'no-feature';
  private hasAppliedItem = false;
  private hasComparedItem = false;
  /** The first block with items after the last digest that was compared. */
  private uncheckedFrom: Height | undefined;
  private hasDroppedWish = false;
  private isSaving = false;
  private isOver = false;
  private cancelSlowWarning = (): void => {};
  private settle: (outcome: ReplayEnd | Error) => void = () => {};

  constructor(private readonly options: ReplayOptions) {
    const { spawn, identity, produces, clock } = options;
    this.host = new ChildHost({
      spawn,
      id: 'replay',
      manyLanes: false,
      applies: !produces,
      maxBlockBytes: LARGEST_BLOCK_BYTES,
      clock,
    });
    this.blocks = new ReadAhead(options, (error) => this.finish(error));
    this.feed = new ChildFeed({
      chain: this.blocks,
      clock,
      produces,
      timeouts: options,
      isOnlyAttempt: true,
      beginsToOwe: () => this.watchSlowBlock(),
      isOpen: () => this.openedAt !== undefined && !this.isOver,
      isAdmitted: () => this.host.admitBlock(this.session),
      wantsEmptyBlocks: () => this.host.has('empty-blocks'),
      needsDigest: () => this.host.has('digest') && this.blocks.needsDigest,
      send: (message) => this.send(message),
      skipped: () => this.noteSkipped(this.blocks.given!),
      fail: (why) => this.fail(why),
      fed: () => this.advance(),
    });
    this.session = {
      ...identity,
      greeted: ({ version }) => {
        this.saidHello = true;
        this.version = version;
      },
      snapshot: () => this.offer(),
      hear: (message) => this.hear(message),
      broken: (why) => this.fail(why),
      resume: () => this.feed.sendCommitted(),
      ended: () => {},
    };
  }

  async run(): Promise<Replayed> {
    const { signal } = this.options;
    signal.throwIfAborted();
    const abort = (): void => this.finish(signal.reason as Error);
    signal.addEventListener('abort', abort);
    const outcome = await new Promise<ReplayEnd | Error>((resolve) => {
      this.settle = resolve;
      this.host.open(this.session);
    });
    signal.removeEventListener('abort', abort);
    await Promise.all([this.host.close(this.session), this.blocks.close()]);
    if (outcome instanceof Error) throw outcome;
    const { version, openedAt, applied, compared, whyNoSnapshot, loadedAsSaved } = this;
    if (outcome.end === 'through' && compared.blocks > 0 && this.uncheckedFrom !== undefined)
      this.options.warn(
        `no state digest was compared from block ${this.uncheckedFrom} on, so the resulting application ` +
          'state is unchecked',
      );
    const snapshot = this.offered?.height;
    const onlyLoaded = snapshot !== undefined && openedAt === snapshot && !this.hasComparedItem;
    const start = { saidHello: this.saidHello, version, snapshot, whyNoSnapshot, openedAt, loadedAsSaved };
    return { ...outcome, ...start, applied, compared, onlyLoaded };
  }

  private async offer(): ReturnType<Session['snapshot']> {
    const failed = (error: Error): undefined => void this.finish(error);
    const offer = await this.options.nextSnapshot().catch(failed);
    const record = offer && (await this.options.recordAt(offer.height).catch(failed));
    if (this.isOver) return null;
    this.whyNoSnapshot = this.offered ? 'declined' : 'none-fits';
    this.offered = offer;
    this.saved = record?.digest === undefined ? { digest: offer?.state, version: offer?.version } : record;
    return offer;
  }

  private send(message: SeqMessage): void {
    if (message.type === 'committed') {
      this.sent.push(this.blocks.given!);
      this.skipped = [];
    }
    this.host.send(this.session, message);
  }

  private noteSkipped({ block, record }: RecordedBlock): void {
    const { skipped } = this;
    if (record?.digest !== undefined && skipped.length < 2 && record.digest !== skipped[0]?.recorded.digest)
      skipped.push({ block, recorded: record });
  }

  /** The recorded child may have changed its state in the empty blocks at the end, where no later block shows it. */
  private compareSkipped(): ReplayEnd {
    const { digest, options } = this;
    const changed = this.skipped.find(({ recorded }) => recorded.digest !== digest);
    if (changed === undefined || options.to < options.head) return { end: 'through' };
    const { height } = changed.block;
    if (digest === undefined) {
      options.warn(
        `the replay did not check the empty blocks from height ${height} on, because the new build does ` +
          'not request empty blocks; the original build may have changed its state in those blocks',
      );
      return { end: 'through' };
    }
    this.applied = height - 1;
    return { end: 'different', height, ...changed, replayed: { digest } };
  }

  private hear(message: LaneMessage): void {
    if (this.isOver) return;
    if (message.type === 'ack') this.compare(message);
    else if (message.type === 'opened') this.opened(message);
    else if (message.type === 'snapshotted' && this.isSaving) this.savedTrial(message.declined === true);
    else if (message.type === 'failed')
      this.fail(`the child process reported a failure in this lane: ${message.reason}`);
    else this.fail(`it wrote ${message.type === 'garbage' ? message.why : `${message.type} without a request`}`);
  }

  private opened({ height, declined, state }: Extract<LaneMessage, { type: 'opened' }>): void {
    const { head, warn } = this.options;
    if (this.openedAt !== undefined) return this.fail('the child process opened the lane twice');
    if (declined && this.offered) {
      warn(`the child process declined the snapshot at block ${this.offered.height}`);
      return this.host.open(this.session);
    }
    if (height > head)
      return this.fail(`the child process reports that it has applied block ${height}, but the chain ends at ${head}`);
    this.openedAt = height;
    this.digest = state;
    const { saved } = this;
    if (height === this.offered?.height && state !== undefined && saved?.digest !== undefined) {
      this.compared.blocks++;
      this.compared.digests++;
      this.loadedAsSaved = state === this.offered.state;
      if (state !== saved.digest)
        return this.finish({ end: 'different', height, recorded: saved, replayed: { digest: state } });
    }
    this.feed.told = height;
    this.feed.sendCommitted();
  }

  private compare(ack: Ack): void {
    const owed = this.feed.oldestUnacked;
    if (owed === undefined) return this.fail('the child process acknowledged a block that it was not sent');
    const { block, record } = this.sent.shift()!;
    this.digest = ack.state;
    if (owed.items > 0) {
      this.hasAppliedItem = true;
      this.uncheckedFrom ??= block.height;
    }
    if (record !== undefined) {
      const replayed = appliedOf(ack, owed.items);
      const hasDigests = record.digest !== undefined && replayed.digest !== undefined;
      const hasResults = record.results !== undefined && replayed.results !== undefined;
      if (hasDigests) {
        if (record.digest !== replayed.digest) this.warnOfEarlierCause(block.height);
        this.compared.digests++;
        this.uncheckedFrom = undefined;
      }
      if (hasResults) this.compared.results++;
      if (hasDigests || hasResults) {
        this.compared.blocks++;
        this.hasComparedItem = this.hasAppliedItem;
      }
      if (differences(record, replayed).length > 0)
        return this.finish({ end: 'different', height: block.height, block, recorded: record, replayed });
      this.compareWish(block.height, record, replayed);
    }
    this.feed.acknowledged();
    this.watchSlowBlock();
    this.feed.sendCommitted();
  }

  /** A sequencer would restart the child at this point, and try again with a longer timeout. */
  private watchSlowBlock(): void {
    const { options } = this;
    const owed = this.feed.oldestUnacked;
    this.cancelSlowWarning();
    if (owed === undefined) return;
    const firstMs = applyTimeoutMs(owed.items, 0, options);
    const maxMs = applyTimeoutMs(owed.items, Infinity, options);
    if (firstMs === maxMs) return;
    this.cancelSlowWarning = options.clock.after(firstMs, () =>
      options.warn(
        `block ${owed.height} takes longer than ${firstMs / 1000} s, after which a sequencer would restart the ` +
          `child process; the replay waits for up to ${maxMs / 1000} s (--max-apply-time)`,
      ),
    );
  }

  private warnOfEarlierCause(height: Height): void {
    const { uncheckedFrom = height } = this;
    if (uncheckedFrom < height)
      this.options.warn(
        `the application state may differ from block ${uncheckedFrom} on: no state digest was compared ` +
          `until block ${height}`,
      );
  }

  /** A timer that is dropped changes no block of the past. In a resting lane it would fire late, or never. */
  private compareWish(height: Height, { wakeAt: recorded }: Applied, { wakeAt }: Applied): void {
    const wish = this.host.has('empty-blocks') ? wakeAt : undefined;
    if (recorded === undefined || (wish ?? Infinity) <= recorded || this.hasDroppedWish) return;
    this.hasDroppedWish = true;
    this.options.warn(
      `after block ${height}, the original build requested a timer (wakeAt ${recorded}), but the new ` +
        `build requests ${wish ?? 'none'}; in a lane that produces no empty blocks, the new build's ` +
        'timers would fire late or never',
    );
  }

  private advance(): void {
    const { to, progress } = this.options;
    if (this.isOver || this.isSaving || this.openedAt === undefined) return;
    this.applied = this.feed.applied;
    if (this.applied >= to) this.conclude();
    else progress(this.applied - this.openedAt, to - this.openedAt);
  }

  /**
   * The state is now of this build's making. As the kits save it, they check that it loads again with the same types,
   * which no digest shows. The reply also shows that the child has outlived its last block.
   */
  private conclude(): void {
    const outcome = this.compareSkipped();
    if (outcome.end !== 'through' || this.applied === 0 || !this.host.has('snapshot')) return this.finish(outcome);
    const { trialFolder, warn } = this.options;
    if (trialFolder === undefined) {
      warn(
        'the test snapshot was skipped, so the replay did not check that this build can save snapshots; ' +
          'set TMPDIR to a writable folder',
      );
      return this.finish(outcome);
    }
    this.isSaving = true;
    this.send({ type: 'snapshot', height: this.applied, path: trialFolder, trial: true });
  }

  private savedTrial(isDeclined: boolean): void {
    if (isDeclined)
      this.options.warn(
        'this build declines the test snapshot that it wrote itself; every start would need a snapshot of ' +
          'another build, or the whole chain',
      );
    this.finish({ end: 'through' });
  }

  private fail(why: string): void {
    const block = this.sent[0]?.block;
    const ofState = this.openedAt === undefined ? (this.offered?.height ?? 0) : this.applied;
    this.finish({ end: 'failed', why, height: block?.height ?? ofState, block, isSaving: this.isSaving });
  }

  private finish(outcome: ReplayEnd | Error): void {
    if (this.isOver) return;
    this.isOver = true;
    this.cancelSlowWarning();
    this.feed.stop();
    this.settle(outcome);
  }
}
