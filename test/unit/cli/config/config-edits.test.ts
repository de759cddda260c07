// A change of the config file keeps what people have put there: comments, layout and symbolic links.
import { lstatSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { ConfigFile } from '../../../../src/cli/config/config-types.js';
import { readConfig } from '../../../../src/cli/config/file.js';
import { updateConfig } from '../../../../src/cli/config/update-file.js';

const base = mkdtempSync(join(tmpdir(), 'seq-config-'));
afterAll(() => rmSync(base, { recursive: true, force: true }));

const TEXT = `# header
current: prod # in use
contexts:
  prod:
    nodes:
      - { id: r1, url: "redis://h:1" } # rack 4
      - { id: r2, url: "redis://h:2" } # rack 5
    tls: &tls
      ca: /ca.pem # shared
  # about stage
  stage:
    nodes:
      - url: redis://h:3
    tls: *tls
`;
const LAB = { nodes: [{ url: 'redis://h:9' }] };

async function edited(text: string, change: (config: ConfigFile) => unknown): Promise<string> {
  const path = join(mkdtempSync(join(base, 'edit-')), 'config.yaml');
  writeFileSync(path, text);
  const wanted = await updateConfig(path, (config) => (change(config), config));
  expect(await readConfig(path)).toEqual(wanted);
  return readFileSync(path, 'utf8');
}

test.each([
  TEXT,
  'current: prod\ncontexts:\n    prod:\n        nodes: [ { url: h } ]\n    stage:\n        nodes: [ { url: i } ]\n',
])('a new current context changes one word', async (text) => {
  expect(await edited(text, (config) => (config.current = 'stage'))).toBe(text.replace(': prod', ': stage'));
});

test.each<[string, (config: any) => unknown, string[]]>([
  ['a context is added', (config) => (config.contexts.lab = LAB), []],
  ['a context is removed', (config) => delete config.contexts.stage, ['about stage']],
  ['a node moves', (config) => (config.contexts.prod.nodes[1].url = 'redis://h:7'), []],
  ['a node is removed', (config) => config.contexts.prod.nodes.shift(), ['rack 4']],
  ['a shared value changes at its anchor', (config) => (config.contexts.prod.tls.ca = '/new.pem'), []],
  ['a shared value changes at its alias', (config) => (config.contexts.stage.tls.ca = '/new.pem'), []],
  ['a text that looks like a number is set', (config) => (config.contexts.prod.tls.ca = '12'), []],
  [
    'the current context is removed with its anchor',
    (config) => delete config.current && delete config.contexts.prod,
    ['in use', 'rack 4', 'rack 5', 'shared'],
  ],
])('%s → only the comments of what was removed are lost', async (_, change, lost) => {
  const comments = (text: string): string[] => text.match(/(?<=# ).*/g) ?? [];
  expect(comments(await edited(TEXT, change))).toEqual(comments(TEXT).filter((one) => !lost.includes(one)));
});

test.each(['# later\n', '# later\ncontexts: {}\n'])('the first context is added to %j', async (text) => {
  expect(await edited(text, (config) => (config.contexts['lab'] = LAB))).toMatch(/^# later\n+contexts:\n {2}lab:\n/);
});

test.each([true, false])('relative links stay links, and their target is written (it exists: %s)', async (exists) => {
  const folder = mkdtempSync(join(base, 'link-'));
  mkdirSync(join(folder, 'team'));
  if (exists) writeFileSync(join(folder, 'team/seq.yaml'), TEXT);
  symlinkSync('seq.yaml', join(folder, 'team/current'));
  symlinkSync('team/current', join(folder, 'config.yaml'));
  await updateConfig(join(folder, 'config.yaml'), (config) => ({
    ...config,
    contexts: { ...config.contexts, lab: LAB },
  }));
  expect(['config.yaml', 'team/current'].map((name) => lstatSync(join(folder, name)).isSymbolicLink())).toEqual([
    true,
    true,
  ]);
  expect((await readConfig(join(folder, 'team/seq.yaml')))?.contexts['lab']).toEqual(LAB);
});

test('a link to itself is refused', async () => {
  const path = join(base, 'loop.yaml');
  symlinkSync(path, path);
  await expect(updateConfig(path, (config) => config)).rejects.toMatchObject({ code: 'BAD_CONFIG' });
});

test('an invalid change is refused, and no step points at the intact file', async () => {
  const path = join(base, 'intact.yaml');
  const change = updateConfig(path, (config) => ({ ...config, settings: { maxApplyTime: '9s' } }));
  await expect(change).rejects.toMatchObject({ code: 'BAD_CONFIG', changed: 'nothing' });
  expect(JSON.stringify(await change.catch((error: { steps: unknown }) => error.steps))).not.toContain(path);
});
