// @module-tag slow
// The code that `seq status` loads decides how long it takes. If it must grow, raise the budget and record its modules:
// SEQ_TEST_RECORD=1 npx vitest run test/integration/cli/start/start-budget.test.ts
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { withLab } from '../../../support/lab.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

const BUDGET = { bytes: 1_740_000, files: 26 };
const RECORD = join(root, 'test/integration/cli/start/start-budget.json');

/** KB of source text, by source file or package. */
type Modules = Record<string, number>;

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));

/** V8's coverage report names every script that a process has compiled, whether it was imported or required. */
function loadedFiles(coverage: string): string[] {
  const scripts: { url: string }[] = readdirSync(coverage).flatMap((name) => readJson(join(coverage, name)).result);
  return [...new Set(scripts.filter(({ url }) => url.startsWith('file:')).map(({ url }) => fileURLToPath(url)))];
}

function modulesIn(files: readonly string[]): Modules {
  const sourcesOf = (file: string): string[] =>
    existsSync(`${file}.map`)
      ? readJson(`${file}.map`).sources.map((one: string) => resolve(dirname(file), one))
      : [file];
  const bytes = new Map<string, number>();
  for (const source of new Set(files.flatMap(sourcesOf).map((path) => path.replace(/\?\w+$/, '')))) {
    const name = /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? relative(root, source);
    // The source map of a package may name files that the package does not ship.
    if (existsSync(source) || source.includes('node_modules'))
      bytes.set(name, (bytes.get(name) ?? 0) + (statSync(source, { throwIfNoEntry: false })?.size ?? 0));
  }
  return Object.fromEntries([...bytes].sort().map(([name, size]) => [name, Math.round(size / 1000)]));
}

/** Largest first. */
function growth(before: Modules, now: Modules): string[] {
  return Object.entries(now)
    .map(([name, kb]) => ({ name, kb: kb - (before[name] ?? 0), isNew: !(name in before) }))
    .filter(({ kb, isNew }) => isNew || kb > 1)
    .sort((a, b) => b.kb - a.kb)
    .map(({ name, kb, isNew }) => `${isNew ? 'new' : 'grown'}: ${name} (+${kb} KB of source)`);
}

test('status with a config file loads no more code than its budget', async () => {
  const home = newHome();
  const env = { SEQ_CONFIG: join(home, 'config.yaml'), NODE_V8_COVERAGE: join(home, 'coverage') };
  await withLab({ sequencers: 1 }, async (lab) => {
    await lab.waitForLeader();
    const nodes = lab.nodes.map(({ name }) => ({ id: name, url: lab.url(name) }));
    writeFileSync(env.SEQ_CONFIG, JSON.stringify({ current: 'test', contexts: { test: { nodes } } }));
    const ran = await runSeq(home, ['status', '--node-timeout', '5s', '--timeout', '60s'], { env });
    expect(ran.code, ran.stderr).toBe(0);
  });
  const files = loadedFiles(env.NODE_V8_COVERAGE);
  const modules = modulesIn(files);
  expect(Object.keys(modules)).toEqual(expect.arrayContaining(['src/commands/status.ts', 'ioredis', 'yaml']));
  expect(modules, 'import from @oclif/core/flags and its siblings, not from @oclif/core').not.toHaveProperty('semver');
  if (process.env['SEQ_TEST_RECORD']) writeFileSync(RECORD, `${JSON.stringify(modules, null, 2)}\n`);

  const bytes = files.reduce((sum, file) => sum + statSync(file).size, 0);
  const changes = ['status loads more than its budget', ...growth(readJson(RECORD), modules), ''].join('\n');
  expect(bytes, changes).toBeLessThanOrEqual(BUDGET.bytes);
  expect(files.length, 'the chunks have split; see scripts/chunk-plan.mjs').toBeLessThanOrEqual(BUDGET.files);
});
