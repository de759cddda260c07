// Tracks the servers that hang, so that a reader of a thousand lanes does not wait for a timeout in each lane. After
// two timeouts in a row, a server is not waited for until it answers again.
import type { Clock, NodePort } from '../../ports/ports.js';
import type { NodeCall, NodeReply, Unknown } from '../../protocol/types.js';
import { isLate, lateAgain } from '../../protocol/no-answer.js';

interface Silence {
  /** It is late `twice`, so that the reader of a lane does not make a second try of its own. */
  reply: NodeReply<never>;
  twice: boolean;
  /** A call is finding out whether it is back. */
  asking: boolean;
}

export class HangingServers {
  private readonly silences = new Map<string, Silence>();

  constructor(private readonly clock: Clock) {}

  /** The caller has waited for this server in vain already. */
  assume(url: string, reply: Unknown): void {
    this.silences.set(url, { reply: lateAgain(reply), twice: true, asking: false });
  }

  hangs(url: string): boolean {
    return this.silences.has(url);
  }

  /** Changes the port: while its server hangs, `call` repeats the last outcome at once. For calls that only read. */
  readonly guard = (port: NodePort): NodePort => {
    const plain = port.call.bind(port);
    const call = async (what: NodeCall, limitMs: number): Promise<NodeReply<unknown>> => {
      const known = this.silences.get(port.url);
      if (known?.twice === true && known.asking) return known.reply;
      const asked = this.note(port.url, plain(what, limitMs), limitMs);
      return known?.twice === true ? known.reply : asked;
    };
    return Object.assign(port, { call });
  };

  private async note(url: string, asked: Promise<NodeReply<unknown>>, limitMs: number): Promise<NodeReply<unknown>> {
    const before = this.silences.get(url);
    const startedAt = this.clock.now();
    if (before !== undefined) before.asking = true;
    const reply = await asked;
    if (before !== undefined) before.asking = false;
    // A server that refuses the connection costs no time, so it is asked every time. A late reply that the
    // connection repeats at once does cost time: the reader pauses before its second try.
    const waited = isLate(reply) || this.clock.now() - startedAt >= limitMs / 2;
    // A server that hung and was then killed must not be reported as hanging any longer.
    if (reply.outcome !== 'unknown' || (!waited && reply.late === undefined)) this.silences.delete(url);
    else if (waited && before !== undefined) before.twice = true;
    else if (waited && !this.silences.has(url))
      this.silences.set(url, { reply: lateAgain(reply), twice: false, asking: false });
    return reply;
  }
}
