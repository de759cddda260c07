// Which removed lanes a checkpoint covers, in stores whose logs differ.
import { expect, test } from 'vitest';
import { entryText, parseEntry, removalTimeOf, type LaneEntry } from '../../../../src/core/fleet/entries.js';
import { RemovalLedger, type LoggedRemoval, type RemovalLog } from '../../../../src/core/fleet/removal-ledger.js';
import {
  EMPTY_CHECKPOINT,
  formatCheckpoint,
  parseCheckpoint,
  type Coverage,
} from '../../../../src/core/format/chain/removal-checkpoint.js';

const NOW_MS = 10_000_000;

class Log implements RemovalLog {
  reads = 0;
  readonly #entries = new Map<string, LaneEntry>();
  readonly #order: { name: string; isRepeat: boolean }[] = [];

  /** Each word is NAME@TIME, with ! for a purge. A name that comes again is a repeat, and with ~ an unmarked one. */
  constructor(
    readonly id: string,
    words: string,
  ) {
    for (const word of words.split(' ').filter(Boolean)) {
      const [, name = '', at, mark] = /^(.+)@(\d+)([!~]?)$/.exec(word)!;
      this.#order.push({ name, isRepeat: this.#entries.has(name) && mark !== '~' });
      const entry = { name, version: 1, state: 'removed', writer: 'a', by: 'x', atMs: Number(at) } as const;
      this.#entries.set(name, mark ? { ...entry, purge: 'c', atMs: NOW_MS, removedAtMs: entry.atMs } : entry);
    }
  }

  get(name: string): LaneEntry | undefined {
    return this.#entries.get(name);
  }

