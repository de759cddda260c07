// The facts of a presence record: their text on the nodes is that of the releases, and only one file interprets it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { factOf, presenceRecord, type FactName } from '../../../../src/core/format/heartbeat/presence.js';

const BLANK = { id: 'a', role: 'leader', height: 0, version: '', url: '', pid: 0, configDigest: '' } as const;

test('presence: typed facts → the texts that the releases write, in the same order', () => {
  const facts = { ready: true, why: '', ttlMs: 3000, restMs: undefined, unreached: ['b', 'c'], draining: false };
  const { extra } = presenceRecord({ ...BLANK, facts: { ...facts, commitMs: 1.5, commitMaxMs: null } });
  expect(JSON.stringify(extra)).toBe(
    '{"ready":"yes","why":"","ttlMs":"3000","unreached":"b,c","draining":"no","commitMs":"1.50","commitMaxMs":""}',
  );
});

test.each<[FactName, string, unknown]>([
  ['ready', 'yes', true],
  ['ready', 'no', false],
  ['ready', 'perhaps', undefined],
  ['ttlMs', '3000', 3000],
  ['ttlMs', '0', undefined],
  ['ttlMs', '1.5', undefined],
  ['clockOffMs', '-20', -20],
  ['seenAtMs', '', undefined],
  ['storeFreeBytes', 'Infinity', undefined],
  ['format', '02', undefined],
  ['margin', 'sideways', undefined],
  ['unreached', 'b,c', ['b', 'c']],
  ['unreached', '', undefined],
  ['commitMs', '', undefined],
])('presence: %s is %j on a node → %j', (name, written, read) => {
  expect(factOf({ extra: { [name]: written } }, name)).toEqual(read);
});

test('presence: only the format and the wire touch the texts of a record', () => {
  const src = join(import.meta.dirname, '../../../../src');
  const touching = readdirSync(src, { recursive: true })
    .map(String)
    .filter((file) => /\.tsx?$/.test(file) && /\bextra\??[[.]/.test(readFileSync(join(src, file), 'utf8')));
  expect(touching.sort()).toEqual(['adapters/redis/wire/presence-record.ts', 'core/format/heartbeat/presence.ts']);
});
