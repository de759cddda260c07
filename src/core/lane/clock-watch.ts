// Watches for wrong clocks. Each is logged once, and again only after it has been right meanwhile. This sequencer's own
// offset also goes into its presence record, for `seq status` and `seq doctor`. Safety does not depend on clocks
// (docs/PROTOCOL.md section 6), but a node whose clock jumps frees its locks too early or too late.
import type { EmitEvent } from '../ports/events.js';
import type { SequencerFacts } from '../format/heartbeat/presence.js';
import { wrongClockText } from '../nodes/node-clocks.js';
import type { Clock } from '../ports/ports.js';
import type { ChainTime, HeardTime, WrongClock } from './lead/chain-time.js';

export class ClockWatch {
  private named = new Set<string>();
  private ownMs: number | null = null;

  constructor(
    private readonly options: { clock: Clock; emit: EmitEvent },
    private readonly chainTime: ChainTime,
  ) {}

  /** Takes in what the clocks of nodes showed. */
  hear(heard: readonly HeardTime[]): void {
    const { clock } = this.options;
    for (const one of heard) this.chainTime.hear(one);
    if (heard.length > 0) this.learn(this.chainTime.wrong(clock.wall(), clock.now()));
  }

  private learn(wrong: readonly WrongClock[]): void {
    for (const { node, aheadMs } of wrong) {
      if (this.named.has(node)) continue;
      const text = wrongClockText(node === '' ? "this sequencer's clock" : `the clock of ${node}`, aheadMs);
      this.options.emit({
        type: 'alarm',
        code: 'CLOCK_OFF',
        reason: `${text}; block timestamps use the median clock`,
        ...(node === '' ? {} : { node }),
      });
    }
    this.named = new Set(wrong.map(({ node }) => node));
    this.ownMs = wrong.find(({ node }) => node === '')?.aheadMs ?? null;
  }

  /** For the presence record: nothing while its own clock is right. */
  facts(): SequencerFacts {
    return this.ownMs === null ? {} : { clockOffMs: Math.round(this.ownMs) };
  }
}
