// A connection that many lanes share. RESP matches answers to calls by their order alone, and one flipped bit in a
// count shifts it: a lane would take the answer of another for its own. So `PING tag` follows whatever is sent at once,
// and the answers before it are passed on only when that tag has come back.
import type { Redis } from 'ioredis';
import { isErrorReply, type Part, type Wire } from './wire.js';

export class TaggedWire implements Wire {
  readonly redis: Redis;
  onMessage = null;
  private tags = 0;
  /** While commands are sent together: the check of the tag that will follow them. */
  private check?: Promise<void>;

  constructor(private readonly wire: Wire) {
    this.redis = wire.redis;
  }

  send(name: string, args: readonly Part[]): Promise<unknown> {
    const { check } = this;
    if (check === undefined) return this.together(() => this.send(name, args));
    const answer = this.wire.send(name, args);
    answer.catch(() => {}); // it is passed on after the check
    return check.then(() => answer);
  }

  together<T>(work: () => T): T {
    if (this.check !== undefined) return work();
    let decide!: (checked: Promise<void>) => void;
    this.check = new Promise((resolve) => (decide = resolve));
    this.check.catch(() => {}); // `work` may send nothing
    return this.wire.together(() => {
      try {
        return work();
      } finally {
        this.check = undefined;
        decide(this.sendTag());
      }
    });
  }

  private sendTag(): Promise<void> {
    const tag = `tag ${(this.tags += 1)}`;
    return this.wire.send('ping', [tag]).then(
      (echo) => {
        // This error ends the connection, and with it the shift.
        if (!Buffer.isBuffer(echo) || echo.toString() !== tag) throw new Error('the reply belongs to another request');
      },
      (error: unknown) => {
        // A server that loads, is busy or cannot save refuses PING. What it says to the commands must still be heard.
        if (!isErrorReply(error)) throw error;
      },
    );
  }
}
