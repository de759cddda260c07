// The summary of `seq submit`: how many items, where the first and the last are, how fast. Items that were sequenced
// before are never counted as sent anew.
import { advice, type NextStep } from '../../core/errors/steps.js';
import type { SubmitSummary } from '../../core/submit/submit.js';
import { allKeys } from './all-keys.js';
import type { ResultOf } from './result.js';

/** `read`: the command that shows what was sequenced between two heights. */
export function submitResult(
  summary: SubmitSummary,
  keyPrefix: string,
  warnings: string[],
  read: (from: number, to: number) => NextStep,
): ResultOf<'submit'> {
  const { items, resumed, duplicates, resent, refused, bytes, first, last, retries, elapsedMs } = summary;
  const fresh = sequencedNow(summary);
  const perSecond = Math.round((items - resumed) / Math.max(0.001, elapsedMs / 1000));
  const at = (receipt: typeof first) =>
    receipt ? `(${receipt.height}, ${receipt.index}) in epoch ${receipt.epoch}` : null;
  const before = resumed + duplicates;
  const reason =
    items === 0
      ? 'the input is empty, so nothing was submitted'
      : refused > 0
        ? `${items - refused} of ${items} items are sequenced; the application refused the others`
        : before === items
          ? items === 1
            ? 'the item was already sequenced, so it was not added again'
            : `all ${items} items were already sequenced, so none was added again`
          : `${items} ${items === 1 ? 'item is' : 'items are'} ` +
            `sequenced${before > 0 ? `, ${before} of them before this run` : ''}`;
  return {
    data: {
      items,
      sequenced: fresh,
      resumed,
      duplicates,
      resent,
      refused,
      bytes,
      first: allKeys(first),
      last: allKeys(last),
      retries,
      elapsedMs: Math.round(elapsedMs),
      itemsPerSecond: perSecond,
      keyPrefix,
      results: undefined,
    },
    verdict:
      refused > 0
        ? { verdict: 'WARN', reason, reasonCode: 'ITEM_REFUSED' }
        : { verdict: 'OK', reason, reasonCode: items === 0 ? 'EMPTY' : fresh === 0 ? 'KNOWN' : 'SEQUENCED' },
    facts: [
      ['items', items],
      ['sequenced now', fresh],
      ['there before', before],
      ['first', at(first)],
      ['last', at(last)],
      ['rate', `${perSecond} items/s`],
      ['retries', retries],
      ...(resent > 0 ? [['resent and recognised', resent] as [string, number]] : []),
      ['keys', `${keyPrefix}:1 … ${keyPrefix}:${items}`],
    ],
    next:
      duplicates === items && items > 0
        ? [advice('to sequence the same content again on purpose: seq submit --key-prefix NAME FILE')]
        : first
          ? [read(first.height, (last ?? first).height)]
          : [],
    warnings,
  };
}

/** The items that this run has put into the chain. */
export function sequencedNow({ items, resumed, duplicates, refused }: SubmitSummary): number {
  return items - resumed - duplicates - refused;
}
