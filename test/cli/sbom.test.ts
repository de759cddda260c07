// The SBOM names every package whose code is in dist/, as the source maps show it, and those that npm installs.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../support/spawn-seq.js';

const readJson = (...path: string[]) => JSON.parse(readFileSync(resolve(root, ...path), 'utf8'));

test('sbom: every bundled package and every dependency is a component with its version', () => {
  const maps = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.js.map'),
  );
  const sources = maps.flatMap((map) =>
    readJson('dist', map).sources.map((one: string) => resolve(root, 'dist', dirname(map), one)),
  );
  const folders = new Set(
    sources.flatMap((source: string) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(source)?.[0] ?? []),
  );
  // The source map of a package may point outside of it.
  const bundled = [...folders]
    .filter((folder) => existsSync(join(folder, 'package.json')))
    .map((folder) => readJson(folder, 'package.json'))
    .map(({ name, version }) => `${name} ${version}`);
  const sbom = readJson('dist/sbom.cdx.json');
  const listed = (way: string): string[] =>
    sbom.components
      .filter((one: any) => one.properties.some(({ value }: any) => value === way))
      .map((one: any) => `${one.name} ${one.version}`);
  expect(bundled.length).toBeGreaterThan(100);
  expect(listed('bundled')).toEqual(expect.arrayContaining(bundled));
  const dependencies = Object.entries(readJson('package.json').dependencies).map((entry) => entry.join(' '));
  expect(listed('installed')).toEqual(expect.arrayContaining(dependencies));
  expect(sbom).toMatchObject({
    bomFormat: 'CycloneDX',
    metadata: { component: { version: readJson('package.json').version } },
  });
});
