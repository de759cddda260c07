// The contract of a backup's target, on buckets that list in different ways.
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { ListingEvidence, orderedListing, type ReadPage } from '../../../../src/core/backup/ordered-listing.js';
import { BackupWriter } from '../../../../src/core/backup/save/save.js';
import type { BackupTarget } from '../../../../src/core/backup/target.js';
import { damagesIn, Lanes, memoryTarget, prune, rangesIn, watcher } from '../../../support/states/backups.js';

type Lister = (names: string[], prefix: string, after: string) => string[];

const digest = (name: string): string => createHash('md5').update(name).digest('hex');
const shuffled = (names: string[]): string[] => names.sort((a, b) => (digest(a) < digest(b) ? -1 : 1));
const ordered: Lister = (names, _, after) => names.filter((name) => name > after).sort();
/** `start-after` is a position in the server's own order. */
const encrypted: Lister = (names, _, after) => shuffled(names).filter((name) => !after || digest(name) > digest(after));

const BUCKETS: Record<string, Lister> = {
  ordered,
  encrypted,
  shuffled: (names, prefix, after) => shuffled(ordered(names, prefix, after)),
  'ordered except in folders': (names, prefix, after) =>
    (prefix.endsWith('/') ? encrypted : ordered)(names, prefix, after),
  'ignoring start-after': (names) => names.sort(),
  'empty after an unknown name': (names, prefix, after) =>
    after && !names.includes(after) ? [] : ordered(names, prefix, after),
  'rejecting start-after'(names, _, after) {
    if (after) throw new Error('NotImplemented');
    return names.sort();
  },
};

function bucket(lister: Lister, pageSize: number) {
  const memory = memoryTarget();
  const cost = { pages: 0, names: 0 };
  const readPage: ReadPage = async ({ prefix, after = '', token = '0' }) => {
    const all = lister(
      [...memory.files.keys()].filter((name) => name.startsWith(prefix)),
      prefix,
      after,
    );
    const end = Number(token) + pageSize;
    const files = all.slice(Number(token), end).map((name) => ({ name, bytes: memory.files.get(name)!.length }));
    cost.pages++;
    cost.names += files.length;
    return { files, token: end < all.length ? String(end) : undefined };
  };
  return { ...memory, cost, list: orderedListing('memory', readPage, new ListingEvidence()) };
}

async function namesIn(target: BackupTarget, prefix: string, after?: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of target.list(prefix, after)) names.push(name);
  return names;
}

const NAMES = Array.from({ length: 100 }, (_, i) => `f/${100 + i}.gz`);

describe.each(Object.keys(BUCKETS).flatMap((kind) => [3, 1000].map((size) => [kind, size] as const)))(
  'a bucket that is %s, with pages of %i',
  (kind, pageSize) => {
    test('every listing is complete and in order', async () => {
      const target = bucket(BUCKETS[kind]!, pageSize);
      for (const name of NAMES) await target.write(name, Buffer.of(1));
      for (const from of [90, 0, 40, 100])
        for (const prefix of ['f/1', 'f/'])
          expect(await namesIn(target, prefix, `f/${100 + from}`)).toEqual(NAMES.slice(from));
    });

    test('what was saved is verified and read, before and after a prune', async () => {
      const target = bucket(BUCKETS[kind]!, pageSize);
      const lanes = new Lanes(['', 'a', 'a-b']);
      let nowMs = 1;
      const writer = new BackupWriter({ wall: () => (nowMs += 2) }, { repeats: true });
      for (const head of [40, 80]) {
        for (let round = 0; round < 20; round++) await writer.save(target, lanes.grow(2).source(), watcher);
        const expected = [[], Array(3).fill(`1-${head}`)];
        expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual(expected);
        await prune(target);
        expect([await damagesIn(target), await rangesIn(target, lanes)]).toEqual(expected);
      }
    });
  },
);

test.each([10, 1000])(
  'an ordered bucket with pages of %i → after the first, a listing costs one short page',
  async (size) => {
    const target = bucket(ordered, size);
    for (const name of NAMES) await target.write(name, Buffer.of(1));
    await namesIn(target, 'f/', 'f/195');
    Object.assign(target.cost, { pages: 0, names: 0 });
    await namesIn(target, 'f/', 'f/195');
    expect(target.cost).toEqual({ pages: 1, names: 5 });
  },
);

test('a trusted bucket loses its order within a listing → that listing fails, and the next is sorted', async () => {
  let lister = ordered;
  const target = bucket((...request) => lister(...request), 10);
  for (const name of NAMES) await target.write(name, Buffer.of(1));
  await namesIn(target, 'f/');
  lister = () => [...NAMES.slice(50), ...NAMES.slice(0, 50)];
  await expect(namesIn(target, 'f/')).rejects.toMatchObject({ code: 'BACKUP_UNREACHABLE' });
  expect(await namesIn(target, 'f/')).toEqual(NAMES);
});

test.each<[string, (page: number) => [name: string | undefined, token: string | undefined], number | string]>([
  ['the same page again', () => ['a', 't'], 'BACKUP_UNREACHABLE'],
  ['pages in a circle', (page) => [`n${page % 3}`, `t${page % 3}`], 'BACKUP_UNREACHABLE'],
  ['pages in a circle, with new tokens', (page) => [`n${page % 3}`, `t${page}`], 'BACKUP_UNREACHABLE'],
  ['empty pages without end', (page) => [undefined, `t${page}`], 'BACKUP_UNREACHABLE'],
  [
    '500 empty pages after each name',
    (page) => [page % 500 ? undefined : `n${page}`, page < 2000 ? `t${page}` : undefined],
    5,
  ],
  ['new names under one token', (page) => [`n${page}`, page < 4 ? 't' : undefined], 5],
])('a server sends %s → the listing ends', async (_, pageAt, outcome) => {
  let pages = 0;
  const readPage: ReadPage = async () => {
    const [name, token] = pageAt(pages++);
    return { files: name === undefined ? [] : [{ name, bytes: 1 }], token };
  };
  const target = { ...memoryTarget(), list: orderedListing('memory', readPage, new ListingEvidence()) };
  expect(
    await namesIn(target, '').then(
      ({ length }) => length,
      ({ code }) => code,
    ),
  ).toBe(outcome);
});
