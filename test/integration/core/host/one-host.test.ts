// @module-tag slow
// A lane is the same lane whether `seq run` names it with --lane or finds it with --lanes: its chain, its settings and
// its rest. Real servers and processes.
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { startLab, type Lab } from '../../../support/lab.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
let lab: Lab;
const running: SequencerProcess[] = [];

interface Status {
  role: string;
  height: number;
  leaseMs: number;
  limits: { maxBlockBytes: number };
}

const nodeFlags = () => [...lab.nodeFlags.flatMap((flag) => ['--node', flag]), '--node-timeout', '500ms'];
const seq = (...args: string[]) => runSeq(home, [...args, ...nodeFlags()]);

/** Resolves when the process leads the lane. */
async function lead(flag: string, lane: string, ...more: string[]) {
  const timing = ['--ttl', '2s', '--block-time', '200ms', '--eager', '--retain-uncopied=0', '--retain-blocks', '2'];
  const args = ['--id', 'seq-x', '--http', '127.0.0.1:0', flag, lane, ...timing, ...more, ...nodeFlags()];
  const one = startSequencer(home, args);
  running.push(one);
  const url = await one.url();
  const status = async () => (await (await fetch(`${url}/v1/lanes/${lane}/status`)).json()) as Status;
  const submit = (key: string, body = key) =>
    eventually(async () => {
      const headers = { 'idempotency-key': key };
      const answer = await fetch(`${url}/v1/lanes/${lane}/submit`, { method: 'POST', headers, body });
      expect(answer.status).toBe(200);
      const { height, index } = (await answer.json()) as { height: number; index: number };
      return { height, index };
    });
  await eventually(async () => expect((await status()).role).toBe('leader'));
  return { ...one, url, status, submit };
}

beforeAll(async () => {
  lab = await startLab({ nodes: 3, sequencers: 1 });
  await lab.kill(await lab.waitForLeader(), 'SIGTERM');
  expect((await seq('lane', 'add', 'named', 'unnamed', 'quiet', 'shared')).code).toBe(0);
}, 300_000);
afterEach(async () => void (await Promise.all(running.splice(0).map((one) => one.stop()))));
afterAll(() => lab?.close());

// It comes first, because later tests trim the default lane on the nodes.
test('run --lanes: two processes hold the default lane → each can sync with it', async () => {
  const args = ['--http', '127.0.0.1:0', '--lanes', 'shared', ...nodeFlags()];
  running.push(...['seq-y', 'seq-z'].map((id) => startSequencer(home, ['--id', id, ...args])));
  for (const url of await Promise.all(running.map((one) => one.url())))
    await eventually(async () => expect((await fetch(`${url}/v1/lanes/_default/sync`)).status).toBe(200));
});

test.each([
  ['named', ['--store', `${home}/one-store`]],
  ['unnamed', []],
])('run: the %s store, with --lane, --lanes and --lane again → the chain is there each time', async (lane, store) => {
  const receipts = new Map<string, unknown>();
  for (const [turn, flag] of ['--lane', '--lanes', '--lane'].entries()) {
    const one = await lead(flag, lane, ...store);
    for (const [key, receipt] of receipts) expect(await one.submit(key)).toEqual(receipt);
    // More blocks than the nodes retain, so that only a store has the first ones.
    for (let item = 0; item < 5; item++) receipts.set(`k${turn}-${item}`, await one.submit(`k${turn}-${item}`));
    const tookOver = one.lines().some(({ message }) => String(message).includes('imported blocks'));
    expect([tookOver, await one.stop()]).toEqual([turn > 0 && store.length === 0, 0]);
  }
});

test('run --rest: no block without work, the lease lasts, status is well; an item is committed', async () => {
  const one = await lead('--lane', 'quiet', '--rest');
  await one.submit('first');
  // Without a block, the lease grows only when it is extended. Five extensions are more than one lease.
  let last = await one.status();
  let extensions = 0;
  await eventually(async () => {
    const now = await one.status();
    extensions = now.height > last.height ? 0 : extensions + Number(now.leaseMs > last.leaseMs);
    last = now;
    expect(extensions).toBeGreaterThanOrEqual(5);
  });
  expect((await seq('check', 'leader', '--lane', 'quiet')).code).toBe(0);
  expect(await one.submit('second')).toEqual({ height: last.height + 1, index: 0 });
});

test('run --lanes: the default lane is held → it can be read as _default, and takes no item', async () => {
  const { url } = await lead('--lanes', 'quiet');
  await eventually(async () =>
    expect(await (await fetch(`${url}/v1/lanes/_default/status`)).json()).toMatchObject({ lane: '', role: 'leader' }),
  );
  expect((await fetch(`${url}/v1/lanes/_default/submit`, { method: 'POST', body: 'x' })).status).toBe(404);
});
