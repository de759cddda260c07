// The watch as a pure function: probes in, readings out. One word per node and probe.
import { describe, expect, test } from 'vitest';
import type { Presence } from '../../../src/core/protocol/types.js';
import { addEntries, checked, NO_ENTRIES, wantedEntries } from '../../../src/tui/model/entries.js';
import type { NodePort } from '../../../src/core/ports/ports.js';
import { systemClock } from '../../../src/core/base/system-clock.js';
import { Poller, ProbeBudget } from '../../../src/tui/sources/poller.js';
import { reduce } from '../../../src/tui/model/lane.js';
import { age, clean, cut, widthOf, wrap } from '../../../src/tui/text.js';
import { themeOf } from '../../../src/tui/terminal/theme.js';
import { addSample, condense, type Sample } from '../../../src/tui/model/chart.js';
import { listEvents, withTimeline } from '../../../src/tui/model/event-log.js';
import { CHAIN_FIGURES, peakOf } from '../../../src/tui/model/figures.js';
import { loadSample } from '../../../src/tui/model/load.js';
import { nextLaneReading, type Reading } from '../../../src/tui/model/reading.js';
import { IDLE_LOAD } from '../../../src/core/ports/load.js';
import { block, entry, hash, observe, start, probe } from '../../support/terminal/watch-states.js';
import type { LaneState } from '../../../src/tui/model/lane-state.js';

describe('tui: text of an exact width', () => {
  test.each([
    ['abc', 5, 'abc'],
    ['abcdef', 4, 'abc…'],
    ['日本語', 6, '日本語'],
    ['日本語', 5, '日本…'],
    ['日本語', 4, '日…'],
    ['👩‍👩‍👧x', 3, '👩‍👩‍👧x'],
    ['é', 2, 'é'],
    ['', 2, ''],
    ['\u001b[31mred', 8, ' [31mred'],
    ['a\nb', 3, 'a b'],
  ])('text: %j in %d cells → %j', (text, width, expected) => {
    expect(cut(text, width)).toBe(expected);
    expect(widthOf(expected)).toBeLessThanOrEqual(width);
  });

  test('text: nothing that moves the cursor gets through', () => {
    expect(clean('a\u001b]0;x\u0007\u202eb\u009b2J')).not.toMatch(/[\u0000-\u001f\u0080-\u009f\u202e]/);
    expect(cut('x'.repeat(100), 0)).toBe('');
    expect(wrap('one two three', 7)).toEqual(['one two', 'three']);
  });

  test.each([
    [800, '0.8s'],
    [12_000, '12s'],
    [128_000, '2m08s'],
    [11_520_000, '3h12m'],
    [356_400_000, '4d03h'],
    [null, '?'],
  ])('age: %s ms → %s', (ms, expected) => {
    expect(age(ms)).toBe(expected);
  });

  test('theme: locale, TERM=linux and NO_COLOR decide on glyphs', () => {
    expect(themeOf({ LANG: 'en_US.UTF-8', TERM: 'xterm' }, true)).toEqual({ colour: true, unicode: true });
    expect(themeOf({ LANG: 'C', TERM: 'xterm' }, true).unicode).toBe(false);
    expect(themeOf({ LANG: 'C.UTF-8', TERM: 'linux' }, false)).toEqual({ colour: false, unicode: false });
  });
});

