// `seq explain TERM` finds the glossary under every spelling that output uses, and the generated pages are current.
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { codePages } from '../../scripts/code-reference.mjs';
import { allCodes, explain, GLOSSARY, GROUPS } from '../../src/cli/codes/codes.js';

const root = resolve(import.meta.dirname, '../..');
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

test('catalogue: every page that an entry names exists', () => {
  const texts = [...allCodes().values()].flatMap(({ meaning, causes, todo }) => [meaning, ...causes, ...todo]);
  const pages = new Set(texts.flatMap((text) => text.match(/docs\/[A-Z]+\.md/g) ?? []));
  expect([...pages].filter((page) => !existsSync(join(root, page)))).toEqual([]);
});

test('pages: docs/CODES.md and the glossary are current, and every code has a heading', async () => {
  for (const [path, content] of await codePages())
    expect(readFileSync(path, 'utf8') === content, `${path} is stale: run npm run docs`).toBe(true);
  const page = readFileSync(join(root, 'docs/CODES.md'), 'utf8');
  const codes = GROUPS.flatMap(([, group]) => Object.keys(group));
  expect(codes.filter((code) => !page.includes(`\n### ${code}\n`))).toEqual([]);
});
