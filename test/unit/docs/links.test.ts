// Every relative link of the manual leads to a file, and every anchor to a heading of that file.
import { readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { linkExists, withoutCodeBlocks } from '../../support/manual/manual-links.js';

const root = resolve(import.meta.dirname, '../../..');
const pages = [
  'README.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  'examples/README.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];

test.each(pages)('links: %s → every file and heading exists', (page) => {
  const file = join(root, page);
  const broken = [...withoutCodeBlocks(file).matchAll(/\]\(([^):\s]+)\)/g)]
    .map(([, link = '']) => link)
    .filter((link) => {
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? file : resolve(dirname(file), path);
      return !linkExists(target, anchor);
    });
  expect(broken).toEqual([]);
});