describe('tui: what the looks add up to', () => {
  test('watch: open across a recovery → follows the later generation of its cluster, and says so', async () => {
    let state = start(3);
    let generation = 1;
    // Nodes as one opens them for a generation: for any other one they are foreign.
    const opened = (expected: number) =>
      ['x9@3', 'x9@3', 'x9@3'].map((word, index): NodePort => {
        const call = async ({ script }: { script: string }) => {
          if (script !== 'inspect') return read();
          const { reply } = observe(word, index);
          if (reply.outcome !== 'accepted') throw new Error('it answers');
          const admission = generation === expected ? 'admitted' : 'foreign';
          return { ...reply, value: { ...reply.value, cluster: `c.${generation}`, admission } };
        };
        const read = async () => ({ outcome: 'unknown', step: 'call', cause: 'not asked', limitMs: 1 });
        return { id: `r${index + 1}`, url: `redis://127.0.0.1:${7000 + index}`, call, read } as unknown as NodePort;
      });
    const poller = new Poller({
      nodes: opened(1),
      rediscover: async () => opened(generation),
      identified: true,
      limitMs: 1000,
      clock: systemClock,
      state: () => state,
      dispatch: (input) => (state = reduce(state, input)),
      still: true,
    });
    await poller.poll();
    expect(state.data.view!.cluster).toBe('c.1');
    generation = 2;
    await poller.poll();
    const { view, events } = state.data;
    expect([view!.cluster, view!.nodes.map((row) => row.state)]).toEqual(['c.2', ['OK', 'OK', 'OK']]);
    expect(events.map((one) => one.text)).toContain('the cluster was recovered; now watching c.2');
    expect(events.filter(({ level, kind }) => level !== 'info' && kind !== 'membership')).toEqual([]);
  });

  test.each([
    [
      'a node goes and comes back',
      ['x9@3 x9@3 x9@3', 'x9@3 x9@3 ?', 'x9@3 x9@3 x9@3'],
      ['r3 is back after', 'r3 is unreachable (request failed'],
    ],
    [
      'the leader changes',
      ['x9@3 x9@3 x9@3', '-x9@3 -x9@3 -x9@3', 'b:x9@4 b:x9@4 b:x9@4'],
      ['seq-b leads in epoch 4', 'seq-a is no longer the leader (epoch 3); there is no leader'],
    ],
    [
      'a node falls behind and catches up',
      ['x9@3 x9@3 x9@3', 'x9@3 x9@3 x5@3', 'x9@3 x9@3 x9@3'],
      ['r3 has caught up', 'r3 is 4 blocks behind'],
    ],
    [
      'a node restarts and is admitted',
      ['x9@3 x9@3 x9@3', 'x9@3 x9@3 x9@3r', 'x9@3 x9@3 x9@3'],
      ['r3 is admitted', 'r3 is not admitted'],
    ],
    ['a node fences the leader', ['x9@3 x9@3 x9@3', 'x9@3 x9@3 -x9@3e7'], ['r3 fences seq-a (epoch 7 is above 3)']],
    ['two blocks under one epoch', ['x9@3 x9@3 x9@3', 'x10@3 y10@3 x9@3'], ['CONFLICT at height 10']],
    [
      'an orphan is repaired',
      ['x9@3 x9@3 x9@3', 'x9@3 x9@3 y9@2e3', 'x9@3 x9@3 x9@3'],
      ['r3 no longer diverges', 'r3 diverged at height 9'],
    ],
  ])('events: %s → %j', (_name, probes, expected) => {
    let state = probe(start(3), probes[0]!);
    for (const words of probes) state = probe(state, words);
    const texts = state.data.events.map((event) => event.text);
    for (const text of expected)
      expect(
        texts.some((one) => one.includes(text)),
        `${text} in ${texts.join(' | ')}`,
      ).toBe(true);
  });

  test('events: the same flapping → counted, not repeated; never more than 1000', () => {
    let state = probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3');
    for (let i = 0; i < 6; i++) state = probe(probe(state, 'x9@3 x9@3 x5@3'), 'x9@3 x9@3 x9@3');
    expect(state.data.events.filter((event) => event.text === 'r3 has caught up')).toMatchObject([{ count: 6 }]);
    expect(state.data.events.length).toBeLessThanOrEqual(1000);
  });

  test.each([
    ['a word from before only', { role: 'leader', seenAtMs: '900000' }, [1, 0, 0], /seq-b leads in epoch 4/],
    [
      'a follower now, same process',
      { role: 'follower', seenAtMs: '999900' },
      [1, 1, 0],
      /seq-a stepped down from epoch 3 and is now a follower/,
    ],
    ['no longer heard of', null, [1, 0, 1], /seq-a is gone \(no heartbeat\)/],
    ['started again', { role: 'follower', seenAtMs: '999900', pid: 77 }, [1, 0, 1], /seq-a has restarted \(pid 77\)/],
  ] as const)(
    'watch: another leads; the one before: %s → elections, stepdowns, leaders gone',
    (_, before, counts, event) => {
      const say = (state: LaneState, words: string) =>
        probe(state, words, {
          change(view) {
            const [a, b] = view.sequencers as [Presence, Presence];
            const { seenAtMs, ...own } = before ?? { seenAtMs: '' };
            const former = before === null ? [] : [{ ...a, ...own, extra: { ...a.extra, seenAtMs } }];
            view.sequencers = [...former, { ...b, role: 'leader' }];
          },
        });
      let state = probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3');
      expect([state.data.elections, state.data.stepdowns, state.data.gone]).toEqual([0, 0, 0]);
      state = probe(state, '-x9@3 -x9@3 -x9@3');
      for (let i = 0; i < 2; i += 1) state = say(state, 'b:x9@4 b:x9@4 b:x9@4');
      expect([state.data.elections, state.data.stepdowns, state.data.gone]).toEqual(counts);
      expect(state.data.events.map((one) => one.text).join('\n')).toMatch(event);
    },
  );

  test('watch: a renewed term is no election', () => {
    let state = probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3');
    state = probe(state, 'x9@4 x9@4 x9@4');
    expect([state.data.elections, state.data.stepdowns, state.data.gone]).toEqual([0, 0, 0]);
  });
});

