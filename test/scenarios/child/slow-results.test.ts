// How long a submitter waits for the results of a slow child, and when the leader steps down meanwhile. Virtual time.
import { expect, test } from 'vitest';
import { makeBlock } from '../../../src/core/format/chain/block.js';
import { encodeItems } from '../../../src/core/format/chain/items.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { SimClock } from '../../sim/sim-clock.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { TimedChild } from '../../support/children/timed-child.js';

// TimedChild acknowledges without results, so RESULT_NOT_GIVEN means that the wait has lasted until its reply.
test.each<[number, number, boolean, string | undefined, number | undefined, number | undefined]>([
  // items, ms for each, results are awaited → code, its second, the second of the step-down
  [1500, 10, true, 'RESULT_NOT_GIVEN', 15, undefined],
  [2300, 10, true, 'RESULT_NOT_GIVEN', 23, undefined],
  [4000, 10, true, 'RESULT_PENDING', 24, 24],
  [500, Infinity, true, 'RESULT_PENDING', 15, 15],
  [1, Infinity, true, 'RESULT_PENDING', 10, 10],
  [1500, 10, false, undefined, undefined, 10],
])(
  '%i items of %d ms, awaited: %s → %s after %s s, step-down after %s s',
  async (count, itemMs, isAwaited, ...right) => {
    const clock = new SimClock();
    const shared = { clock, maxBlockBytes: 2 ** 20 };
    const host = new ChildHost({
      ...shared,
      spawn: new TimedChild(clock, { itemMs }).spawn,
      id: 'a',
      manyLanes: false,
    });
    const chain = new MemoryStore({ cluster: 'c1', lane: '', clock });
    const lane = applyProducer({ ...shared, host, chain, identity: { cluster: 'c1.1', lane: '' } });
    const data = encodeItems(Array.from({ length: count }, (_, at) => ({ key: `k${at}`, data: Buffer.from('x') })));
    const block = { ...makeBlock({ height: 1, parent: chain.head().hash, timestamp: 1000, data }), epoch: 1 };
    await clock.runUntil(500);
    void chain.append(block);
    await clock.runUntil(1000);
    const second = (): number => Math.floor(clock.now() / 1000) - 1;
    const stepDowns: number[] = [];
    lane.onFailure(() => stepDowns.push(second()));
    let answer: unknown[] = [undefined, undefined];
    void lane.committed(block);
    if (isAwaited)
      void lane.machine
        .results([{ height: 1, index: 0 }], 10_000, 24_000)
        .then(([result]) => (answer = ['code' in result! && result.code, second()]));
    await clock.runUntil(60_000);
    expect([...answer, stepDowns[0]]).toEqual(right);
  },
);
