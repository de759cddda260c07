// Decides when work that can wait is sent to one child process (docs/EXEC.md, "Scheduling and timeouts"). The blocks
// and queries of serving lanes are not held back here, because those lanes wait before they commit (child-turns.ts).
// Opens, snapshots and the blocks of lanes that are catching up are admitted a few at a time, so that the serving lanes
// find a short queue in the child.
import type { Clock } from '../ports/ports.js';
import type { Cancel } from '../ports/schedule.js';
import type { ChildTraits, Request } from './pending-requests.js';

const MAX_OPENS = 16;
/** An `open` is sent beside others only while their snapshots fit in this size together. */
const MAX_OPEN_BYTES = 8 * 1024 * 1024;
/** More than one only if the child writes them in the background. */
const MAX_SNAPSHOTS = 2;
const MAX_CATCH_UP_BLOCKS = 64;
/** Two requests in flight keep the child busy, and show whether it answers concurrently. */
const MIN_WINDOW = 2;
const QUICK_MS = 5;
const MAX_LATENCY_MS = 5000;
/** A request that took this long has noticeably delayed the serving lanes. */
const SLOW_MS = 100;
/** After a slow request, the serving lanes have the child to themselves for this share of its time. */
const PAUSE_SHARE = 0.25;
const MAX_PAUSE_MS = 1000;
const JUST_BUSY_MS = 1000;

/** A limit on requests in flight. It grows by one with each quick reply, and halves with each slow one. */
class Window {
  size = MIN_WINDOW;

  constructor(private readonly max: number) {}

  record(ownMs: number, latencyMs: number): void {
    const isQuick = ownMs < QUICK_MS && latencyMs < MAX_LATENCY_MS;
    this.size = isQuick ? Math.min(this.max, this.size + 1) : Math.max(MIN_WINDOW, Math.floor(this.size / 2));
  }
}

export interface SchedulerOptions {
  clock: Clock;
  traits: ChildTraits;
  /** The lane has caught up since it was opened. */
  isServing(lane: string): boolean;
  /** The lane may have caused the last failure of the child. Such lanes take turns, so that the next one names it. */
  isSuspect(lane: string): boolean;
  /** The child may be hanging. The long timeout of a snapshot or a digest would then delay the detection. */
  isSilent(): boolean;
}

export class ChildScheduler {
  private readonly waitingOpens = new Map<string, { bytes: number; send(): void }>();
  private readonly waitingSnapshots = new Map<string, () => void>();
  private readonly waitingBlocks = new Map<string, () => void>();
  private readonly expensive = new Set<Request>();
  private readonly catchingUp = new Set<Request>();
  private readonly openWindow = new Window(MAX_OPENS);
  private readonly blockWindow = new Window(MAX_CATCH_UP_BLOCKS);
  /** The request of a suspect that is in flight. */
  private trial: Request | undefined;
  /** The lane whose turn it is to send one block. */
  private granted: string | undefined;
  private slowUntil = -Infinity;
  private servedAt = -Infinity;
  /** The last expensive request delayed a serving lane. */
  private isContended = false;
  private cancelPause: Cancel | undefined;
  private isDispatching = false;
  private isStopped = false;

  constructor(private readonly options: SchedulerOptions) {}

  get laneOnTrial(): string | undefined {
    return this.trial?.lane;
  }

  /** The child has just finished slow work, which may have used up the lease of a lane that waited for it. */
  get wasJustBusy(): boolean {
    return this.options.clock.now() < this.slowUntil;
  }

  /** A digest has the lowest priority. */
  get hasRoomForDigest(): boolean {
    const waiting = this.waitingOpens.size + this.waitingSnapshots.size + this.waitingBlocks.size;
    return waiting + this.expensive.size === 0 && this.trial === undefined && !this.options.isSilent();
  }

  scheduleOpen(lane: string, bytes: number, send: () => void): void {
    this.waitingOpens.set(lane, { bytes, send });
    this.dispatch();
  }

  scheduleSnapshot(lane: string, send: () => void): void {
    this.waitingSnapshots.set(lane, send);
    this.dispatch();
  }

  /** Whether the lane may send a block now. If not, `resume` is called when it may. */
  admitBlock(lane: string, resume: () => void): boolean {
    if (this.options.isServing(lane) || this.granted === lane) return true;
    const isFirst =
      this.waitingBlocks.size === 0 || (this.options.traits.isConcurrent && !this.options.isSuspect(lane));
    if (isFirst && this.hasRoomForBlock && !this.isHeld(lane)) return true;
    this.waitingBlocks.set(lane, resume);
    return false;
  }

