// `seq explain TERM` finds the glossary under every spelling that output uses, and the generated pages are current.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { codePages } from '../../../../scripts/code-reference.mjs';
import { allCodes, explain, inReadingOrder, GLOSSARY, GROUPS, lookUp } from '../../../../src/cli/codes/codes.js';

const root = resolve(import.meta.dirname, '../../../..');
const terms = Object.values(GLOSSARY).flat();
const found = (text: string) => explain(text).map(({ code, kind }) => `${code} (${kind})`);

test.each([
  ['lanes', 'LANE'],
  ['Epoch', 'EPOCH'],
  ['readmission', 'RE_ADMISSION'],
  ['format level', 'FORMAT_LEVEL'],
  ['split brain', 'SPLIT_BRAIN'],
  ['write-ahead log', 'JOURNAL'],
  ['fencing tokens', 'FENCE'],
  ['switchover', 'STEPDOWN'],
  ['recoveries', 'RECOVERY'],
  ['hashes', 'HASH'],
  ['class', 'CLASS'],
  ['voting', 'VOTING'],
  ['BEFORE', 'BY'],
  ['≥', 'ENDED'],
  ['HEAD HASH', 'HEAD'],
  ['b@12', 'A@7'],
  ['_', 'A@7'],
  ['leader?', 'LEADER?'],
])('glossary: %s → %s', (text, code) => {
  expect(found(text)).toEqual([`${code} (word)`]);
});

test.each([
  ['REFUSED', ['REFUSED (data)', 'REFUSED (word)']],
  ['gap', ['GAP (refusal)', 'GAP (word)']],
  ['NOT_MEMBER', ['NOT_MEMBER (refusal)', 'NOT_MEMBER (verdict)']],
])('glossary: %s has several meanings → all of them, the code first', (text, entries) => {
  expect(found(text)).toEqual(entries);
});

test('glossary: GAP is a column and a refusal → a reader gets the column first', () => {
  expect(inReadingOrder(explain('GAP')).map(({ kind }) => kind)).toEqual(['word', 'refusal']);
});

test('glossary: every name and alias → its own term, and no other term', () => {
  for (const { name, aliases, meaning } of terms)
    for (const text of [name, ...aliases]) {
      const words = explain(text).filter(({ kind }) => kind === 'word');
      expect(
        words.map((word) => word.meaning),
        text,
      ).toEqual([meaning]);
    }
});

/** Headings that mean what the English word means. */
const PLAIN_HEADINGS = new Set(
  `also answered bytes checker count current damage event fault file from how injected meaning n name
  compared password port replayed result setting skipped summary tls to username value where`.split(/\s+/),
);

test('glossary: every column heading is defined, or is a plain English word', () => {
  const headings = ['src/commands', 'src/cli/present', 'src/tui'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file))
      .flatMap((file) => [
        ...readFileSync(join(root, folder, file), 'utf8').matchAll(/\b(?:key|head): '([^']+)'(?:, label: '([^']+)')?/g),
      ])
      .map(([, key, label]) => (label ?? key)!.toLowerCase()),
  );
  expect(headings).toEqual(expect.arrayContaining(['floor', 'retention full', 'persist']));
  const isPlain = (heading: string) =>
    ['waited ms', 'last skipped because'].includes(heading) || PLAIN_HEADINGS.has(heading);
  const missing = headings.filter((heading) => !isPlain(heading) && lookUp(heading).length === 0);
  expect([...new Set(missing)], 'headings without a term in src/cli/codes/words.ts').toEqual([]);
});

test.each([
  ['src/core/inspect/stream/verify-node.ts', 'ViolationCode'],
  ['src/core/change/repair/plan.ts', 'StepKind'],
  ['src/core/change/repair/plan.ts', 'StepClass'],
  ['src/core/protocol/types.ts', 'AdmissionState'],
])('glossary: %s → every value of %s is explained', (file, type) => {
  const source = readFileSync(join(root, file), 'utf8').replace(/\/\*\*[\s\S]*?\*\//g, '');
  const values = [...new RegExp(`type ${type} =([^;]*);`).exec(source)![1]!.matchAll(/'([\w-]+)'/g)].map(
    ([, value]) => value!,
  );
  expect(values.length).toBeGreaterThan(3);
  expect(values.filter((value) => lookUp(value).length === 0)).toEqual([]);
});

test('catalogue: every page that an entry names exists', () => {
  const texts = [...allCodes().values()].flatMap(({ meaning, causes, todo }) => [meaning, ...causes, ...todo]);
  const pages = new Set(texts.flatMap((text) => text.match(/docs\/[A-Z]+\.md/g) ?? []));
  expect([...pages].filter((page) => !existsSync(join(root, page)))).toEqual([]);
});

test('pages: docs/CODES.md and the glossary are current, and every code has a line with an anchor', async () => {
  for (const [path, content] of await codePages())
    expect(readFileSync(path, 'utf8') === content, `${path} is stale: run npm run docs`).toBe(true);
  const page = readFileSync(join(root, 'docs/CODES.md'), 'utf8');
  const codes = GROUPS.flatMap(([, group]) => Object.keys(group));
  expect(codes.filter((code) => !page.includes(`\n- <a id="${code.toLowerCase()}"></a>${code}: `))).toEqual([]);
});
