// Checks that this sequencer's producer is the one that its lane has agreed on (docs/PROTOCOL.md section 10). A lane
// agrees on one producer and its format. If it has not yet, because its configuration names none, its
// existing blocks decide. The first leader then records the producer on the nodes, like any other change of the agreed
// settings.
import type { ChainStore } from '../../ports/ports.js';
import { decodeBlockData } from '../../format/chain/items.js';
import type { Configuration } from '../../protocol/configuration.js';
import { AGREED_PRODUCERS, producerText } from '../../protocol/producers.js';
import type { Height } from '../../protocol/types.js';

/** The number of blocks that are searched for a non-empty one. */
const SEARCHED = 10_000;

export interface LaneProducerOptions {
  /** Its own producer, as lanes agree on it. */
  own: string;
  /** An operator says that this one becomes the producer of the lane. It is done once. */
  adopts: boolean;
  store: Pick<ChainStore, 'head' | 'header' | 'get'>;
  configuration(): Configuration | null;
}

export class LaneProducer {
  private adopts: boolean;
  /** What the blocks say, up to this height. */
  private said = { height: 0, producer: '' };

  constructor(private readonly options: LaneProducerOptions) {
    this.adopts = options.adopts;
  }

  /** Why this sequencer must make no blocks here; '' when it may. `atHead`: its store has what was committed. */
  conflict(atHead: boolean): string {
    const { own, configuration } = this.options;
    const known = configuration();
    if (this.adopts || known === null || known.settings.producer === own) return '';
    const { producer } = known.settings;
    if (producer !== '')
      return (
        `the block producer of this lane is ${producerText(producer)}, but this sequencer runs ` +
        `${producerText(own)}`
      );
    const made = atHead ? this.madeBy() : '';
    if (made === '' || made === own) return '';
    return `the blocks of this lane were made by ${producerText(made)}, but this sequencer runs ${producerText(own)}`;
  }

  /** The producer that a leader records on the nodes. Undefined when there is nothing to record. */
  toNote({ settings }: Configuration): string | undefined {
    const { own } = this.options;
    if (settings.producer === own) this.adopts = false;
    return settings.producer !== own && (settings.producer === '' || this.adopts) ? own : undefined;
  }

  /** The producer of the newest block that is not empty. '' when there is none among the newest ones. */
  private madeBy(): string {
    const { store } = this.options;
    const { height } = store.head();
    if (this.said.height !== height) this.said = { height, producer: this.search(height) || this.said.producer };
    return this.said.producer;
  }

  private search(from: Height): string {
    const { store } = this.options;
    for (let at = from; at > this.said.height && at > from - SEARCHED; at--) {
      if ((store.header(at)?.size ?? 0) === 0) continue;
      const block = store.get(at);
      if (block !== undefined) return producerOf(block.data);
    }
    return '';
  }
}

/** Which producer has made this data. '': the block is empty or its data is malformed. */
function producerOf(data: Uint8Array): string {
  const { format } = decodeBlockData(data);
  return format === 'malformed' ? '' : AGREED_PRODUCERS[format === 'items' ? 'batch' : 'exec'];
}
