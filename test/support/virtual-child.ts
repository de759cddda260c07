// A child that lives in virtual time, behind the process port.
import type { ChildEvents, ChildProcess, SpawnChild } from '../../src/core/base/child-process.js';
import type { Clock } from '../../src/core/base/ports.js';
import { atOnce } from '../../src/core/base/interruptible.js';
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
}

/** `build` is asked at each start. */
export function virtualChild(clock: Clock, build: () => Build): SpawnChild {
  return (_, events) => new Child(clock, build(), events);
}

class Child implements ChildProcess {
  stderrTail = undefined;
  private total = 0;
  private due: number | null = null;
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
  }

  send(line: string): boolean {
    const { type, lane, id, items, timestamp, snapshot, path, digest } = JSON.parse(line);
    const { digests = true, adds = (item) => item, says = (total) => total, blockMs = 0 } = this.build;
    if (type === 'open') this.say(0, { type: 'opened', lane, ...this.load(snapshot) });
    if (type === 'digest') this.say(this.build.hashMs?.() ?? 0, { type: 'digested', lane, state: String(this.total) });
    if (type === 'snapshot') {
      saved.set(path, String(this.total));
      this.say(0, { type: 'snapshotted', lane, state: String(this.total) });
    }
    if (type === 'query') this.say(0, { type: 'answer', lane, id, answer: { total: this.total, due: this.due } });
    if (type !== 'committed') return true;
    this.hangs ||= items.some(({ data }: { data: string }) => atob(data) === 'hang');
    if (this.due !== null && timestamp >= this.due) {
      this.due = null;
      this.total += this.build.timerAdds ?? 0;
    }
    const results = items.map(({ data }: { data: string }) => {
      const text = atob(data);
      if (text.startsWith('timer ')) return (this.due = timestamp + Number(text.slice(6)));
      return says((this.total += adds(Number(text))));
    });
    const state = digests || digest ? String(this.total) : undefined;
    this.say(items.length > 0 ? blockMs : 0, { type: 'ack', lane, state, wakeAt: this.due, results });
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

  private load(snapshot: { height: number; path: string; version?: string } | undefined): object {
    if (snapshot === undefined) return { height: 0 };
    if ((snapshot.version ?? '') === this.build.declines) return { height: 0, declined: true };
    this.total = Number(readSaved(snapshot.path));
    return { height: snapshot.height, state: String(this.total) };
  }

  private say(afterMs: number, message: object): void {
    if (this.hangs) return;
    const { clock } = this;
    this.freeAt = Math.max(this.freeAt, clock.now()) + afterMs;
    clock.after(this.freeAt - clock.now(), () => this.isGone || atOnce(this.events.line(JSON.stringify(message))));
  }
}
