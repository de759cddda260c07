// A child that lives in virtual time, behind the process port.
import type { ChildEvents, ChildProcess, SpawnChild } from '../../../src/core/ports/child-process.js';
import type { Clock } from '../../../src/core/ports/ports.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import { readSaved, saved } from './memory-snapshots.js';

/** A sum. An item `timer MS` sets a timer, and the item `hang` is an endless loop. */
export interface Build {
  version?: string | undefined;
  digests?: boolean;
  /** What an item adds. */
  adds?: (item: number) => number;
  /** The result of an item, from the total. */
  says?: (total: number) => number;
  blockMs?: number;
  /** What a timer adds when it fires. */
  timerAdds?: number;
  features?: string[];
  /** The version whose snapshots it declines. */
  declines?: string;
  /** Called when it is asked for a digest between blocks. Returns how long that takes. */
  hashMs?: () => number;
  /** Asked at each snapshot. */
  snapshotFault?: () => 'reply' | 'exit' | undefined;
  /** It exits at every block with items. */
  crashes?: boolean;
  /** Asked twice a second. While it returns true, the child reports that it is unavailable. */
  hasOutage?: () => boolean;
}

/** `build` is asked at each start. */
export function virtualChild(clock: Clock, build: () => Build): SpawnChild {
  return (_, events) => new Child(clock, build(), events);
}

class Child implements ChildProcess {
  stderrTail = undefined;
  private readonly lanes = new Map<string, { total: number; due: number | null }>();
  private freeAt = 0;
  private isGone = false;
  private hangs = false;

  constructor(
    private readonly clock: Clock,
    private readonly build: Build,
    private readonly events: ChildEvents,
  ) {
    const { features = ['query', 'empty-blocks'], version } = this.build;
    this.say(0, { type: 'hello', protocol: 2, features, version });
    if (build.hasOutage) this.watchOutage(false);
  }

  send(line: string): boolean {
    const { type, lane, id, items, timestamp, snapshot, path, digest } = JSON.parse(line);
    const { digests = true, adds = (item) => item, says = (total) => total, blockMs = 0 } = this.build;
    if (type === 'open') this.say(0, { type: 'opened', lane, ...this.load(lane, snapshot) });
    const own = this.lanes.get(lane)!;
    if (type === 'digest') this.say(this.build.hashMs?.() ?? 0, { type: 'digested', lane, state: String(own.total) });
    if (type === 'snapshot') this.save(lane, path, String(own.total));
    if (type === 'query') this.say(0, { type: 'answer', lane, id, answer: { ...own } });
    if (type !== 'committed') return true;
    if (this.build.crashes && items.length > 0) this.crash();
    this.hangs ||= items.some(({ data }: { data: string }) => atob(data) === 'hang');
    if (own.due !== null && timestamp >= own.due) {
      own.due = null;
      own.total += this.build.timerAdds ?? 0;
    }
    const results = items.map(({ data }: { data: string }) => {
      const text = atob(data);
      if (text.startsWith('timer ')) return (own.due = timestamp + Number(text.slice(6)));
      return says((own.total += adds(Number(text))));
    });
    const state = digests || digest ? String(own.total) : undefined;
    this.say(items.length > 0 ? blockMs : 0, { type: 'ack', lane, state, wakeAt: own.due, results });
    return true;
  }

  allowMore(): void {}

  onDrain(): void {}

  async end(): Promise<void> {
    if (this.isGone) return;
    this.isGone = true;
    await Promise.resolve();
    this.events.ended('ended by SIGTERM');
  }

  private watchOutage(hadOutage: boolean): void {
    const hasOutage = this.build.hasOutage!();
    if (hasOutage !== hadOutage)
      this.say(0, hasOutage ? { type: 'unavailable', reason: 'no ink' } : { type: 'available' });
    if (!this.isGone) this.clock.after(500, () => this.watchOutage(hasOutage));
  }

  private crash(): void {
    this.hangs = true;
    this.clock.after(Math.max(0, this.freeAt - this.clock.now()), () => {
      if (this.isGone) return;
      this.isGone = true;
      this.events.ended('exited with code 1');
    });
  }

  private save(lane: string, path: string, state: string): void {
    const fault = this.build.snapshotFault?.();
    if (fault === 'exit') return this.crash();
    if (fault === 'reply') return this.say(0, { type: 'snapshot-failed', lane, reason: `no ink for ${path}` });
    saved.set(path, state);
    this.say(0, { type: 'snapshotted', lane, state });
  }

  private load(lane: string, snapshot: { height: number; path: string; version?: string } | undefined): object {
    const own = { total: 0, due: null };
    this.lanes.set(lane, own);
    if (snapshot === undefined) return { height: 0 };
    if ((snapshot.version ?? '') === this.build.declines) return { height: 0, declined: true };
    own.total = Number(readSaved(snapshot.path));
    return { height: snapshot.height, state: String(own.total) };
  }

  private say(afterMs: number, message: object): void {
    if (this.hangs) return;
    const { clock } = this;
    this.freeAt = Math.max(this.freeAt, clock.now()) + afterMs;
    clock.after(
      this.freeAt - clock.now(),
      () => this.isGone || runToCompletion(this.events.line(JSON.stringify(message))),
    );
  }
}
