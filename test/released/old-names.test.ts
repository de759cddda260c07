// @module-tag slow
// An old name has the value of its new name. surface.test.ts shows only that it is there.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { FIRST } from '../../scripts/releases.mjs';
import { itemWithOldFields, withOldFields, withOldMetrics } from '../../src/core/format/versions/old-names.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import { readData, unpack, type ClusterData } from './data.js';

test.each([
  [
    'status',
    { sequencers: [{ lag: null, retentionWhy: 'full' }] },
    { sequencers: [{ lagBlocks: null, windowWhy: 'full' }] },
  ],
  ['stepdown', { candidates: [{ lag: 3 }] }, { candidates: [{ lag: 3, lagBlocks: 3 }] }],
  ['history', { terms: [{ leader: 'a', blocks: 2 }] }, { tenures: [{ holder: 'a', blocks: 2 }] }],
  ['doctor', { nodesChecked: 3, findings: [{ fix: 'x' }] }, { nodesExamined: 3, findings: [{ mend: 'x' }] }],
  ['chaos', { counts: { terms: 4 } }, { counts: { terms: 4, tenures: 4 } }],
  ['lab.demo', { comparison: { unexpected: 1 } }, { comparison: { foreign: 1 } }],
])('old names: the data of %s → each old field has the value of the new one', (kind, data, old) => {
  expect(withOldFields(kind, data)).toMatchObject(old);
  expect(withOldFields(kind, data)).toMatchObject(data);
  expect(withOldFields(kind, null)).toBeNull();
  expect(withOldFields(kind, { other: null })).toStrictEqual({ other: null });
});

test('old names: a line of ndjson → the old fields of its list', () => {
  expect(itemWithOldFields('history', { leader: 'a' })).toEqual({ leader: 'a', holder: 'a' });
  expect(itemWithOldFields('node.list', { lag: 1 })).toEqual({ lag: 1 });
});

test('old names: gauges in seconds → the same in milliseconds, with their labels', () => {
  const page = withOldMetrics('seq_lease_seconds{cluster="a"} 2.968\nseq_loop_age_seconds 0.007\n');
  expect(page).toContain('# TYPE seq_lease_ms gauge\nseq_lease_ms{cluster="a"} 2968\n');
  expect(page).toContain('\nseq_loop_age_ms 7\n');
  expect(withOldMetrics('seq_ready 1\n')).toBe('seq_ready 1\n');
});

describe('old names: in the program', () => {
  const home = newHome();
  const seq = (line: string) => runSeq(home, line.split(' '));
  beforeAll(() => unpack(FIRST, 'default-lane', home, [[readData<ClusterData>(FIRST, 'default-lane').home, home]]));

  test('explain knows an old code, and its table does not list it', async () => {
    expect((await seq('explain CORRUPT')).stdout).toMatch(/^CORRUPT .*\n.*its name is DAMAGED/);
    expect((await seq('explain WINDOW_LOST')).stdout).toContain('its name is RETENTION_LOST');
    expect((await seq('explain')).stdout).not.toMatch(/^(CORRUPT|WINDOW_LOST)\b/m);
  });

  test('--fields takes an old name, in JSON and for a column; a table shows the new one', async () => {
    const history = 'history --from-bundle cluster.seqb';
    const { data } = JSON.parse((await seq(`${history} -o json --fields tenures.holder`)).stdout);
    expect(data.tenures).toContainEqual({ holder: 'seq-a' });
    expect((await seq(`${history} -o csv --fields holder`)).stdout).toMatch(/^leader\r?\nseq-a/);
    expect((await seq(`${history} -o wide`)).stdout).not.toMatch(/holder|tenure/i);
  });

  test('the schemas mark old fields as deprecated', () => {
    const { properties } = JSON.parse(readFileSync(join(root, 'schemas', 'history.json'), 'utf8'));
    expect([properties.tenures.deprecated, properties.terms.deprecated]).toEqual([true, undefined]);
  });

  test('the exports of the first release do what they did', async () => {
    const api = await import(pathToFileURL(join(root, 'dist', 'index.js')).href);
    const [block] = readData<ClusterData>(FIRST, 'default-lane').lanes[0]!.blocks;
    expect(api.blockHash({ ...block, data: Buffer.from(block!.data, 'base64') })).toBe(block!.hash);
    expect(api.DEFAULT_TIMING).toMatchObject({ ttlMs: 3000, blockTimeMs: 1000, retryMs: 200, pollMs: 500 });
    expect([api.quorumOf(5), api.usableLeaseMs(3000), api.EXIT.noQuorum]).toEqual([3, 2968, 69]);
    expect(() => api.checkTiming({ ...api.DEFAULT_TIMING, ttlMs: 1 })).toThrow(api.SeqError);
    const parts = { code: 'MINE', exit: 1, message: 'm', why: 'w', changed: 'nothing', next: ['try again'] };
    expect(new api.SeqError(parts)).toMatchObject(parts);
  });
});
