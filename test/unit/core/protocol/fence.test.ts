// The base of the fence: what a recovery makes of it, and that a configuration keeps it.
import { expect, test } from 'vitest';
import {
  configurationText,
  parseConfiguration,
  withIncarnation,
  withChange,
} from '../../../../src/core/protocol/configuration.js';
import { fenceOf, MAX_FENCE, MAX_FENCE_BASE, nextBase } from '../../../../src/core/protocol/fence.js';

const configOf = (fence: string): string =>
  `7.0 dedup-ms=1 dedup-items=1 max-block=1024 ${fence}| r1=a@redis://a r2=b@redis://b`;

test.each<[string, (string | undefined)[], number[], bigint, string]>([
  ['no base is known', [], [5, 5, 5], 0n, '5000@5000'],
  ['one clock is far ahead', [undefined], [5, 6, 900], 0n, '6000@6000'],
  ['one of two clocks is far ahead', [undefined], [900, 5], 0n, '5000@5000'],
  ['time has passed', ['5000@5000'], [8], 0n, '8000@8000'],
  ['the clocks were set back', ['5000@5000'], [2], 0n, '5000@2000'],
  ['a base was ahead of its clock', ['90000@5000'], [8], 0n, '93000@8000'],
  ['an old store beside a new one', [undefined, '90000@5000', '4000@4000'], [8], 0n, '93000@8000'],
  ['the operator names a higher fence', ['5000@5000'], [8], 70_000n, '70000@8000'],
  ['the operator names a lower fence', ['5000@5000'], [8], 1n, '8000@8000'],
])('fence: a recovery, %s', (_, known, timesMs, above, expected) => {
  expect(nextBase(known, timesMs, above)).toBe(expected);
});

test.each([undefined, '5000@5000', `${MAX_FENCE_BASE}@5000`])(
  'fence: a backup with the base %s is restored twice, a second apart → 999,999 terms repeat nothing',
  (backup) => {
    const [first, second] = [10_000, 11_000].map((timeMs) => ({ settings: { fence: nextBase([backup], [timeMs]) } }));
    const last = BigInt(fenceOf({ epoch: 8 + 999_999, configuration: first! }));
    const next = BigInt(fenceOf({ epoch: 8, configuration: second! }));
    expect([next > last, next <= MAX_FENCE]).toEqual([true, true]);
  },
);

test('fence: without a base it is the epoch, and with one it is exact above 2^53', () => {
  expect(fenceOf({ epoch: 7, configuration: parseConfiguration(configOf('')) })).toBe('7');
  const configuration = parseConfiguration(configOf('fence=9000000000000000000@1 '));
  expect(fenceOf({ epoch: 7, configuration })).toBe('9000000000000000007');
});

test('fence: a re-admission, a removal and a change of settings keep the base', () => {
  const first = parseConfiguration(configOf('fence=5000@4000 '))!;
  const by = { epoch: 8, turn: 0 };
  const changed = [
    withIncarnation(first, 'r1', 'c', by),
    withChange(first, { kind: 'remove', id: 'r2', margin: 0 }, '', by),
    withChange(first, { kind: 'set', settings: { dedupMs: 2 } }, '', by),
  ];
  for (const one of changed) expect(configurationText(one)).toContain(' fence=5000@4000 ');
});

test.each(['x', '5', '-1@0', '05@0', `${MAX_FENCE}@0`])(
  'fence: the base %s → the configuration is unreadable',
  (base) => {
    expect(parseConfiguration(configOf(`fence=${base} `))).toBeNull();
  },
);
