import { expect, test } from 'vitest';
import { recentItemAgesMs } from '../../../../src/adapters/http-server/callers/earlier-receipts.js';
import { encodeItems } from '../../../../src/core/format/chain/items.js';
import type { SequencerApi } from '../../../../src/core/ports/ports.js';
import { RefusedTraffic } from '../../../../src/adapters/http-server/callers/refused-traffic.js';

/** For so many seconds, each of the responses is given at the interval in seconds. `ok` is a receipt. */
type Phase = [seconds: number, intervals: Record<string, number>];

const STEADY: Phase = [20, { ok: 1 }];
const REFUSED: Phase = [20, { TOKEN_NEEDED: 1 }];

test.each<[string, Phase[], string?]>([
  ['a wrong rotation', [STEADY, REFUSED], 'TOKEN_NEEDED'],
  ['invalid requests', [STEADY, [20, { MALFORMED: 1 }]], 'MALFORMED'],
  ['it goes on for hours', [STEADY, [9000, { TOKEN_NEEDED: 1 }]], 'TOKEN_NEEDED'],
  [
    'one request a minute',
    [
      [600, { ok: 60 }],
      [180, { TOKEN_NEEDED: 60 }],
    ],
    'TOKEN_NEEDED',
  ],
  ['the callers restart and come back', [STEADY, REFUSED, [120, {}], REFUSED], 'TOKEN_NEEDED'],
  ['the same mistake twice', [STEADY, [100, { TOKEN_NEEDED: 1 }], STEADY, REFUSED], 'TOKEN_NEEDED'],
  [
    'a rotation amid strays',
    [
      [60, { ok: 1, MALFORMED: 5 }],
      [20, { MALFORMED: 5, TOKEN_NEEDED: 1 }],
    ],
    'TOKEN_NEEDED',
  ],
  ['a rotation during a freeze', [STEADY, [900, { LANE_FROZEN: 1 }], REFUSED], 'TOKEN_NEEDED'],
  ['a freeze', [STEADY, [60, { LANE_FROZEN: 1 }]]],
  ['a short interruption', [STEADY, [10, { NO_LEADER: 1 }]]],
  ['the receipts are back', [STEADY, REFUSED, [1, { ok: 1 }]]],
  ['the refusals have ended', [STEADY, REFUSED, [20, {}]]],
  ['strays on an idle lane', [REFUSED, REFUSED]],
  ['strays after a single item', [[1, { ok: 1 }], REFUSED]],
  ['strays some time after the traffic', [STEADY, [30, {}], REFUSED, REFUSED]],
  ['strays amid the traffic', [[60, { ok: 2, TOKEN_NEEDED: 1 }]]],
  ['strays that outlast the traffic', [[60, { ok: 1, TOKEN_NEEDED: 1 }], REFUSED]],
])('%s', (_, phases, code) => {
  const traffic = new RefusedTraffic();
  let now = 0;
  let reported;
  for (const [seconds, intervals] of phases)
    for (let second = 0; second < seconds; second++, now += 1000) {
      for (const [response, interval] of Object.entries(intervals)) {
        if (second % interval !== 0) continue;
        if (response === 'ok') traffic.recordReceipt('orders', now);
        else traffic.recordRefusal('orders', response, now);
      }
      reported = traffic.endPeriod(now);
    }
  expect(reported).toEqual(code && [{ lane: 'orders', code, forMs: expect.any(Number) }]);
});

test.each([
  ['one block a second', 1000, 1, 20_000, true],
  ['many blocks a second', 5, 1, 20_000, true],
  ['empty blocks', 1000, 0, 20_000, false],
  ['traffic that ended long ago', 1000, 1, 300_000, false],
])('refusals after a restart, and %s before it', (_, blockEveryMs, items, downMs, isReported) => {
  const head = 50_000;
  const data = encodeItems(Array.from({ length: items }, () => ({ data: Buffer.from('x') })));
  const api = {
    status: () => ({ height: head }),
    block: (height: number) => ({ timestamp: height * blockEveryMs, data }),
  } as SequencerApi;
  const traffic = new RefusedTraffic();
  const committedAt = recentItemAgesMs(api, head * blockEveryMs + downMs).map((ageMs) => -ageMs);
  traffic.recordHistory('', committedAt, 0);
  for (let now = 0; now <= 20_000; now += 1000) traffic.recordRefusal('', 'TOKEN_NEEDED', now);
  expect(traffic.endPeriod(20_000) !== undefined).toBe(isReported);
});
