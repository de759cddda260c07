// What a lane and its child say to each other about the child's state as a whole: the snapshot that `open` offers, the
// snapshots that it writes, its digests and its timer (docs/EXEC.md). The lane decides about them (lane/app-state).
import type { ChildState, ChildWatcher, LendBlocks, SnapshotOffer } from '../ports/snapshots.js';
import type { ChildFailure, ChildReport } from '../ports/child-report.js';
import type { Applied, DigestStage } from '../ports/state-history.js';
import { snapshotFailed } from '../format/chain/snapshot.js';
import type { Height } from '../protocol/types.js';
import type { ChildHost } from './child-host.js';
import type { LaneMessage, SeqMessage } from './child-messages.js';

export interface ReplicaOptions {
  host: ChildHost;
  lane: string;
  /** Calls `send` when it is the lane's turn to write a snapshot. */
  scheduleSnapshot(send: () => void): void;
  /** Null while no child has the lane open. */
  told(): Height | null;
  /** Whether the child has applied every block of the store. */
  isAtHead(): boolean;
  behind(): string | undefined;
  unavailable(): string | undefined;
  isBusy(): boolean;
  isLoading(): boolean;
  failure(): ChildFailure | undefined;
  /** A warning that concerns only this lane. */
  warning(): string | undefined;
  /** The lane makes no empty blocks by itself. */
  rests: boolean;
  send(message: SeqMessage): void;
  fail(why: string): void;
  reopen(why: string): void;
  distrust(why: string): void;
  buildsBlocks: boolean;
}

interface SnapshotWrite {
  /** Undefined while the lane waits for its turn. */
  height?: Height;
  end(outcome: Error | { state: string | undefined }): void;
}

export class ChildReplica implements ChildState {
  doubted = '';
  /** It may lead although its state is distrusted. */
  mayLead = false;
  hasRefusedToBuild = false;
  /** The snapshot that the last `open` named. */
  offered: SnapshotOffer | undefined;
  private wish: number | undefined;
  private watcher: ChildWatcher | undefined;
  private session = new AbortController();
  private writing: SnapshotWrite | null = null;

  constructor(private readonly options: ReplicaOptions) {}

  get toldHeight(): Height | null {
    return this.options.told();
  }

  get buildsBlocks(): boolean {
    return this.options.buildsBlocks;
  }

  get takesSnapshots(): boolean {
    return this.toldHeight !== null && this.options.host.has('snapshot');
  }

  get snapshotPauseMs(): number {
    return this.options.host.snapshotBackoff.remainingMs(this.options.lane);
  }

  get version(): string | undefined {
    return this.options.host.version;
  }

  get rank(): number {
    return this.watcher?.rank() ?? 0;
  }

  get behind(): string | undefined {
    return this.options.behind();
  }

  get unavailable(): string | undefined {
    return this.options.unavailable();
  }

  /** A block that the child has yet to apply may be the one that it wished for. */
  get wakeAt(): number | undefined {
    return this.wish !== undefined && this.options.isAtHead() ? this.wish : undefined;
  }

  /** The height of the snapshot that it is writing. */
  get writes(): Height | undefined {
    return this.writing?.height;
  }

  report(): ChildReport {
    const { host, failure, isBusy, isLoading } = this.options;
    const busy = isBusy() || undefined;
    const loading = isLoading() || undefined;
    const { version, behind, unavailable } = this;
    const own = this.options.warning();
    const warnings = own === undefined ? host.warnings.all : [...(host.warnings.all ?? []), own];
    return { version, failure: failure(), behind, unavailable, busy, loading, warnings };
  }

  watch(watcher: ChildWatcher): void {
    this.watcher = watcher;
  }

  reopen(why: string): void {
    this.options.reopen(why);
  }

  distrust(why: string, { mayLead }: { mayLead: boolean }): void {
    this.mayLead = mayLead;
    this.options.distrust(why);
  }

  doubt(why: string): void {
    this.doubted = why;
  }

