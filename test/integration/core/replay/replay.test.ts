// @module-tag slow
// `seq replay` on stores and backups that the test writes, with real children.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { snapshotFolder } from '../../../../src/adapters/snapshot/folder.js';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { encodeExec, itemDigest } from '../../../../src/core/format/chain/items.js';
import { hashResults } from '../../../../src/core/format/chain/state-history.js';
import { ChainMaker, text } from '../../../support/states/blocks.js';
import { openStore } from '../../../support/store/open-store.js';
import { schemaProblems } from '../../../support/schemas.js';
import { newHome, runSeq, type RunOptions } from '../../../support/spawn-seq.js';

const HEAD = 200;
const CHAIN = { cluster: 'c1', lane: 'sum' };
/** Counts items. Its argument is code that runs before each reply, and may change it. */
const CHILD = `const fs = require('fs'), say = (reply) => fs.writeSync(1, JSON.stringify(reply) + '\\n');
let total = 0;
say({ type: 'hello', protocol: 2, version: 'new', features: ['snapshot'] });
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { type, lane, height, snapshot, path, items = [0, 1] } = JSON.parse(line);
  if (type === 'snapshot') fs.writeFileSync(path + '/total', String(total));
  if (type === 'open') total = snapshot ? Number(fs.readFileSync(snapshot.path + '/total')) : 0;
  let reply = type === 'open' ? { type: 'opened', lane, height: snapshot?.height ?? 0 }
    : type === 'snapshot' ? { type: 'snapshotted', lane }
    : { type: 'ack', lane, results: items.map(() => ++total), state: String(total) };
  eval(process.argv[1]);
  if (reply) say(reply);
});`;

/** Every tenth block is empty, unless a child makes them. The others have two items. Snapshots are at 51 and 151. */
async function makeStore(
  options: {
    exec?: boolean;
    first?: number;
    dir?: string;
    lane?: string;
    wakeAt?: number;
    snapshots?: number[];
    savedDigest?: string;
    ofEmpty?: Record<number, string>;
  } = {},
): Promise<string> {
  const { dir = newHome(), lane = CHAIN.lane, wakeAt, snapshots = [51, 151] } = options;
  const store = await openStore({ dir, ...CHAIN, lane, keepItems: 2 });
  const chain = new ChainMaker(CHAIN.cluster, lane);
  const writes: Promise<unknown>[] = [];
  let total = 0;
  for (let height = 1; height <= HEAD; height++) {
    const items =
      height % 10 === 0 && !options.exec ? [] : ['a', 'b'].map((key) => ({ key: key + height, data: text('x') }));
    const taken = items.map(({ key, data }) => ({ key, digest: itemDigest(data) }));
    const block = chain.block(options.exec ? encodeExec(taken, text('own')) : items);
    const { hash } = block;
    writes.push(store.append(block));
    const results = hashResults(items.map(() => String(++total)));
    if (items.length > 0 && lane !== '')
      store.history.keep({
        height,
        hash,
        digest: String(total),
        results,
        version: 'old',
        wakeAt: height >= 88 ? wakeAt : undefined,
      });
    const digest = options.ofEmpty?.[height];
    if (digest !== undefined) store.history.keep({ height, hash, digest, version: 'old' });
    if (!snapshots.includes(height)) continue;
    const draft = await snapshotFolder(dir, { ...CHAIN, lane }).draft();
    writeFileSync(join(draft.path, 'total'), String(total));
    const about = { height, hash, by: 'seq-a', version: 'old', state: options.savedDigest };
    await draft.publish(about);
  }
  await Promise.all(writes);
  store.history.note({ agreed: HEAD, disputed: false, revision: 0 });
  if (options.first) await store.trim(options.first);
  await store.close();
  return dir;
}

async function replay(flags: string[], change = '', options: RunOptions = {}) {
  const child = [process.execPath, '-e', CHILD, change];
  const ran = await runSeq(newHome(), ['replay', '-o', 'json', ...flags, '--', ...child], options);
  const document = JSON.parse(ran.stdout);
  expect(schemaProblems(document)).toEqual([]);
  return { code: ran.code, stderr: ran.stderr, ...document };
}

