// What `seq trace` shows: where the item is, and what happened to it, in the order of time.
import { advice, blank, seq, type NextStep } from '../../core/errors/steps.js';
import { duration } from '../../core/text/duration.js';
import { searchForKey } from '../../core/errors/remedies.js';
import { EXIT } from '../../core/errors/errors.js';
import type { ItemTrace, TraceStep, TraceSource } from '../../core/inspect/trace/trace.js';
import type { Display, ResultOf } from './result.js';
import { isoTime } from './text.js';
import type { WantedItem } from '../../core/format/http/trace.js';
import { formatCount } from '../../core/inspect/view/text/words.js';

/** A difference of clocks that is worth a warning: the order of the steps may be wrong by that much. */
const CLOCK_WARNING_MS = 50;

export function traceResult(trace: ItemTrace, wanted: WantedItem): ResultOf<'trace'> {
  const { item, key, steps, sources, silent } = trace;
  const { exit, ...verdict } = judge(trace, wanted);
  const first = steps[0]?.atMs;
  return {
    data: {
      key,
      item,
      state: STATES[verdict.reasonCode],
      mayBeForgotten: mayBeForgotten(trace, wanted),
      dedupWindowMs: trace.dedupWindow?.lengthMs,
      steps: steps.map((step) => ({ ...step, at: isoTime(step.atMs) })),
      sequencers: sources,
      silent,
    },
    verdict,
    facts: item
      ? [
          ['block', item.height],
          ['item', `${item.index}${item.items === null ? '' : ` (the block has ${formatCount(item.items, 'item')})`}`],
          ['key', key ?? 'none'],
          ['hash', item.hash],
          ['block time', isoTime(item.timestamp)],
        ]
      : [],
    tables:
      first === undefined
        ? []
        : [
            {
              columns: [
                { key: 'at' },
                { key: 'after', align: 'right' },
                { key: 'sequencer' },
                { key: 'what' },
                { key: 'detail', prose: true },
              ],
              rows: steps.map((step) => rowOf(step, first)),
            },
          ],
    warnings: [...silent.map(({ url, why }) => `could not query ${url}: ${why}`), ...sources.flatMap(clockWarning)],
    next: nextOf(trace, verdict.reasonCode, wanted),
    exit,
  };
}

const STATES = {
  ITEM_FOUND: 'committed',
  ITEM_WAITS: 'queued',
  ITEM_NOT_SEEN: 'absent',
  ITEM_UNKNOWN: 'unknown',
} as const;

type Judged = NonNullable<Display['verdict']> & { reasonCode: keyof typeof STATES; exit: NonNullable<Display['exit']> };

function judge(trace: ItemTrace, wanted: WantedItem): Judged {
  const { item, waits, leads, damaged, steps, sources, silent } = trace;
  const name = 'key' in wanted ? wanted.key : `item ${wanted.index} of block ${wanted.height}`;
  if (item !== null)
    return {
      verdict: 'OK',
      reasonCode: 'ITEM_FOUND',
      reason: 'key' in wanted ? `${name} is item ${item.index} of block ${item.height}` : `${name} is in the chain`,
      exit: EXIT.ok,
    };
  if (damaged.length > 0 || silent.length > 0 || !leads) {
    const why =
      damaged.length > 0
        ? `the store of ${damaged.join(', ')} has damaged blocks and is being repaired`
        : sources.length === 0
          ? 'no sequencer responded'
          : silent.length > 0
            ? `${silent.length} of ${sources.length + silent.length} sequencers did not respond`
            : 'only followers responded, and they may be lagging';
    return {
      verdict: 'UNKNOWN',
      reasonCode: 'ITEM_UNKNOWN',
      reason: `${name} was not found, but ${why}`,
      exit: EXIT.unknown,
    };
  }
  if (waits)
    return {
      verdict: 'WARN',
      reasonCode: 'ITEM_WAITS',
      reason: `${name} was received, but is not in a block yet`,
      exit: EXIT.no,
    };
  // One that has ended announces nothing, so it is not asked. What it had received is not known.
  const asked = sources.map(({ id }) => id).join(', ');
  const came = steps.length > 0 ? '' : ', and none has a record of receiving it';
  return {
    verdict: 'WARN',
    reasonCode: 'ITEM_NOT_SEEN',
    reason: mayBeForgotten(trace, wanted)
      ? `${name} ${describeUnchecked(trace, wanted)}`
      : `${name} is not in the chain of any sequencer that was queried (${asked})${came}`,
    exit: EXIT.no,
  };
}

function mayBeForgotten({ item, uncheckedTo, firstHeight = 1 }: ItemTrace, wanted: WantedItem): boolean {
  return item === null && ('key' in wanted ? uncheckedTo !== 0 : wanted.height < firstHeight);
}

function describeUnchecked(
  { dedupWindow, uncheckedTo, wasSearched, firstHeight }: ItemTrace,
  wanted: WantedItem,
): string {
  if ('height' in wanted) return `may exist, but the stores of the running sequencers begin at block ${firstHeight}`;
  if (wasSearched)
    return `is in no block after ${uncheckedTo}, but may be in an older one, which no running sequencer supplied`;
  if (!dedupWindow) return 'is not in the de-duplication window, but may be in an older block';
  return (
    `is not in the de-duplication window (the last ${duration(dedupWindow.lengthMs)}), but may be in ` +
    `block ${uncheckedTo} or an older one`
  );
}

function resendSteps({ uncheckedTo, wasSearched, leads }: ItemTrace, key: string): NextStep[] {
  // A follower that has not caught up knows of no forgotten key.
  const limit = leads ? '' : ' within the de-duplication window';
  if (uncheckedTo === 0)
    return [advice(`submit the item again with the same key; the key prevents a duplicate${limit}`)];
  const readBackup = seq('stream tail', {
    items: true,
    backup: blank('TARGET'),
    from: 1,
    to: uncheckedTo,
    o: 'ndjson',
  });
  return [
    wasSearched ? advice('look for the key in a backup', readBackup) : searchForKey(key),
    advice('if the item is older than the de-duplication window, submitting it again adds it a second time'),
  ];
}

function nextOf(trace: ItemTrace, code: string, wanted: WantedItem): NextStep[] {
  const { item } = trace;
  const keyed = 'key' in wanted;
  if (item !== null) return [seq('stream inspect', { height: item.height, data: true })];
  if (!keyed && mayBeForgotten(trace, wanted))
    return [seq('stream tail', { items: true, from: wanted.height, to: wanted.height }), seq('status')];
  const again = keyed ? resendSteps(trace, wanted.key) : [];
  return code === 'ITEM_NOT_SEEN' && keyed ? again : [seq('status'), ...(code === 'ITEM_UNKNOWN' ? again : [])];
}

function rowOf({ atMs, sequencer, what, detail }: TraceStep, firstMs: number) {
  return { at: isoTime(atMs), after: `${atMs - firstMs} ms`, sequencer, what, detail };
}

function clockWarning({ id, clockAheadMs, clockErrorMs }: TraceSource): string[] {
  const off = Math.abs(clockAheadMs);
  if (off <= clockErrorMs + CLOCK_WARNING_MS) return [];
  return [
    `the clock of ${id} is ${off} ms ${clockAheadMs > 0 ? 'ahead of' : 'behind'} this machine's; its ` +
      `timestamps were adjusted (accurate to ${clockErrorMs} ms)`,
  ];
}
