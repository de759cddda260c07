// What a lane and its child say to each other about the child's state as a whole: the snapshot that `open` offers, the
// snapshots that it writes, and its digests (docs/EXEC.md). The lane decides about them (lane/state).
import { createHash } from 'node:crypto';
import type { Clock } from '../../base/ports.js';
import type { ChildState, ChildWatcher, SnapshotOffer } from '../../base/snapshots.js';
import type { Height } from '../../protocol/types.js';
import type { ChildHost } from './child-host.js';
import type { SeqMessage } from './child-messages.js';

const SNAPSHOT_MS = 10 * 60_000;
/** A digest stands in presence records and in findings. A longer one is shortened with the help of a hash. */
const MOST_DIGEST_LENGTH = 140;

export interface ReplicaOptions {
  host: ChildHost;
  clock: Clock;
  /** Time to write a snapshot. */
  snapshotMs?: number | undefined;
  /** Null while no child has the lane open. */
  told(): Height | null;
  send(message: SeqMessage): void;
  fail(why: string): void;
  distrust(why: string): void;
}

export class ChildReplica implements ChildState {
  doubted = '';
  private watcher: ChildWatcher | undefined;
  private session = new AbortController();
  private writing: { end(error?: Error): void } | null = null;

  constructor(private readonly options: ReplicaOptions) {}

  get toldHeight(): Height | null {
    return this.options.told();
  }

  get takesSnapshots(): boolean {
    return this.toldHeight !== null && this.options.host.has('snapshot');
  }

  watch(watcher: ChildWatcher): void {
    this.watcher = watcher;
  }

  reopen(why: string): void {
    this.options.fail(why);
  }

  distrust(why: string): void {
    this.options.distrust(why);
  }

  doubt(why: string): void {
    this.doubted = why;
  }

  snapshot(path: string): Promise<Height> {
    const { host, clock, send, fail, snapshotMs = SNAPSHOT_MS } = this.options;
    const height = this.toldHeight;
    if (height === null || !this.takesSnapshots || this.writing !== null)
      return Promise.reject(new Error('the child cannot take a snapshot now'));
    return new Promise((resolve, reject) => {
      const cancel = clock.after(snapshotMs, () => fail(`it did not say snapshotted within ${snapshotMs} ms`));
      host.snapshotting.add(this);
      this.writing = {
        end: (error) => {
          cancel();
          host.snapshotting.delete(this);
          if (!error) host.snapshottedAt = clock.now();
          this.writing = null;
          if (error) reject(error);
          else resolve(height);
        },
      };
      send({ type: 'snapshot', height, path });
    });
  }

  neededFrom(): Height {
    return this.watcher?.neededFrom() ?? 1;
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
      if (!signal.aborted) this.options.fail(`its snapshots cannot be read: ${error.message}`);
    });
    return signal.aborted ? null : (offer ?? undefined);
  }

  opened(height: Height): void {
    this.watcher?.opened(height);
  }

  applied(height: Height, state: string | undefined): void {
    this.watcher?.applied(height, state === undefined ? undefined : shortened(state));
  }

  snapshotted(): void {
    if (this.writing === null) this.options.fail('it said snapshotted unasked');
    else this.writing.end();
  }

  ended(why: string): void {
    this.session.abort();
    this.session = new AbortController();
    this.writing?.end(new Error(why));
  }
}

function shortened(state: string): string {
  if (state.length <= MOST_DIGEST_LENGTH) return state;
  return `${Buffer.from(state.slice(0, 40)).toString()}… (SHA-256 ${createHash('sha256').update(state).digest('hex')})`;
}