  snapshot(path: string, begin?: (height: Height) => void): ReturnType<ChildState['snapshot']> {
    if (!this.takesSnapshots || this.writing !== null)
      return Promise.reject(new Error('the child process cannot take a snapshot now'));
    return new Promise((resolve, reject) => {
      const writing: SnapshotWrite = {
        end: (outcome) => {
          this.writing = null;
          if (outcome instanceof Error) reject(outcome);
          else resolve({ height: writing.height!, state: outcome.state });
        },
      };
      this.writing = writing;
      this.options.scheduleSnapshot(() => {
        const height = this.toldHeight!;
        try {
          begin?.(height);
        } catch (error) {
          return writing.end(error as Error);
        }
        writing.height = height;
        this.options.send({ type: 'snapshot', height, path, mayFail: true });
      });
    });
  }

  /** Whether a replica is known to have applied this block. */
  wasApplied(height: Height): boolean {
    return this.watcher?.wasApplied(height) ?? false;
  }

  neededFrom(): Height {
    return this.watcher?.neededFrom() ?? 1;
  }

  lend(from: Height): ReturnType<LendBlocks> {
    return this.watcher?.lend(from);
  }

  async prepareStart(): Promise<void> {
    await this.watcher?.prepared();
  }

  /** Null: the session has ended meanwhile. */
  async offer(): Promise<SnapshotOffer | undefined | null> {
    const { signal } = this.session;
    // A child that serves other lanes already is greeted before this lane has set its watcher.
    await Promise.resolve();
    const offer = await this.watcher?.offer(signal).catch((error: Error) => {
      if (!signal.aborted) this.options.fail(`the child process's snapshots cannot be read: ${error.message}`);
    });
    if (signal.aborted) return null;
    this.offered = offer ?? undefined;
    return this.offered;
  }

  opened(height: Height, digest: string | undefined): void {
    const { offered, version } = this;
    const snapshot =
      height === offered?.height
        ? { digest: offered.state, version: offered.version, trustedFrom: offered.trustedFrom }
        : undefined;
    this.watcher?.opened({ height, loaded: { digest, version }, snapshot });
  }

  unusable(how: 'declined' | 'died'): void {
    this.watcher?.unusable(how);
  }

  /** Returns why the block's results must not be given. */
  judge(height: Height, applied: Applied, stage?: DigestStage): string | undefined {
    return this.watcher?.judge(height, { ...applied, version: this.version }, stage);
  }

  needsDigest(height: Height): boolean {
    return this.watcher?.needsDigest(height) ?? false;
  }

  applied(height: Height, digest: string | undefined): void {
    this.watcher?.applied(height, digest);
    if (this.wakeAt !== undefined) this.changed('wakeAt');
  }

  changed(what: Parameters<ChildWatcher['changed']>[0]): void {
    this.watcher?.changed(what);
  }

  /** The `wakeAt` of an `opened` or an `ack`. `hadItems`: an item may have set a timer. */
  recordWakeAt(wakeAt: number | null | undefined, hadItems: boolean): void {
    const { host, rests } = this.options;
    this.wish = host.has('empty-blocks') ? (wakeAt ?? undefined) : undefined;
    host.warnings.checkWakeAt(wakeAt, rests && hadItems);
  }

  finishSnapshot(reply: Extract<LaneMessage, { type: 'snapshotted' | 'snapshot-failed' }>): void {
    const { host, lane } = this.options;
    if (this.writing?.height === undefined)
      return this.options.fail(`the child process sent a "${reply.type}" message without a request`);
    if (reply.type === 'snapshot-failed')
      return this.writing.end(snapshotFailed(`the child process could not save its state: ${reply.reason}`));
    host.snapshotBackoff.recordSuccess(lane);
    this.writing.end({ state: reply.state });
  }

  /** The lane or the whole child has failed. Does nothing unless the child was writing a snapshot. */
  failSnapshot(why: string, extent: 'lane' | 'child'): void {
    if (this.writing?.height === undefined) return;
    this.options.host.snapshotBackoff.recordFailure(this.options.lane, extent);
    // The reason has no height, so that replicas that fail alike say the same.
    this.writing.end(snapshotFailed(`the child process failed while it was writing the snapshot: ${why}`, 'some'));
  }

  ended(why: string): void {
    this.offered = undefined;
    this.wish = undefined;
    this.session.abort();
    this.session = new AbortController();
    this.writing?.end(new Error(why));
  }
}
