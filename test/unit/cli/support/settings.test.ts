// Every declared setting, through everything that the table yields.
import { Parser } from '@oclif/core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { effectiveSettings } from '../../../../src/cli/cluster/effective-settings.js';
import { noCluster } from '../../../../src/cli/cluster/errors.js';
import { mayAsk, mayColour } from '../../../../src/cli/command/terminal.js';
import { parseConfig } from '../../../../src/cli/config/schema.js';
import { setting, type Sources } from '../../../../src/cli/config/settings.js';
import { unknownVariables } from '../../../../src/cli/config/variables.js';
import { runFlagsOf } from '../../../../src/cli/run/flags.js';
import { GLOBAL_FLAGS, WATCH_FLAGS } from '../../../../src/cli/support/flags/flags.js';
import { SETTINGS, type DeclaredSetting } from '../../../../src/cli/support/flags/settings-table.js';
import Run from '../../../../src/commands/run.js';
import { settingsPage } from '../../../support/manual/settings-page.js';

/** By placeholder: a text that is no default, and what it means. */
const SAMPLES: Record<string, [text: string, value: unknown]> = {
  DURATION: ['17s', 17_000],
  SIZE: ['7KiB', 7168],
  N: ['7', 7],
  'HOST:PORT': ['host:7', 'host:7'],
  URL: ['http://host:7', 'http://host:7'],
  FILE: ['/seven', '/seven'],
  'AGE|all': ['7d', '7d'],
  'AGE|SIZE|BLOCKS': ['7GiB', '7GiB'],
  'DURATION|N|never': ['7', { blocks: 7, ms: Infinity }],
  'ID[,ID]': ['a,b', ['a', 'b']],
};

function sampleOf({ type }: DeclaredSetting): [text: string, value: unknown] {
  if (type.flag === 'switch') return ['true', true];
  const word = type.options?.at(-1) ?? 'seven';
  const [text, value] = SAMPLES[type.placeholder!] ?? [word, word];
  return [text, type.flag === 'repeated' ? [value] : value];
}

const sourcesOf = (given: Partial<Sources>): Sources => ({
  flags: {},
  env: {},
  config: null,
  configPath: 'config.yaml',
  context: null,
  ...given,
});

function shown(sources: Sources, name: string) {
  const clusterSettings = () => {
    throw noCluster([]);
  };
  return effectiveSettings({ sources, clusterSettings }).settings.find((one) => one.name === name);
}

const FLAGS = { ...GLOBAL_FLAGS, ...WATCH_FLAGS, ...Run.flags };

describe.each(SETTINGS)('setting $name', (declared) => {
  const { name, variable, fileKey } = declared;
  const [text, value] = sampleOf(declared);

  test('flag → its value', async () => {
    const others = declared.needsFlag ? [`--${declared.needsFlag}`] : [];
    const argv = [declared.type.flag === 'switch' ? `--${name}` : `--${name}=${text}`, ...others];
    const { flags } = await Parser.parse(argv, { flags: FLAGS });
    expect(setting(sourcesOf({ flags }), name)).toEqual({ value, origin: 'flag', from: `--${name}` });
  });

  test('variable → its value without a warning, in config show, and in a service if declared so', () => {
    const sources = sourcesOf({ env: { [variable]: text } });
    expect(setting(sources, name)).toEqual({ value, origin: 'environment', from: variable });
    expect(unknownVariables(sources.env)).toEqual([]);
    expect(runFlagsOf(sources)).toEqual(declared.service ? { [name]: text } : {});
    const isShownApart = name === 'context' || name === 'node';
    expect(shown(sources, name)).toEqual(
      isShownApart ? undefined : { name, value: value === true || text, origin: 'environment', from: variable },
    );
  });

  test('config file → its value if declared so, and BAD_CONFIG otherwise', () => {
    const settings = { [fileKey]: text };
    const read = () => parseConfig(JSON.stringify({ settings }), 'config.yaml');
    if (!declared.file) return expect(read).toThrow(expect.objectContaining({ code: 'BAD_CONFIG' }));
    expect(setting(sourcesOf({ config: read() }), name)).toMatchObject({ value, origin: 'config file' });
    const context = { name: 'prod', entry: { nodes: [], settings } };
    expect(setting(sourcesOf({ context }), name)).toMatchObject({ value, origin: 'context' });
  });

  test('not set → its default, which config show lists if the setting is common', () => {
    expect(setting(sourcesOf({}), name)).toMatchObject({ value: declared.default, origin: 'default' });
    expect(shown(sourcesOf({}), name)?.origin).toBe(declared.common && 'default');
  });
});

test.each(SETTINGS.filter(({ common }) => common))('config show: the default of $name → a valid value', (declared) => {
  const value = declared.type.parse(String(shown(sourcesOf({}), declared.name)?.value), declared.name);
  expect(value).toEqual(declared.name === 'output' ? 'plain' : declared.default);
});

test('config show: an agreed setting → its value, with a hint at the cluster only while it is not set', () => {
  const hint = expect.stringContaining('seq status -o wide') as string;
  expect(shown(sourcesOf({}), 'max-block-bytes')).toMatchObject({ value: '1MiB', origin: 'default', hint });
  expect(shown(sourcesOf({ env: { SEQ_MAX_BLOCK_BYTES: '2MiB' } }), 'max-block-bytes')).not.toHaveProperty('hint');
});

test('noColor and noInput of the config file → they apply on a terminal', () => {
  for (const stream of [process.stdin, process.stdout, process.stderr]) {
    const { isTTY } = stream;
    stream.isTTY = true;
    onTestFinished(() => void (stream.isTTY = isTTY));
  }
  const plain = sourcesOf({});
  const configured = sourcesOf({ config: { contexts: {}, settings: { noColor: true, noInput: true } } });
  expect([mayColour(plain), mayAsk(plain)]).toEqual([true, true]);
  expect([mayColour(configured), mayAsk(configured)]).toEqual([false, false]);
});

test('docs/SETTINGS.md is generated from the table', () =>
  expect(settingsPage()).toMatchFileSnapshot('../../../../docs/SETTINGS.md'));