  sent(request: Request): void {
    const { lane, kind, sentAt } = request;
    const isServing = this.options.isServing(lane);
    if (kind === 'open' || kind === 'snapshot' || kind === 'digest') this.expensive.add(request);
    else if (isServing) this.servedAt = sentAt;
    else if (kind === 'committed') this.catchingUp.add(request);
    if (!isServing && this.options.isSuspect(lane)) this.trial ??= request;
    if (this.granted === lane) this.granted = undefined;
  }

  /** Call `dispatch` when the lane has handled the reply, so that its own next requests go first. */
  settled(request: Request, ownMs: number | undefined): void {
    const { clock, traits } = this.options;
    const wasExpensive = this.expensive.delete(request);
    const wasCatchingUp = this.catchingUp.delete(request);
    if (this.trial === request) this.trial = undefined;
    if (ownMs === undefined) return;
    if (ownMs >= SLOW_MS) this.slowUntil = clock.now() + JUST_BUSY_MS;
    if (!wasExpensive && !wasCatchingUp) return;
    const latencyMs = clock.now() - request.sentAt;
    if (wasCatchingUp) return this.blockWindow.record(ownMs, latencyMs);
    if (request.kind === 'open') this.openWindow.record(ownMs, latencyMs);
    this.isContended = ownMs >= SLOW_MS && !traits.isConcurrent && this.servedAt >= request.sentAt - MAX_PAUSE_MS;
    if (!this.isContended) return;
    this.cancelPause?.();
    this.cancelPause = clock.after(Math.min(MAX_PAUSE_MS, ownMs * PAUSE_SHARE), () => {
      this.cancelPause = undefined;
      this.dispatch();
    });
  }

  /** Forgets what the lane is waiting for. */
  cancel(lane: string): void {
    this.waitingOpens.delete(lane);
    this.waitingSnapshots.delete(lane);
    this.waitingBlocks.delete(lane);
  }

  dispatch(): void {
    if (this.isDispatching || this.isStopped) return;
    this.isDispatching = true;
    try {
      this.dispatchBlocks();
      if (this.cancelPause === undefined) this.dispatchExpensive();
    } finally {
      this.isDispatching = false;
    }
  }

  stop(): void {
    this.isStopped = true;
    this.cancelPause?.();
  }

  private get hasRoomForBlock(): boolean {
    return this.options.traits.isConcurrent || this.catchingUp.size < this.blockWindow.size;
  }

  private isHeld(lane: string): boolean {
    return this.trial !== undefined && this.options.isSuspect(lane);
  }

  /** One block a turn. A lane that has more joins the end of the queue, where this loop finds it again. */
  private dispatchBlocks(): void {
    for (const [lane, resume] of this.waitingBlocks) {
      if (this.isStopped || !this.hasRoomForBlock) return;
      // Suspects that wait to be opened go first, or one long catch-up would keep them closed.
      if (this.isHeld(lane) || (this.options.isSuspect(lane) && this.hasWaitingSuspect())) continue;
      this.waitingBlocks.delete(lane);
      this.granted = lane;
      resume();
      this.granted = undefined;
    }
  }

  private hasWaitingSuspect(): boolean {
    for (const lane of this.waitingOpens.keys()) if (this.options.isSuspect(lane)) return true;
    return false;
  }

  private dispatchExpensive(): void {
    for (const [lane, { bytes, send }] of this.waitingOpens) {
      if (this.isStopped || !this.hasRoomForOpen(bytes)) return;
      if (this.isHeld(lane)) continue;
      this.waitingOpens.delete(lane);
      send();
    }
    for (const [lane, send] of this.waitingSnapshots) {
      if (this.isStopped || !this.hasRoomForSnapshot()) return;
      this.waitingSnapshots.delete(lane);
      send();
    }
  }

  /** An overtaken request is running in the background, so it delays nobody. */
  private hasRoomForOpen(bytes: number): boolean {
    const blocking = [...this.expensive].filter(({ isOvertaken }) => !isOvertaken);
    if (blocking.length === 0) return this.expensive.size < MAX_OPENS;
    const total = blocking.reduce((sum, request) => sum + (request.bytes ?? 0), bytes);
    const window = this.isContended ? 1 : this.openWindow.size;
    return blocking.length < window && this.expensive.size < MAX_OPENS && total <= MAX_OPEN_BYTES;
  }

  private hasRoomForSnapshot(): boolean {
    if (this.options.isSilent()) return false;
    const all = [...this.expensive];
    const snapshots = all.filter(({ kind }) => kind === 'snapshot').length;
    const maxSnapshots = this.options.traits.isConcurrent ? MAX_SNAPSHOTS : 1;
    return this.trial === undefined && snapshots < maxSnapshots && all.every(({ isOvertaken }) => isOvertaken);
  }
}
