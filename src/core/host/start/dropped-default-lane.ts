// Refuses a start that would stop serving a default lane with items. Its callers would all fail, while the lanes of the
// new start look healthy.
import { SeqError, EXIT } from '../../errors/errors.js';
import { shellWord } from '../../errors/step-lines.js';
import { advice, seq, type NextStep, type StepFlags } from '../../errors/steps.js';
import { namesDefaultLane, withDefaultLane } from '../../fleet/run-pattern.js';
import { decodeBlockData } from '../../format/chain/items.js';
import type { StoreFolder } from '../../ports/store-folder.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';

/** The `--lane` and `--lanes` of a start. Each is '' if it was not given. */
export interface LaneChoice {
  lane: string;
  lanes: string;
}

/** An idle lane has a block for every second, and the start must not wait for all of them to be read. */
const MAX_BLOCKS_READ = 100_000;

export function servesDefaultLane({ lane, lanes }: LaneChoice): boolean {
  return lanes === '' ? lane === DEFAULT_LANE : namesDefaultLane(lanes);
}

/** False only if the store has every block of its default lane, and none has an item. */
export function mayHaveDefaultItems(folder: StoreFolder): boolean {
  const chain = folder.chainOf(DEFAULT_LANE);
  if (chain === undefined || chain.head().height === 0) return false;
  if (chain.first() > 1) return true;
  for (const { height, data } of chain.range(1)) if (height > MAX_BLOCKS_READ || hasItems(data)) return true;
  return false;
}

function hasItems(data: Uint8Array): boolean {
  const content = decodeBlockData(data);
  return content.format === 'malformed' || (content.format === 'items' ? content.items : content.taken).length > 0;
}

/** `canRepeat`: the last start was a plain command, which `--again` may repeat. */
export function defaultLaneDropped(store: string, { lane, lanes }: LaneChoice, canRepeat: boolean): SeqError {
  const start = (text: string, flags: StepFlags): NextStep =>
    canRepeat ? advice(text, seq('run', { again: true, store, ...flags })) : advice(text);
  const both = withDefaultLane(lanes || lane);
  const intended = lanes === '' ? 'lane' : 'lanes';
  return new SeqError({
    code: 'LANE_NOT_SERVED',
    exit: EXIT.config,
    message: `this start would stop serving the default lane, which the last start of ${store} served`,
    why: `the callers of that lane would fail, because ${
      lanes === '' ? '--lane selects another lane' : '--lanes does not name _default'
    }`,
    changed: 'nothing',
    next: [
      start(`to keep serving it, start with --lanes ${shellWord(both)}`, { lanes: both }),
      advice(`if its callers are gone or use other hosts, add --intended ${intended} to this start`),
    ],
  });
}