let store: string;
beforeAll(async () => void (store = await makeStore()));

describe('replay', () => {
  const keys = ['a77', 'b77'];
  const snapshot = '--from-snapshot';
  test.each<[string, string[], string, number, object]>([
    ['the same logic', [], '', 0, { version: 'new', heightTo: '200', compared: { digests: 180, results: 180 } }],
    [
      'another digest',
      [],
      'if (height >= 77) reply.state = "x"',
      1,
      {
        firstDifferent: { height: '77', keys, recorded: { version: 'old' }, replayed: { version: 'new', digest: 'x' } },
      },
    ],
    [
      'another result, and no digests',
      [],
      'delete reply.state; if (height === 77) reply.results[1] = 0',
      1,
      { heightTo: '76', firstDifferent: { height: '77', differs: ['results'] }, compared: { digests: 0 } },
    ],
    ['a difference above --to', ['--to', '76'], 'if (height >= 77) reply.state = "x"', 0, { heightTo: '76' }],
    ['a crash', [], 'if (height === 77) process.exit(3)', 1, { failedAt: { height: '77', doing: 'block', keys } }],
    ['failed', [], 'if (height === 77) reply.type = "failed"', 1, { failedAt: { height: '77' } }],
    ['a broken save', [], 'if (path) reply.type = "failed"', 1, { failedAt: { height: '200', doing: 'save' } }],
    ['a crash after the last ack', [], 'if (height === 199) { say(reply); process.exit(1) }', 1, { failedAt: {} }],
    ['a stray line', [], 'if (height === 77) say("oops")', 1, { failedAt: { height: '77' } }],
    ['a state beyond the chain', [], 'reply.height = 999', 1, { failedAt: { height: '0', doing: 'start' } }],
    ['a state of its own', [], 'if (!height) { reply.height = 9; total = 18 }', 0, { heightFrom: '10' }],
    ['the newest snapshot', [snapshot], '', 0, { snapshotHeight: '151', heightFrom: '152' }],
    ['--to at a snapshot', [snapshot, '--to', '151'], '', 0, { snapshotHeight: '51', heightTo: '151' }],
    ['one declined', [snapshot], 'reply.declined = snapshot?.height > 99', 0, { snapshotHeight: '51' }],
    ['all declined', [snapshot], 'reply.declined = snapshot?.version === "old"', 0, { heightFrom: '1' }],
    ['a sound load', [snapshot], 'reply.state = String(total)', 0, { compared: { digests: 45, results: 44 } }],
    ['a lossy load', [snapshot], 'if (snapshot) reply.state = "x"', 1, { firstDifferent: { height: '151', keys: [] } }],
    ['a crash at a snapshot', [snapshot], 'process.exit(1)', 1, { failedAt: { height: '151', doing: 'snapshot' } }],
  ])('replay: %s', async (_, flags, change, code, data) => {
    expect(await replay(['--store', store, ...flags], change)).toMatchObject({ code, data });
  });

  test('replay: the trial snapshot → is removed, and without a folder for it there is a warning', async () => {
    const folder = newHome();
    const replayIn = (TMPDIR: string) => replay(['--store', store], '', { env: { TMPDIR } });
    expect(await replayIn(folder)).toMatchObject({ code: 0, warnings: [] });
    expect(readdirSync(folder).filter((name) => name.startsWith('seq-replay-'))).toEqual([]);
    writeFileSync(join(folder, 'file'), '');
    const warnings = [expect.stringContaining('set TMPDIR')];
    expect(await replayIn(join(folder, 'file'))).toMatchObject({ code: 0, warnings });
  });

  test.each([
    [[], 'if (path) reply.declined = JSON.parse(line).trial', 'declines the test snapshot'],
    [['--lanes', 'sum,s*,tt-*'], '', 'tt-* in --lanes matches no lane'],
  ])('replay %j %s → passes with the warning "%s"', async (flags, change, warning) => {
    const ran = await replay(['--store', store, ...flags], change);
    expect(ran).toMatchObject({ code: 0, warnings: [expect.stringContaining(warning)] });
  });

  test.each([
    ['all are declined', [], 'reply.declined = snapshot?.version === "old"', /it declined every one/],
    ['none is below --to', ['--to', '9'], '', /has no usable one$/],
  ])(
    'replay --from-snapshot: %s → the warning gives that reason, and blames no feature',
    async (_, flags, change, why) => {
      const { warnings } = await replay(['--store', store, snapshot, ...flags], change);
      expect(warnings).toContainEqual(expect.stringMatching(why));
      expect(warnings).not.toContainEqual(expect.stringContaining('feature'));
    },
  );

  test.each<[string, Record<number, string>, string, object]>([
    ['the same state', { 200: '360' }, '', { code: 0, warnings: [] }],
    ['another state', { 200: 'x' }, '', { code: 1, data: { heightTo: '199', firstDifferent: { height: '200' } } }],
    ['another state, but later blocks agree', { 190: 'x' }, '', { code: 0 }],
    [
      'a digest, and it has none',
      { 200: 'x' },
      'delete reply.state',
      {
        code: 0,
        warnings: [
          expect.stringContaining('did not check the empty blocks from height 200 on'),
          expect.stringContaining('from block 1 on'),
        ],
      },
    ],
  ])('replay: a child skips an empty block whose record has %s', async (_, ofEmpty, change, expected) => {
    expect(await replay(['--store', await makeStore({ ofEmpty })], change)).toMatchObject(expected);
  });

  test('replay: a child drops a wish for a block → 0, and the block is named', async () => {
    const ran = await replay(['--store', await makeStore({ wakeAt: 5 })]);
    expect(ran).toMatchObject({ code: 0, warnings: [expect.stringMatching(/after block 88, .*wakeAt 5/)] });
  });

  test('replay: a child that says nothing to compare → UNKNOWN, which only a flag lets pass', async () => {
    const change = 'delete reply.state; delete reply.results';
    const data = { verdict: 'UNKNOWN', reasonCode: 'NOT_COMPARED', compared: { blocks: 0 } };
    expect(await replay(['--store', store], change)).toMatchObject({ code: 3, data });
    expect(await replay(['--store', store, '--allow-uncompared'], change)).toMatchObject({ code: 0, data });
    expect(await replay(['--store', store, '--allow-uncompared'], 'process.exit(1)')).toMatchObject({ code: 1 });
  });

  test('replay: a producing child → gets the data of every block', async () => {
    const ran = await replay(['--store', await makeStore({ exec: true })], 'if (height === 80) throw Error(line)');
    expect(ran).toMatchObject({ data: { compared: { blocks: 79 }, failedAt: { height: '80', keys: ['a80', 'b80'] } } });
    expect(ran.stderr).toContain(`"data":"${btoa('own')}"`);
  });

  test('replay: a damaged snapshot, a child that writes into the next → the store is as it was', async () => {
    const dir = newHome();
    cpSync(store, dir, { recursive: true });
    const folder = snapshotFolder(dir, CHAIN);
    const [newest, older] = await folder.list();
    writeFileSync(join(folder.pathOf(newest!), 'total'), '000');
    const before = readFileSync(join(dir, 'lanes.mdb'));
    const scratch = newHome();
    const change = 'if (snapshot) fs.rmSync(snapshot.path + "/total")';
    const ran = await replay(['--store', dir, snapshot], change, { env: { TMPDIR: scratch } });
    expect(ran).toMatchObject({ code: 0, data: { snapshotHeight: '51' }, warnings: [expect.stringContaining('151')] });
    expect(await folder.prove(older!)).toMatchObject({ height: 51 });
    expect(await folder.list()).toEqual([newest, older]);
    expect(readFileSync(join(dir, 'lanes.mdb')).equals(before)).toBe(true);
    expect(readdirSync(scratch)).toEqual([]);
  });

  test('replay: a backup → its snapshot and its blocks are used', async () => {
    const backup = join(newHome(), 'backup');
    expect((await runSeq(newHome(), ['backup', 'create', backup, '--store', store])).code).toBe(0);
    const ran = await replay(['--backup', backup, '--lane', 'sum', snapshot], 'if (height === 177) process.exit(1)');
    expect(ran.data).toMatchObject({ snapshotHeight: '151', failedAt: { height: '177', keys: ['a177', 'b177'] } });
  });

  test.each(['--store', '--backup'])(
    'replay %s of a fleet → every lane that matches, also after a bad one',
    async (flag) => {
      const dir = newHome();
      for (const lane of ['', 't-1', 't-2', 't-3', 'u']) await makeStore({ dir, lane });
      const source = [flag, flag === '--store' ? dir : join(newHome(), 'backup')];
      if (flag === '--backup') await runSeq(newHome(), ['backup', 'create', source[1]!, '--store', dir]);
      const change = 'if (lane === "t-2" && height === 77) process.exit(1)';
      expect(await replay(source, change)).toMatchObject({ code: 1, data: { lane: 't-2', lanesPassed: 3 } });
      expect(await replay([...source, '--lane', '_default'], change)).toMatchObject({ code: 3 });
      expect(await replay([...source, '--lanes', '*'], change)).toMatchObject({
        code: 1,
        data: {
          lane: 't-2',
          lanesPassed: 3,
          failedAt: { height: '77' },
          lanes: ['passed', 'failed', 'passed', 'passed'].map((result) => ({ result, retained: 200 })),
        },
      });
      // The backup of a store without a cluster's settings has the first layout, which keeps no history.
      expect(await replay([...source, '--lanes', 't-*', snapshot], change)).toMatchObject({
        code: flag === '--store' ? 0 : 3,
        data: { lane: null, lanesPassed: 3, compared: { blocks: flag === '--store' ? 3 * 44 : 0 } },
      });
    },
  );

  test.each([
    ['', { snapshotHeight: '121', blocks: { retained: 101, replayed: 79 }, compared: { blocks: 71 } }],
    ['reply.declined = snapshot?.height === 121', { snapshotHeight: '151', blocks: { replayed: 49 } }],
  ])('replay: a trimmed store → from the oldest usable snapshot (%s)', async (change, data) => {
    const dir = await makeStore({ first: 100, snapshots: [51, 121, 151, 181] });
    expect(await replay(['--store', dir], change)).toMatchObject({ code: 0, data });
  });

  test("replay --lanes '*' → the default lane too, if it has had a child", async () => {
    const dir = newHome();
    for (const lane of ['', 't-1']) await makeStore({ dir, lane });
    const stores = await LaneStores.open(dir);
    await stores.noteChild('', true);
    await stores.close();
    const ran = await replay(['--store', dir, '--lanes', '*'], 'if (lane !== "t-1" && height === 77) process.exit(1)');
    expect(ran).toMatchObject({ code: 1, data: { lanes: [{ lane: '', result: 'failed' }, { result: 'passed' }] } });
  });

  test('replay --lanes: removed, missing and unreadable lanes → each is reported, and the others are replayed', async () => {
    const dir = newHome();
    for (const lane of ['', 't-1', 't-2']) await makeStore({ dir, lane });
    await makeStore({ dir, lane: 'u', first: 100, snapshots: [] });
    const states = { 't-1': 'removed', 't-2': 'open', 't-3': 'open', u: 'open' };
    const entries = Object.entries(states).map(([name, state]) => ({ name, text: `1 ${state} ab at=1 by=me` }));
    const stores = await LaneStores.open(dir);
    await stores.keepRegistry({ cluster: 'c1.1', entries });
    await stores.close();
    const change = 'if (lane === "t-1") process.exit(1)';
    expect(await replay(['--store', dir, '--lanes', 't-*'], change)).toMatchObject({
      code: 0,
      data: {
        lanesPassed: 1,
        lanes: [{ result: 'removed' }, { result: 'passed', compared: 180 }, { result: 'missing' }],
      },
      warnings: [expect.stringContaining('lacks 1 lane')],
    });
    expect(await replay(['--store', dir, '--lanes', '*'], change)).toMatchObject({
      error: { code: 'BLOCK_TRIMMED', why: expect.stringContaining('1 of 4 lanes passed') },
    });
    const never = await runSeq(newHome(), ['replay', '-o', 'json', '--store', dir, '--lanes', '*', '--', 'false']);
    expect([never.code, JSON.parse(never.stdout).data.lanes.at(-1).result]).toEqual([1, 'not-run']);
  });

  test('replay: a trimmed store whose snapshot is damaged → the error names the damage', async () => {
    const dir = await makeStore({ first: 100, snapshots: [151] });
    const folder = snapshotFolder(dir, CHAIN);
    for (const id of await folder.list()) writeFileSync(join(folder.pathOf(id), 'total'), 'x');
    const { error } = await replay(['--store', dir, snapshot]);
    expect(error).toMatchObject({
      code: 'BLOCK_TRIMMED',
      why: expect.stringContaining('the snapshot at block 151 is damaged'),
      advice: [expect.stringContaining("another sequencer's store")],
    });
  });

  test.each([
    ['saved', '--trust-state may have replaced that history'],
    ['other', 'this build loses or changes data'],
  ])('replay: a snapshot that differs from history loads to the %s digest → %s', async (digest, hint) => {
    const dir = await makeStore({ savedDigest: 'saved' });
    const ran = await replay(['--store', dir, snapshot], `reply.state = '${digest}'`);
    expect(ran).toMatchObject({ code: 1, data: { firstDifferent: { height: '151' } } });
    expect(ran.data.advice[0]).toContain(hint);
  });

  test('replay: SIGINT → the child is ended', async () => {
    const change = 'if (height) reply = null; if (height === 1) console.error(process.pid); setInterval(() => {}, 999)';
    const during: RunOptions['during'] = (seq) => void seq.stderr!.once('data', () => seq.kill('SIGINT'));
    const ran = await replay(['--store', store], change, { during });
    expect(ran.error).toMatchObject({ code: 'INTERRUPTED', changed: 'nothing' });
    expect(existsSync(`/proc/${/child: (\d+)/.exec(ran.stderr)![1]}`)).toBe(false);
  });

  test.each([
    [['--to', '201'], 66, 'HEIGHT_NOT_FOUND'],
    [['--lane', 'other'], 66, 'STORE_NOT_FOUND'],
    [['--lanes', 'other-*'], 66, 'LANE_NOT_FOUND'],
    [['--lanes', 'sum,other'], 66, 'LANE_NOT_FOUND'],
    [['--backup', 'too'], 64, 'USAGE'],
  ])('replay: %j → exit %i, %s', async (flags, code, error) => {
    expect(await replay(['--store', store, ...flags])).toMatchObject({ code, error: { code: error } });
  });
});

test.each([
  ['up to block 128', 'height > 128', [expect.stringContaining('no state digest was compared from block 129 on')]],
  ['of the last item alone', 'height < 199', []],
])('replay: the child gives digests %s → the blocks after the last one are named', async (_, without, warnings) => {
  expect(await replay(['--store', store], `if (${without}) delete reply.state`)).toMatchObject({ code: 0, warnings });
});

describe('replay from a snapshot that only an empty block follows', () => {
  test.each([
    [[], 3],
    [['--lanes', '*'], 3],
    [['--to', '199'], 0],
  ])('%j → exit %i', async (flags, code) => {
    const dir = await makeStore({ snapshots: [151, 199] });
    const ran = await replay(['--store', dir, '--from-snapshot', ...flags], 'reply.state = String(total)');
    expect(ran).toMatchObject({ code, data: { reasonCode: code === 0 ? 'OK' : 'NOT_COMPARED' } });
  });
});