describe('tui: entries are read once', () => {
  const view = (head: number, letter = 'x') =>
    ({ ...(observe(`${letter}${head}@3`, 0).reply as unknown as { value: object }).value }) as never;
  test('entries: unknown window, then only what is new, then nothing; a superseded head again', () => {
    expect(wantedEntries(NO_ENTRIES, view(3))).toEqual({ from: 1, to: 3 });
    const known = addEntries(
      NO_ENTRIES,
      { entries: [entry('x', 1), entry('x', 2), entry('x', 3)], damaged: [], lastId: '' },
      { from: 1, to: 3 },
      'boot',
    );
    expect(wantedEntries(known, view(3))).toBeNull();
    expect(wantedEntries(known, view(5))).toEqual({ from: 4, to: 5 });
    expect(wantedEntries(known, view(3, 'y'))).toEqual({ from: 3, to: 3 });
    expect(checked(known, { ...(view(3) as object), incarnation: 'other' } as never)).toBe(NO_ENTRIES);
    const far = addEntries(known, { entries: [entry('x', 4)], damaged: [], lastId: '' }, { from: 4, to: 4 }, 'boot');
    expect([far.from, far.to, far.entries.length]).toEqual([1, 4, 4]);
    expect(
      addEntries(
        known,
        { entries: [block('x', 4, hash('y', 3))], damaged: [], lastId: '' },
        { from: 4, to: 4 },
        'boot',
      ),
    ).toBe(NO_ENTRIES);
  });
});

