// A value in the config file, a variable or an argument means what was typed, or is refused by name.
import { describe, expect, test } from 'vitest';
import { parseConfig } from '../../../../src/cli/config/schema.js';
import { setting } from '../../../../src/cli/config/settings.js';
import { checkFileVariables } from '../../../../src/cli/config/variables.js';
import { checkPathFlags } from '../../../../src/cli/support/flags/path-value.js';

const settingsOf = (line: string): unknown => parseConfig(`settings:\n  ${line}\n`, 'config.yaml').settings;

describe('config file', () => {
  test.each([
    ['id: 007', 'settings.id'],
    ['id: 1e3', 'settings.id'],
    ['id: True', 'settings.id'],
    ['id: 12345678901234567890', 'settings.id'],
    ['group: 0x10', 'settings.group'],
    ['store: 2024.10', 'settings.store'],
    ['keep: 10.000', 'settings.keep'],
    ['backup: ~', 'settings.backup'],
    ['backup: ~/seq', 'settings.backup'],
    ['httpTokenFile: ~/token', 'settings.httpTokenFile'],
    ['store: |\n    /srv/seq', 'settings.store'],
    ['store: !env STORE', 'line 2'],
    ['leaseKey: caf\ufffd', 'settings.leaseKey'],
  ])('%j → refused', (line, place) => {
    expect(() => settingsOf(line)).toThrow(place);
  });

  test.each([
    ['id: "007"', { id: '007' }],
    ['id: 7', { id: 7 }],
    ['id: no', { id: 'no' }],
    ['eager: True', { eager: true }],
    ['retainBlocks: 1e6', { retainBlocks: 1_000_000 }],
    ['retainBlocks: 010', { retainBlocks: 10 }],
    ['store: /srv/seq # caf\ufffd', { store: '/srv/seq' }],
  ])('%j → %j', (line, settings) => {
    expect(settingsOf(line)).toEqual(settings);
  });

  test.each([
    ['contexts:\n  01: { nodes: [{ url: "redis://a" }] }', 'contexts.01'],
    ['contexts:\n  a: { passwordFile: ~/p, nodes: [{ url: "redis://a" }] }', 'contexts.a.passwordFile'],
    ['contexts:\n  a: { nodes: [{ url: "redis://a", tls: { ca: $HOME/ca } }] }', 'contexts.a.nodes.0.tls.ca'],
    ['%YAML 1.1\n---\nsettings: { retainBlocks: 010 }', 'settings.retainBlocks'],
    ['settings: { priority: &n 007, id: *n }', 'settings.id'],
  ])('%j → refused', (text, place) => {
    expect(() => parseConfig(text, 'config.yaml')).toThrow(place);
  });
});

describe.each([
  ['store', 'DIR'],
  ['backup', 'TARGET'],
  ['http-token-file', 'FILE'],
  ['http-cert', 'FILE'],
  ['http-key', 'FILE'],
  ['http-ca', 'FILE'],
  ['http-client-ca', 'FILE'],
] as const)('%s', (name, helpValue) => {
  const variable = `SEQ_${name.toUpperCase().replaceAll('-', '_')}`;
  const fromVariable = (value: string): string =>
    setting({ flags: {}, env: { [variable]: value }, config: null, configPath: '', context: null }, name).value;
  const checkFlag = (value: string): void => checkPathFlags({ [name]: { helpValue } }, { [name]: value });

  test.each(['~/seq', '~me', '$HOME/seq', '/srv/${HOST}', '%h/seq', '"/srv/seq"', '/srv/seq\r', '/srv/seq # main'])(
    '%j → refused',
    (value) => {
      expect(() => fromVariable(value)).toThrow(variable);
      expect(() => checkFlag(value)).toThrow(`--${name}`);
    },
  );

  test.each(['/srv/seq', 'data', './~/seq', '/mnt/my disk #2/ü', "/srv/o'brien", '/mnt/c$/seq'])(
    '%j → kept',
    (value) => {
      checkFlag(value);
      expect(fromVariable(value)).toBe(value);
    },
  );
});

test.each(['SEQ_PASSWORD_FILE', 'SEQ_PASSWORD_FILE_2', 'SEQ_TLS_CA', 'SEQ_TLS_CERT', 'SEQ_TLS_KEY_3'])(
  '%s=~/file → refused',
  (name) => {
    expect(() => checkFileVariables({ [name]: '~/file' })).toThrow(`${name}: "~/file"`);
  },
);

test('a password in place of its file → refused, and not shown', () => {
  expect(() => checkFileVariables({ SEQ_PASSWORD_FILE: '~hunter2' })).toThrow('SEQ_PASSWORD_FILE: "***"');
});

test.each(['', 's3://bucket/store'])('--store %j → refused', (store) => {
  expect(() => checkPathFlags({ store: { helpValue: 'DIR' } }, { store })).toThrow('--store');
});
