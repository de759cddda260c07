// The table of lane settings: the stored text of the releases, and every path that a numeric setting takes.
import { expect, test } from 'vitest';
import { readGivenAgreedSettings } from '../../../../src/cli/run/given-agreed-settings.js';
import { declarationOf } from '../../../../src/cli/support/flags/settings-table.js';
import { formatSettingValue } from '../../../../src/core/text/setting-text.js';
import { changeOfRequest } from '../../../../src/core/nodes/records/requests.js';
import {
  DEFAULT_AGREED,
  parseSettings,
  settingsText,
  withSettings,
} from '../../../../src/core/protocol/configuration.js';
import { NUMERIC_SETTINGS } from '../../../../src/core/protocol/lane-settings.js';
import { settingsFrom } from '../../../../src/core/protocol/open-settings.js';

const REQUIRED = 'dedup-ms=86400000 dedup-items=1000000 max-block=1048576';

function requested(settings: object): unknown {
  return changeOfRequest({
    id: 'r',
    kind: 'set',
    to: '',
    plan: JSON.stringify({ settings }),
    by: '',
    reason: '',
    epoch: 1,
  });
}

test.each([
  REQUIRED,
  `${REQUIRED} producer=batch:seq/items/1 open=dedup-ms,max-block format=3 fence=17@5 auto-recover=on lossless=1-2 ` +
    'began=2:9:ab lossless-from=1-2:5 freeze=5:9:ann%40ops:a%20b of-a-newer-release=x',
])('stored text is written back unchanged: %s', (text) => {
  expect(settingsText(parseSettings(text)!)).toBe(text);
});

test.each([
  ['a | format=2 : 100% @x', 'a | format=2 : 100% @x'],
  ['two\nlines\ud800', 'two lines '],
  ['語'.repeat(5000), '語'.repeat(85)],
])('the reason of a freeze survives the stored text, case %#', (reason, stored) => {
  const freeze = { sinceMs: 1e14, untilMs: 2e14, by: reason, reason };
  expect(parseSettings(settingsText(withSettings(DEFAULT_AGREED, { freeze })))?.freeze?.reason).toBe(stored);
});

test('a first configuration without chosen values → the text that every release writes', () => {
  const settings = { ...settingsFrom({}), level: 1, autoRecover: false };
  expect(settingsText(settings)).toBe(`${REQUIRED} open=dedup-ms,dedup-items,max-block`);
});

test.each(NUMERIC_SETTINGS)('--$flag: a value in range goes from the flag to the stored text', (setting) => {
  const { name, flag, min, max } = setting;
  for (const value of [min, min + 1, setting.default, max]) {
    const settings = { [name]: value };
    expect(declarationOf(flag).type.parse(formatSettingValue(setting, value), flag)).toBe(value);
    expect(requested(settings)).toEqual({ kind: 'set', settings });
    expect(parseSettings(settingsText(withSettings(DEFAULT_AGREED, settings)))).toMatchObject(settings);
  }
  for (const value of [min - 1, min + 0.5, max + 1]) {
    expect(requested({ [name]: value })).toBeNull();
    expect(parseSettings(settingsText({ ...DEFAULT_AGREED, [name]: value }))).toBeNull();
  }
});

test.each([
  { ofNewerRelease: 1 },
  { fence: '5' },
  { producer: 'two words' },
  { autoRecover: 'on' },
  { level: 99 },
  { freeze: { untilMs: 5 } },
])('a request that also has %j → refused as a whole', (more) =>
  expect(requested({ dedupItems: 5, ...more })).toBeNull(),
);

test.each(['run', 'cluster init', 'cluster set'])('%s with a value out of range → its own help is next', (command) => {
  const sources = { flags: { 'max-block-bytes': 1 }, env: {}, config: null, configPath: '', context: null };
  expect(() => readGivenAgreedSettings(command, sources)).toThrow(
    expect.objectContaining({ code: 'BAD_BLOCK_SIZE', steps: [expect.objectContaining({ command })] }),
  );
});
