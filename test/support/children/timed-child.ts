// A child in virtual time whose work takes a given time, and whose signer can be down. It serves any number of lanes.
import type { ChildEvents, SpawnChild } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import type { Clock } from '../../../src/core/ports/ports.js';

/** A test may change these while the child runs. */
export interface Behaviour {
  /** For each item in `committed` or `produce`. Infinity is a hang. */
  itemMs: number;
  /** For each such message with items. */
  fixedMs?: number;
  /** In addition, for a message that has the item with the key `slow`. */
  slowMs?: number;
  /** A busy sequencer reads the replies only at multiples of this time. */
  readEveryMs?: number;
  /** Each lane has its own thread. */
  isParallel?: boolean;
  /** As a producer, it takes at most this many items. */
  maxTaken?: number;
  /** Its reply to `produce` while the signer is down. */
  outage?: 'failed' | 'unavailable' | undefined;
  /** It fails at a `produce` with an item whose key starts with this. */
  poison?: string | undefined;
}

export class TimedChild {
  starts = 0;
  private events: ChildEvents | undefined;

  constructor(
    private readonly clock: Clock,
    readonly behaviour: Behaviour,
  ) {}

  say(message: object): void {
    if (this.events) runToCompletion(this.events.line(JSON.stringify(message)));
  }

  readonly spawn: SpawnChild = (_, events) => {
    const { clock, behaviour } = this;
    const freeAt = new Map<string, number>();
    const reply = (lane: string, ms: number, message: object): void => {
      const thread = behaviour.isParallel ? lane : '';
      const at = Math.max(freeAt.get(thread) ?? 0, clock.now()) + ms + 0.01;
      freeAt.set(thread, at);
      const { readEveryMs } = behaviour;
      const readAt = readEveryMs ? Math.ceil(at / readEveryMs) * readEveryMs : at;
      if (at < Infinity)
        clock.after(readAt - clock.now(), () => this.events === events && this.say({ lane, ...message }));
    };
    const send = (line: string): boolean => {
      const { type, lane, height, items = [] } = JSON.parse(line);
      const { itemMs, fixedMs = 0, maxTaken = Infinity, outage, poison } = behaviour;
      const taken = Math.min(items.length, maxTaken);
      const slowMs = items.some(({ key }: { key: string }) => key === 'slow') ? (behaviour.slowMs ?? 0) : 0;
      const ms = taken === 0 ? 0 : fixedMs + taken * itemMs + slowMs;
      if (type === 'open') reply(lane, 0, { type: 'opened', height: 0 });
      if (type === 'committed') reply(lane, ms, { type: 'ack' });
      if (type !== 'produce') return true;
      const isPoisoned = poison !== undefined && items.some(({ key }: { key: string }) => key.startsWith(poison));
      if (outage || isPoisoned) reply(lane, 1, { type: outage ?? 'failed', height, reason: 'no signature' });
      else reply(lane, ms, { type: 'block', height, data: '', taken });
      return true;
    };
    const end = async (): Promise<void> => {
      if (this.events !== events) return;
      this.events = undefined;
      clock.after(1, () => events.ended('ended by SIGTERM'));
    };
    this.starts++;
    this.events = events;
    reply('', 50, { type: 'hello', protocol: 2 });
    return { send, end, stderrTail: undefined, allowMore() {}, onDrain() {} };
  };
}
