// The lines of `seq status -o wide` about callers and consumers. Pure.
import type { CallerSummary } from '../../../core/inspect/view/sequencers/callers.js';
import { latencyText, rateText } from '../../../core/inspect/view/sequencers/lane-load.js';
import { formatCount } from '../../../core/inspect/view/text/words.js';

export function callerFacts({ callers, consumers }: CallerSummary): [name: string, value: string][] {
  return [
    ...(callers ?? []).map((one): [string, string] => {
      const errors = one.errorCode && `, ${one.errorsPerSecond} errors/s (${one.errorCode})`;
      return [
        'caller',
        `${nameText(one)}: ${one.requestsPerSecond} requests/s, ${rateText(one.itemsPerSecond)}${errors}`,
      ];
    }),
    ...(consumers ?? []).map((one): [string, string] => {
      const feeds = `${formatCount(one.feeds, 'feed')}${one.lane && ` of ${one.lane}`} at ${one.sequencer}`;
      const lag =
        one.lagBlocks === 0 ? 'no lag' : `${formatCount(one.lagBlocks, 'block')} behind (${latencyText(one.lagMs)})`;
      return ['consumer', `${nameText(one)}: ${feeds}, ${one.blocksPerSecond} blocks/s, ${lag}`];
    }),
  ];
}

function nameText({ name, address }: { name: string; address: string }): string {
  return name === address ? name : `${name} (${address})`;
}
