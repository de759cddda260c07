// @module-tag slow
// `seq run --again` with a real server, store and child. test/unit/run-again.test.ts has the tables.
import { cpSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../support/patience.js';
import { onFreePort, startRedis } from '../support/redis-server.js';
import { startSequencer, type SequencerOptions } from '../support/sequencer-process.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

const PASSWORD = 'password-of-the-node';
const TOKEN = 'token-of-the-callers';

test('--again after a kill → the same address, token and child, and a copy of the store refuses', async () => {
  const home = newHome();
  const redis = await startRedis({ args: ['--requirepass', PASSWORD] });
  onTestFinished(() => redis.stop());
  const work = join(home, 'work');
  const store = join(work, 'store');
  const record = join(store, 'last-run.json');
  mkdirSync(work);
  writeFileSync(join(work, 'token'), TOKEN);
  cpSync(join(root, 'test/support/apply-child.mjs'), join(work, 'child.mjs'));
  const secret = { SEQ_PASSWORD: PASSWORD };
  const env = { ...secret, SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '4s', SEQ_EAGER: 'true' };
  const start = (args: string[], options: SequencerOptions) => {
    const started = startSequencer(home, args, options);
    onTestFinished(() => void started.child.kill('SIGKILL'));
    return started;
  };
  const { first, url } = await onFreePort(async (port) => {
    const flags = ['--id', 'a', '--store', 'store', '--http', `127.0.0.1:${port}`, '--http-token-file', 'token'];
    const started = start([...flags, '--bootstrap', '--apply', '--', process.execPath, 'child.mjs'], {
      env,
      cwd: work,
    });
    return { first: started, url: await started.url() };
  });
  const submit = (key: string, token = TOKEN) =>
    fetch(`${url}/v1/submit?wait=result`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'idempotency-key': key },
      body: key,
    });
  const expectCount = (key: string, count: number) =>
    eventually(async () => expect(await (await submit(key)).json()).toMatchObject({ result: { count } }));
  await expectCount('k1', 1);
  first.child.kill('SIGKILL');
  await first.ended;

  await eventually(async () => {
    const { data } = JSON.parse((await runSeq(home, ['status', '--json'], { env })).stdout);
    expect(data.reasonCode).toBe('NO_LEADER');
    expect(data.advice).toContain(`start a on ${hostname()}: seq run --again --store ${store}`);
  });

  const saved = readFileSync(record, 'utf8');
  expect(statSync(record).mode & 0o777).toBe(0o600);
  expect(saved).not.toMatch(new RegExp(`${PASSWORD}|${TOKEN}|bootstrap`));

  const refusal = async (dir: string, variables: Record<string, string>, ...flags: string[]) =>
    JSON.parse((await runSeq(home, ['run', '--again', '--store', dir, ...flags, '--json'], { env: variables })).stdout)
      .error;
  cpSync(store, join(home, 'drill'), { recursive: true });
  expect(await refusal(join(home, 'drill'), secret)).toMatchObject({ code: 'NO_LAST_START', exit: 78 });
  expect(await refusal(store, {})).toMatchObject({ code: 'SECRET_UNREADABLE' });
  expect(readFileSync(record, 'utf8')).toBe(saved);

  const second = start(['--again', '--store', store, '--priority', '3'], {
    env: { ...secret, SEQ_NODE: 'redis://127.0.0.1:1', SEQ_LANE: 'other' },
  });
  expect(await second.url()).toBe(url);
  await expectCount('k2', 2);
  expect((await submit('k3', 'wrong')).status).toBe(401);
  expect(await second.stop()).toBe(0);

  const third = start(['--id', 'a', '--store', store], { env });
  await third.line(/lacks what an earlier one had: .*--http .*a child process/);
  expect(await third.stop()).toBe(0);
}, 120_000);
