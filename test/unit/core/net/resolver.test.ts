// Slow or failing DNS: the last known address is used, each name has one lookup at a time, and the cause is named.
import type { LookupAddress } from 'node:dns';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Resolver } from '../../../../src/core/net/resolver.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Each lookup takes the next answer: an address or an error code, after this many ms. */
function resolverOf(...answers: [string, number][]) {
  const lookUp = vi.fn(async (): Promise<LookupAddress[]> => {
    const [answer, ms] = answers.shift()!;
    await new Promise((resolve) => setTimeout(resolve, ms));
    if (answer.startsWith('E')) throw Object.assign(new Error(answer), { code: answer });
    return [{ address: answer, family: 4 }];
  });
  return { resolver: new Resolver(lookUp), lookUp };
}

/** The outcome, and the virtual time that it took. Afterwards every lookup has ended. */
async function timed(work: Promise<LookupAddress[] | void>): Promise<[string | undefined, number]> {
  const startedAt = Date.now();
  const outcome = work.then(
    (found) => found?.[0]!.address,
    ({ code }) => code as string,
  );
  const result = outcome.then((what): [string | undefined, number] => [what, Date.now() - startedAt]);
  await vi.runAllTimersAsync();
  return result;
}

test.each<[string, [string, number], [string, number], [string, number]]>([
  ['has moved', ['10.0.0.2', 20], ['10.0.0.2', 20], ['10.0.0.3', 20]],
  ['has moved, and DNS is slow', ['10.0.0.2', 5000], ['10.0.0.1', 100], ['10.0.0.2', 0]],
  ['takes 200 ms', ['10.0.0.2', 200], ['10.0.0.1', 100], ['10.0.0.2', 0]],
  ['gets no answer', ['EAI_AGAIN', 10_000], ['10.0.0.1', 100], ['10.0.0.1', 0]],
  ['has vanished', ['ENOTFOUND', 20], ['10.0.0.1', 20], ['10.0.0.1', 0]],
])('resolver: a known name %s', async (_, answer, second, third) => {
  const { resolver } = resolverOf(['10.0.0.1', 20], answer, ['10.0.0.3', 20]);
  for (const expected of [['10.0.0.1', 20], second, third])
    expect(await timed(resolver.resolve('r1'))).toEqual(expected);
  expect(resolver.problem('r1')).toBeUndefined();
});

test.each<[string, [string, number], idleMs: number, boolean]>([
  ['has just named it', ['10.0.0.1', 20], 500, true],
  ['named it a while ago', ['10.0.0.1', 20], 2000, false],
  ['is slow, and named it one lookup ago', ['10.0.0.1', 5000], 5000, true],
  ['names another', ['10.0.0.2', 20], 0, false],
  ['has failed since', ['ENOTFOUND', 20], 0, false],
])('resolver: is an address confirmed if DNS %s?', async (_, answer, idleMs, expected) => {
  const { resolver } = resolverOf(['10.0.0.1', 20], answer);
  await timed(resolver.refresh('r1'));
  await timed(resolver.refresh('r1'));
  vi.advanceTimersByTime(idleMs);
  expect(resolver.isConfirmed('r1', '10.0.0.1', performance.now())).toBe(expected);
});

test('resolver: many connections wait for a name that never resolved → one lookup, and its error', async () => {
  const { resolver, lookUp } = resolverOf(['EAI_AGAIN', 10_000]);
  const all = Promise.all(Array.from({ length: 50 }, () => resolver.resolve('r1')));
  expect(resolver.problem('r1')).toBeDefined();
  expect(await timed(all.then(([first]) => first))).toEqual(['EAI_AGAIN', 10_000]);
  expect([lookUp.mock.calls.length, resolver.problemCount]).toEqual([1, 1]);
  expect(resolver.problem('r1')).toContain('EAI_AGAIN');
});

test.each([
  ['all are fast', [20, 20, 20], 20],
  ['one hangs', [20, 20, 30_000], 540],
  ['the first name server is silent', [2000, 2000, 4000], 4000],
  ['all hang', [30_000, 30_000, 30_000], 6000],
])('resolver: the first lookups of three nodes, %s', async (_, times, waitedMs) => {
  const { resolver } = resolverOf(...times.map((ms): [string, number] => ['10.0.0.1', ms]));
  expect(await timed(resolver.prepare(['r1', 'r2', 'r3', '10.0.0.4', '']))).toEqual([undefined, waitedMs]);
});
