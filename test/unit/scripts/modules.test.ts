// @module-tag slow
// The import rules (.dependency-cruiser.mjs, scripts/modules.mjs): src/ keeps them, each of them finds its violation, and
// they allow nothing that is not needed.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { cruise, type ICruiseOptions, type ICruiseResult } from 'dependency-cruiser';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import rules, { filesOf } from '../../../.dependency-cruiser.mjs';
import { DEPENDENCIES, PUBLIC_FILES, wordsOf } from '../../../scripts/modules.mjs';

async function cruiseIn(baseDir: string): Promise<ICruiseResult> {
  const { enhancedResolveOptions, ...options } = rules.options;
  const given = { ...options, baseDir, validate: true, ruleSet: { forbidden: rules.forbidden } };
  return (await cruise(['src'], given as ICruiseOptions, enhancedResolveOptions)).output as ICruiseResult;
}

describe('modules: src', () => {
  let found: ICruiseResult;
  let imports: { from: string; to: string }[];
  beforeAll(async () => {
    found = await cruiseIn(resolve(import.meta.dirname, '../../..'));
    imports = found.modules.flatMap(({ source, dependencies }) =>
      dependencies.map(({ resolved }) => ({ from: source, to: resolved })),
    );
  });

  test('every import keeps the rules', () => {
    expect(found.summary.violations.map(({ rule, from, to }) => `${rule.name}: ${from} → ${to}`)).toEqual([]);
  });

  test('every declared dependency is used', () => {
    const unused = Object.entries(DEPENDENCIES).flatMap(([module, others]) => {
      const inModule = new RegExp(filesOf(module));
      const targets = imports.filter(({ from }) => inModule.test(from)).map(({ to }) => to);
      const isUsed = (other: string) => targets.some((to) => new RegExp(filesOf(other)).test(to));
      return wordsOf(others).flatMap((other) => (isUsed(other) ? [] : `${module} → ${other}`));
    });
    expect(unused).toEqual([]);
  });

  test('every public file is used', () => {
    const unused = Object.entries(PUBLIC_FILES).flatMap(([folder, files]) => {
      const entered = imports.filter(({ from }) => !from.startsWith(`src/${folder}/`));
      const used = new Set(entered.map(({ to }) => to.replace(/\.tsx?$/, '')));
      return wordsOf(files).flatMap((file) => (used.has(`src/${folder}/${file}`) ? [] : `${folder}/${file}`));
    });
    expect(unused).toEqual([]);
  });
});

const of = (file: string) => `import type { T } from '${file}'; export type U = T;`;
const TYPE = 'export type T = 1;';

test.for<[rule: string, files: Record<string, string>]>([
  ['dependency:core/base', { 'core/base/a.ts': of('../format/b.js'), 'core/format/b.ts': TYPE }],
  ['dependency:core/host', { 'core/host/a.ts': of('../../adapters/log/log.js'), 'adapters/log/log.ts': TYPE }],
  ['dependency:core/inspect', { 'core/inspect/a.ts': of('../change/roster.js'), 'core/change/roster.ts': TYPE }],
  ['dependency:core/lane/lead', { 'core/lane/lead/a.ts': of('../b.js'), 'core/lane/b.ts': TYPE }],
  ['public:core/lane', { 'core/host/a.ts': "await import('../lane/parts.js');", 'core/lane/parts.ts': TYPE }],
  ['package:ioredis', { 'core/nodes/a.ts': "import 'ioredis';", '../node_modules/ioredis/index.js': '' }],
  ['declared', { 'core/nodes/a.ts': "import 'stray';", '../node_modules/stray/index.js': '' }],
  ['outputs', { 'cli/present/a.ts': "import '../output/b.js';", 'cli/output/b.ts': TYPE }],
  ['pure', { 'core/protocol/a.ts': "import 'node:fs';" }],
  ['cycle', { 'core/nodes/a.ts': of('./b.js'), 'core/nodes/b.ts': of('./a.js') }],
  ['module', { 'core/attic/a.ts': "import 'node:fs';" }],
  [
    'reach:lanes and routing reach other sequencers through ports',
    { 'core/lane/a.ts': of('../base/b.js'), 'core/base/b.ts': of('node:http') },
  ],
  [
    'reach:a client is small',
    { 'index.ts': of('./client/client.js'), 'client/client.ts': of('../lab/up.js'), 'lab/up.ts': TYPE },
  ],
])('modules: %s finds its violation', async ([rule, files]) => {
  const dir = mkdtempSync(join(tmpdir(), 'seq-dependencies-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [name, text] of Object.entries({ ...files, '../package.json': '{"dependencies":{"ioredis":"*"}}' })) {
    mkdirSync(dirname(join(dir, 'src', name)), { recursive: true });
    writeFileSync(join(dir, 'src', name), text);
  }
  expect((await cruiseIn(dir)).summary.violations.map((one) => one.rule.name)).toContain(rule);
});
