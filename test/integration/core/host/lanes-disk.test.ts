// @module-tag slow
// The one disk under all lanes of a process hangs, is full, or changes a bit. Real processes on real servers.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { LaneStores } from '../../../../src/adapters/store/lane-stores.js';
import { hangDisk, mayHang } from '../../../../src/lab/chaos/faults/hung-disk.js';
import { startLab, type Lab } from '../../../support/lab.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
const LANES = ['busy', 'resting'];
const running: SequencerProcess[] = [];
let lab: Lab;

/** The disk is in a namespace of the process, and ends with it. */
const onDisk = (size: string) => ['unshare', '-m', 'sh', '-c', 'mount -t tmpfs -o size=$0 t /mnt && exec "$@"', size];
const mayMount = spawnSync('env', [...onDisk('8m'), 'true']).status === 0;

const nodeFlags = () => [...lab.nodeFlags.flatMap((flag) => ['--node', flag]), '--node-timeout', '1s'];

function start(id: string, { priority = 0, store = `${home}/${id}`, before = [] as string[] } = {}): SequencerProcess {
  const args = `--id ${id} --priority ${priority} --lanes * --http 127.0.0.1:0 --ttl 2s --block-time 300ms --eager`;
  const one = startSequencer(home, [...args.split(' '), '--store', store, ...nodeFlags()], {
    before,
    env: { SEQ_VOLATILE_STORE: 'ignore' },
  });
  running.push(one);
  return one;
}
const leadsAll = (one: SequencerProcess) =>
  eventually(async () => {
    const lanes = LANES.map(() => ({ role: 'leader' }));
    expect(await (await fetch(`${await one.url()}/v1/lanes`)).json()).toMatchObject({ lanes });
  });
const submit = (one: SequencerProcess, key: string, body = key) =>
  eventually(async () => {
    const request = { method: 'POST', headers: { 'idempotency-key': key }, body };
    expect((await fetch(`${await one.url()}/v1/lanes/busy/submit`, request)).status).toBe(200);
  });

beforeAll(async () => {
  lab = await startLab({ nodes: 3, sequencers: 1, ttlMs: 2000, blockTimeMs: 300 });
  await lab.waitForLeader();
  expect((await runSeq(home, ['lane', 'add', ...LANES, ...nodeFlags()])).code).toBe(0);
}, 300_000);
afterEach(async () => {
  for (const one of running.splice(0)) await one.stop();
});
afterAll(async () => lab?.close());

test.skipIf(!mayMount)('run --lanes: its disk fills up → it ends and says why, and another leads', async () => {
  const a = start('full', { store: '/mnt', before: onDisk('8m') });
  const b = start('spare', { priority: 1 });
  await leadsAll(a);
  expect(() => writeFileSync(`/proc/${a.pid}/root/mnt/filler`, Buffer.alloc(8 << 20))).toThrow(/ENOSPC/);
  await submit(b, 'large', 'x'.repeat(300_000));
  expect(await a.ended).toBe(74);
  await a.line(/^stopped: .*STORE_WRITE_FAILED/);
  expect(JSON.stringify(a.lines())).not.toMatch(/cannot write[^"]*other lanes are not affected/);
  await leadsAll(b);
});

test('run --lanes: the newest block of one lane is damaged → the log has cause and remedy', async () => {
  const first = start('flip');
  await submit(first, 'flipped');
  first.child.kill('SIGKILL');
  await first.ended;
  // This moves the newest blocks from the journal into lanes.mdb. An empty one may have followed the item's.
  const stores = await LaneStores.open(`${home}/flip`);
  const hash = Buffer.from(stores.folder().chainOf('busy')!.head().hash, 'hex');
  await stores.close();
  const path = `${home}/flip/lanes.mdb`;
  const file = readFileSync(path);
  for (let at = file.indexOf(hash); at >= 0; at = file.indexOf(hash, at + 1)) file[at]! ^= 1;
  writeFileSync(path, file);
  const again = start('flip');
  expect(await again.line(/^busy: .*does not match its hash.*STORE_UNREADABLE/)).toMatchObject({
    next: expect.arrayContaining([`mv ${home}/flip ${home}/flip.damaged`]) as unknown,
  });
  await again.line(/^resting: promoting → leader/);
});

test.skipIf(!mayHang())('run --lanes: its disk hangs → a lane that rests leaves it too, and comes back', async () => {
  const a = start('hung');
  const b = start('well', { priority: 1 });
  await leadsAll(a);
  const disk = await hangDisk(a.pid);
  try {
    await submit(b, 'hangs');
    await leadsAll(b);
    expect((await fetch(`${await a.url()}/leader`)).status).toBe(503);
    await disk.heal();
    await leadsAll(a);
  } finally {
    await disk.release();
  }
});

test.skipIf(!mayMount).each(['--lane', '--lanes'])('run %s: room for the lock alone → 78, no crash', async (flag) => {
  const one = startSequencer(home, [flag, 'busy', '--store', '/mnt', ...nodeFlags()], {
    before: onDisk('8k'),
    env: { SEQ_VOLATILE_STORE: 'ignore' },
  });
  running.push(one);
  expect(await one.ended).toBe(78);
  await eventually(async () => expect(one.stderr()).toContain('free up disk space for /mnt'));
});
