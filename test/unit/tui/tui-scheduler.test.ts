// When `seq watch` reads, draws and rings, in virtual time.
import { expect, test } from 'vitest';
import type { Verdict } from '../../../src/core/errors/verdicts.js';
import { watchLines } from '../../../src/tui/lines.js';
import { nextLaneReading } from '../../../src/tui/model/reading.js';
import type { Scope } from '../../../src/tui/model/state.js';
import { Scheduler } from '../../../src/tui/scheduler.js';
import type { Source } from '../../../src/tui/sources/source.js';
import { Store } from '../../../src/tui/store.js';
import { ManualClock } from '../../support/memory/manual-clock.js';
import { probe, start } from '../../support/terminal/watch-states.js';

const READING = nextLaneReading(undefined, probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3'), 1000)!;

function watch(...roots: Scope[]) {
  const clock = new ManualClock();
  const seen = { frames: 0, closed: [] as Scope[], verdict: 'OK' as Verdict, hangs: false };
  const sourceOf = (scope: Scope): Source => ({
    scope,
    close: async () => void seen.closed.push(scope),
    read: async ({ intervalMs = 1000 }) =>
      seen.hangs
        ? new Promise(() => {})
        : { ...READING, lane: undefined, at: clock.now(), intervalMs, verdict: seen.verdict },
  });
  const size = { columns: 80, rows: 24 };
  const store = new Store({ title: '', roots, size, isBundle: false, allowsActions: false, intervalMs: 10_000 }, clock);
  store.subscribe(() => (seen.frames += 1));
  const openSource = async (lane: Scope) => (lane === 'bad' ? Promise.reject(new Error('no')) : sourceOf(lane));
  const onError = (error: unknown) => expect.unreachable(String(error));
  new Scheduler(store, { clock, sources: roots.map(sourceOf), openSource, onError, onReading: () => {} }).start();
  const framesIn = async (ms: number): Promise<number> => {
    seen.frames = 0;
    await clock.advance(ms);
    return seen.frames;
  };
  return { store, seen, framesIn };
}

test('a frame follows a reading of the shown lane, a new verdict of another tab, or overdue data', async () => {
  const { seen, framesIn } = watch('', 'orders');
  await framesIn(5000);
  expect(await framesIn(30_000)).toBe(3);
  seen.verdict = 'CRIT';
  expect(await framesIn(10_000)).toBe(2);
  seen.hangs = true;
  await framesIn(30_000);
  expect(await framesIn(5000)).toBe(5);
});

test('a lane of a fleet is read while it is open, and one that cannot be opened leads back', async () => {
  const { store, seen, framesIn } = watch(null);
  store.dispatch({ type: 'open', route: { view: 'overview', scope: 't1' } });
  await framesIn(1);
  expect([...store.state.readings.keys()]).toEqual([null, 't1']);
  store.dispatch({ type: 'back' });
  store.dispatch({ type: 'open', route: { view: 'overview', scope: 'bad' } });
  await framesIn(1);
  expect([seen.closed, [...store.state.readings.keys()]]).toEqual([['t1'], [null]]);
  expect(store.state).toMatchObject({ stack: [{ scope: null }], message: { text: 'bad cannot be opened: no' } });
});

test('lines: one for each change, and the bell only when the verdict gets worse', async () => {
  const clock = new ManualClock();
  const verdicts: Verdict[] = ['CRIT', 'OK', 'OK', 'WARN', 'UNKNOWN', 'CRIT', 'UNKNOWN', 'WARN'];
  const rings: boolean[] = [];
  const write = async (text: string) => void rings.push(text.includes('\u0007'));
  const pace = { clock, signal: new AbortController().signal, intervalMs: 1000, count: verdicts.length };
  const source = { scope: '', read: async () => ({ ...READING, verdict: verdicts.shift()! }) };
  await Promise.all([watchLines([source], { ...pace, bell: true, write }), clock.advance(20_000)]);
  expect(rings).toEqual([false, false, true, true, true, false, false]);
});
