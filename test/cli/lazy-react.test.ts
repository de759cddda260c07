// React and Ink are slow to load, so only the screen of `seq watch` may import them.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';

const dist = resolve(import.meta.dirname, '../../dist');

test('in dist/, only the two lazy entry points of watch reach React', () => {
  const files = readdirSync(dist, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .map((name) => {
      const path = join(dist, name);
      const text = readFileSync(path, 'utf8');
      const imports = [...text.matchAll(/(?:from|import)"(\.[^"]+)"/g)].map(([, to]) => join(dirname(path), to!));
      return { path, imports, hasReact: text.includes('"react.transitional.element"') };
    });
  const reaching = new Set(files.filter(({ hasReact }) => hasReact).map(({ path }) => path));
  for (const target of reaching)
    for (const { path, imports } of files) if (imports.includes(target)) reaching.add(path);
  const names = [...reaching].map((path) => basename(path).split('-')[0]);
  expect(names.filter((name) => name !== 'chunk').sort()).toEqual(['once', 'session']);
});