  *after(start: number): Generator<LoggedRemoval> {
    for (let position = start + 1; position <= this.#order.length; position++) {
      const { name, isRepeat } = this.#order[position - 1]!;
      this.reads += 1;
      yield { position, entry: this.#entries.get(name)!, isRepeat };
    }
  }
}

function resume(log: Log, cursor?: string, prefix = ''): RemovalLedger {
  const scope = { log, fits: (name: string) => name.startsWith(prefix), filterId: prefix };
  const ledger = new RemovalLedger(scope, cursor === undefined ? EMPTY_CHECKPOINT : parseCheckpoint(cursor)!);
  Array.from(ledger.resume());
  return ledger;
}

const textOf = (coverage: Coverage): string => formatCheckpoint({ ...EMPTY_CHECKPOINT, ...coverage });

function finishAll(ledger: RemovalLedger): string {
  return textOf(ledger.fold(new Set(ledger.unfinished()), () => false, NOW_MS)!.coverage);
}

const outcomeOf = (ledger: RemovalLedger): string =>
  ledger.isVerified ? ledger.unfinished().sort().join(' ') : 'unknown';

test.each([
  ['nothing new', 'one', 'a@1 b@2 c@3', ''],
  ['a new removal', 'one', 'a@1 b@2 c@3 d@4', 'd'],
  ['another store with another order', 'two', 'd@4 c@3 a@1 b@2', 'd'],
  ['the same time, and a later name', 'two', 'd@3 c@3 a@1 b@2', 'd'],
  ['removals by a slow clock', 'one', 'a@1 b@2 c@3 x@1 y@2 d@4', 'd x y'],
  ['one such removal, early in another store', 'two', 'x@2 a@1 b@2 c@3', 'x'],
  ['two such removals, early in another store', 'two', 'x@2 y@2 a@1 b@2 c@3', 'unknown'],
  ['a finished lane is purged', 'one', 'a@1 b@2 c@3 a@1! d@4', 'd'],
  ['the same in the log of an earlier release', 'one', 'a@1 b@2 c@3 a@1~', ''],
  ['an unseen lane is purged', 'one', 'a@1 b@2 c@3 d@4 d@4!', 'd'],
  ['a copy of the store that continued differently', 'one', 'a@1 b@2 d@4 c@3', 'd'],
  ['a finished name is lost', 'two', 'a@1 c@3 d@4', 'unknown'],
  ['a lost name, and a late one in its place', 'two', 'a@1 x@2 c@3', 'unknown'],
  ['a finished lane was opened and removed again', 'one', 'a@1 b@2 c@3 b@9', 'unknown'],
])('checkpoint of a, b and c: %s', (_, store, words, expected) => {
  const cursor = finishAll(resume(new Log('one', 'a@1 b@2 c@3')));
  expect(outcomeOf(resume(new Log(store, words), cursor))).toBe(expected);
});

test('checkpoint: a wider pattern is unknown until it is accepted, and never skips lanes by an old hint', () => {
  const log = new Log('one', 'b1@1 b2@2 a1@3 b3@4');
  const wider = resume(log, finishAll(resume(log, undefined, 'a')));
  expect(outcomeOf(wider)).toBe('unknown');
  expect(wider.fold(new Set(['b3']), () => false, NOW_MS)).toBeUndefined();
  expect(outcomeOf(resume(log, textOf(wider.toAccepted())))).toBe('b3');
});

test('checkpoint: it waits for a running or recent lane, and passes a reported one without losing it', () => {
  const log = new Log('one', `a@1 b@2 c@3 recent@${NOW_MS}`);
  const ledger = resume(log);
  const finished = new Set(['a', 'c', 'recent']);
  expect(ledger.fold(finished, () => false, NOW_MS)?.forget).toEqual(['a']);
  finished.delete('a');
  const { coverage, forget } = ledger.fold(finished, (name) => name === 'b', NOW_MS)!;
  expect(forget).toEqual(['c']);
  const later = resume(log, textOf(coverage));
  expect(outcomeOf(later)).toBe('b recent');
  expect(outcomeOf(resume(log, finishAll(later)))).toBe('recent');
});

test('checkpoint: its size and the cost of a resume do not grow with the finished lanes, at either store', () => {
  const costOf = (count: number): { reads: number[]; isSmall: boolean } => {
    const words = Array.from({ length: count }, (_, at) => `l${at}@${at + 1}`);
    const logs = [new Log('one', words.join(' ')), new Log('two', words.reverse().join(' '))];
    const cursor = finishAll(resume(logs[1]!, finishAll(resume(logs[0]!))));
    const reads = logs.map((log) => {
      log.reads = 0;
      expect(outcomeOf(resume(log, cursor))).toBe('');
      return log.reads;
    });
    return { reads, isSmall: cursor.length < 400 };
  };
  expect([costOf(300), costOf(10_000)]).toEqual(Array(2).fill({ reads: [1, 1], isSmall: true }));
});

test.each([1, 2, 3, 4, 5])('checkpoint: a consumer that changes stores finishes each lane once (seed %i)', (seed) => {
  let state = seed;
  const random = (below: number): number => (state = (state * 48_271) % 2_147_483_647) % below;
  const stores: string[][] = [[], [], []];
  const rows = new Set<string>();
  const delivered: string[] = [];
  const all: string[] = [];
  let cursor: string | undefined;
  for (let round = 1; round <= 101; round++) {
    const batch = Array.from({ length: random(4) }, (_, at) => `r${round}-${at}@${10 * round + random(3)}`);
    const purged = all.length > 0 && random(3) === 0 ? [`${all[random(all.length)]}!`] : [];
    all.push(...batch);
    for (const words of stores) words.push(...(random(2) ? batch : [...batch].reverse()), ...purged);
    const store = random(stores.length);
    const ledger = resume(new Log(String(store), stores[store]!.join(' ')), cursor);
    expect(ledger.isVerified).toBe(true);
    const finishing = ledger.unfinished().filter((name) => !rows.has(name) && (round > 100 || random(3) > 0));
    delivered.push(...finishing);
    for (const name of finishing) rows.add(name);
    const folded = ledger.fold(rows, () => random(2) === 0, NOW_MS);
    cursor = folded ? textOf(folded.coverage) : cursor;
    for (const name of folded?.forget ?? []) rows.delete(name);
  }
  expect(delivered.sort()).toEqual(all.map((word) => word.split('@')[0]).sort());
  expect(rows.size).toBe(0);
});

test.each(['', 'r1-', 'r2-e30', `r1-${Buffer.from('{"w":[1,""],"c":[1,"x"],"u":[],"h":[]}').toString('base64url')}`])(
  'checkpoint: "%s" is refused',
  (text) => expect(parseCheckpoint(text)).toBeUndefined(),
);

test('a purged entry keeps the time of its removal', () => {
  const text = '1003 removed ab at=9 by=x purge=c final=4-ff group=one removed=5';
  const entry = parseEntry({ name: 'a', text })!;
  expect([removalTimeOf(entry), entry.group, entryText(entry)]).toEqual([5, 'one', text]);
});