describe('tui: what is not known is not made up', () => {
  test('watch: every node answers and shows less than before → an alarm', () => {
    const state = probe(probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x9@3 x9@3 x9@3'), 'x7@3 x7@3 x7@3');
    expect(state.data.events.map((one) => one.text)).toContain('the committed height fell from 9 to 7');
  });
  test('watch: two blocks under one epoch → a conflict, never called an orphan that is replaced', () => {
    const state = probe(probe(probe(start(3), 'x9@3 x9@3 x9@3'), 'x10@3 x10@3 y10@3'), 'x10@3 x10@3 y10@3');
    expect(state.data.view).toMatchObject({ verdict: 'CRIT', reasonCode: 'CONFLICT' });
    expect(state.data.view?.findings.map((one) => one.code)).not.toContain('NODE_ORPHAN');
    expect(state.data.view?.nodes[2]?.note).toContain('conflicts with another node at height 10');
  });
});

test.each([1, 3, 7])('budget: diagnoses of %i probes without a pause → five probes a second', (probesEach) => {
  let now = 0;
  let probes = 0;
  const budget = new ProbeBudget({ now: () => now });
  for (; now < 100_000; now += budget.delayMs)
    for (let probe = 0; probe < probesEach; probe += 1, probes += 1) budget.spend('redis://a');
  expect(Math.round(probes / 100)).toBe(5);
});

test('a fleet sums its counts, takes the worst times, and counts lanes without a report', () => {
  const fast = { ...IDLE_LOAD, itemsPerSecond: 30, latency: { receipt: { p50Ms: 1, p99Ms: 2 } } };
  const slow = { ...IDLE_LOAD, itemsPerSecond: 120, latency: { receipt: { p50Ms: 2100, p99Ms: 4000 } } };
  expect(loadSample([fast, slow, null], [{ alive: false, storeFreeBytes: 1 }])).toMatchObject({
    itemsPerSecond: 150,
    latency: slow.latency,
    freeBytes: null,
    unknownLanes: 1,
  });
});

describe('tui: findings as events', () => {
  function readingAfter(...probes: string[]): Reading {
    let state = start(3);
    let reading: Reading | undefined;
    for (const words of ['x9@3 x9@3 x9@3', 'x9@3 x9@3 x9@3', ...probes]) {
      state = probe(state, words);
      reading = nextLaneReading(reading, state, 1000);
    }
    return reading!;
  }
  const lagging = (reading: Reading): string[] =>
    listEvents(reading)
      .filter(({ text }) => text.startsWith('NODE_LAGGING'))
      .map(({ transition, count }) => `${transition} x${count}`);

  test.each([
    ['it begins behind another finding', ['x9@3 x9@3r x9@3', 'x9@3 x9@3 x5@3'], ['began x1']],
    ['it ends', ['x9@3 x9@3 x5@3', 'x9@3 x9@3 x6@3', 'x9@3 x9@3 x9@3'], ['ended x1', 'began x1']],
    ['its node falls silent', ['x9@3 x9@3 x5@3', 'x9@3 x9@3 ?', '? ? ?', 'x9@3 x9@3 x5@3'], ['began x1']],
    ['it flaps', ['x9@3 x9@3 x5@3', 'x9@3 x9@3 x9@3', 'x9@3 x9@3 x5@3'], ['began x2', 'ended x1']],
  ])('%s', (_, probes, expected) => {
    expect(lagging(readingAfter(...probes))).toEqual(expected.map((text) => `NODE_LAGGING ${text}`));
  });

  test.each([
    ['x9@3 x9@3 ?', 'NODE_DOWN'],
    ['x9@3 x9@3 x5@3', 'NODE_LAGGING'],
    ['x9@3 x9@3 x9@3r', 'NODE_NOT_ADMITTED'],
  ])('%s comes and goes for two minutes → only the start and the end of %s are listed', (words, code) => {
    const events = listEvents(readingAfter(...Array.from({ length: 60 }, () => [words, 'x9@3 x9@3 x9@3']).flat()));
    expect(events.map((one) => one.transition ?? one.text)).toEqual([
      `${code} ended`,
      `${code} began`,
      'watch started',
    ]);
  });

  test.each([
    ['-x9@3 -x9@3 -x9@3', 1],
    ['-x9@3 ? -x9@3', 0],
    ['-x9@3 -x9@3 -y9@2e3', 0],
  ])('a divergence without a leader, then %s → %i ends', (words, count) => {
    const events = listEvents(readingAfter('-x9@3 -x9@3 -y9@2e3', words));
    expect(events.filter(({ subject, transition }) => subject === 'r3' && transition?.endsWith('ended'))).toHaveLength(
      count,
    );
  });

  test('the cluster has recorded the same start → listed once', () => {
    const reading = readingAfter('x9@3 x9@3 x5@3');
    const entry = {
      kind: 'node',
      phase: 'began',
      severity: 'WARN',
      code: 'NODE_LAGGING',
      subject: 'r3',
      by: '',
      text: 'NODE_LAGGING',
    } as const;
    const log = withTimeline(
      reading.log,
      [500, -3_600_000].map((offset) => ({ ...entry, at: reading.wall + offset })),
    );
    expect(log.recorded.map(({ wall }) => wall - reading.wall)).toEqual([-3_600_000]);
  });
});

describe('tui: charts', () => {
  const sample = (second: number, lag = 0): Sample => ({
    at: 1000 * second,
    validMs: 2500,
    hasNewLeader: lag > 0,
    load: null,
    blocksPerSecond: 0,
    lag,
    commitMs: 0,
    stoppedMs: 0,
  });
  const lags = (columns: Sample[][]) => columns.map((column) => peakOf(CHAIN_FIGURES[2]!, column));

  test.each([2, 10, 76, 156])(
    '20 minutes in %i columns → the last 15, with their one peak and leader change',
    (width) => {
      const samples = Array.from({ length: 1200 }, (_, at) => sample(at, { 290: 99, 310: 7 }[at])).reduce(
        addSample,
        [],
      );
      const { columns, spanMs } = condense(samples, width);
      expect(lags(columns).filter(Boolean)).toEqual([7]);
      expect(columns.flat().filter(({ hasNewLeader }) => hasNewLeader)).toHaveLength(1);
      expect(Math.floor(spanMs / 60_000)).toBe(15);
    },
  );

  test('no reading for a while → a gap, not the last value', () => {
    expect(lags(condense([sample(0, 3), sample(5, 1)], 7).columns)).toEqual([null, 3, 3, 3, null, null, 1]);
  });
});
