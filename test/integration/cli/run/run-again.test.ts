// @module-tag slow
// `seq run --again` with a real server, store and child. test/unit/cli/run/run-again.test.ts has the tables.
import { cpSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../support/patience.js';
import { onFreePort, startRedis } from '../../../support/servers/redis-server.js';
import { startSequencer, type SequencerOptions } from '../../../support/sequencer-process.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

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
  cpSync(join(root, 'test/support/children/apply-child.mjs'), join(work, 'child.mjs'));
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

test.each([
  { kind: 'a lane of its own', init: ['--lane', 'own'], scope: ['--lane', 'own'], group: [] },
  { kind: 'a group', init: [], scope: ['--lanes', 'own'], group: ['--group', 'eu'] },
])(
  '$kind: --again outlives a changed setting and a refused id, and names the flags after a lost disk',
  async ({ init, scope, group }) => {
    const home = newHome();
    const redis = await startRedis();
    onTestFinished(() => redis.stop());
    const env = { SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '4s' };
    const ask = async (...words: string[]) => JSON.parse((await runSeq(home, [...words, '--json'], { env })).stdout);
    const succeed = async (...words: string[]) => expect((await ask(...words)).error).toBeNull();
    const start = (store: string, ...flags: string[]) => {
      const started = startSequencer(home, ['--store', join(home, store), ...flags], { env });
      onTestFinished(() => void started.child.kill('SIGKILL'));
      return started;
    };
    const expectRoles = (...roles: string[]) =>
      eventually(async () => {
        const rows: { id: string; role: string }[] = (await ask('status', '--lane', 'own')).data.sequencers;
        expect(rows.map(({ id, role }) => `${id} ${role}`).sort()).toEqual(roles);
      });
    const flags = [...scope, ...group, '--keep', '30d', '--block-time', '130ms'];
    await succeed('cluster', 'init', ...init);
    const leader = start('a', '--id', 'a', ...flags, '--dedup-window', '2h');
    if (group.length > 0) await eventually(() => succeed('lane', 'add', 'own'));
    await expectRoles('a leader');
    const standby = start('b', '--id', 'b', ...flags, '--dedup-window', '2h', '--priority', '1', '--eager');
    await expectRoles('a leader', 'b follower');
    await standby.stop();
    await succeed('cluster', 'set', '--lane', 'own', '--dedup-window', '48h', '--yes', '--timeout', '1m');
    const duplicate = start('b', '--id', 'a', ...flags);
    await duplicate.line(/DUPLICATE_ID/);
    await duplicate.ended;

    const repeated = start('b', '--again', '--eager=');
    await expectRoles('a leader', 'b follower');
    await repeated.stop();
    await leader.stop();
    rmSync(join(home, 'b'), { recursive: true });
    const { error } = await ask('run', '--again', '--store', join(home, 'b'));
    expect(error.code).toBe('NO_LAST_START');
    const [step] = error.advice as [string];
    for (const part of ['--id b', '--keep 30d', [...scope, ...group].join(' ')]) expect(step).toContain(part);
    expect(step).not.toMatch(/--eager|--dedup-window/);
    await eventually(async () => expect((await ask('status', '--lane', 'own')).data.advice).toContain(step));
  },
  180_000,
);

test('every listed node has been replaced and switched off → --again finds the members in the store', async () => {
  const home = newHome();
  const [before, after] = await Promise.all([1, 2].map(() => Promise.all([1, 2, 3].map(() => startRedis()))));
  onTestFinished(async () => void (await Promise.all([...before!, ...after!].map((redis) => redis.stop()))));
  const nodes = before!.map(({ url }, at) => `r${at + 1}=${url}`);
  const env = () => ({ SEQ_NODE: nodes.join(), SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '4s', SEQ_TIMEOUT: '1m' });
  const succeed = async (...words: string[]) => {
    const { error, data } = JSON.parse((await runSeq(home, [...words, '--json'], { env: env() })).stdout);
    expect(error).toBeNull();
    return data;
  };
  const start = (flags: string[], variables = {}) => {
    const started = startSequencer(home, ['--store', join(home, 'a'), ...flags], { env: variables });
    onTestFinished(() => void started.child.kill('SIGKILL'));
    return started;
  };
  await succeed('cluster', 'init');
  const first = start(['--id', 'a', '--block-time', '100ms'], env());
  for (const [at, { url }] of after!.entries()) {
    await succeed('wait', '--for', 'restart-safe');
    const replace = ['node', 'replace', '--on', `r${at + 1}`, '--to', url];
    await succeed(...replace, '--confirm', (await succeed(...replace, '--dry-run')).digest);
    nodes[at] = `r${at + 1}=${url}`;
  }
  await first.stop();
  await Promise.all(before!.map((redis) => redis.stop()));
  start(['--again']);
  await eventually(async () => expect((await succeed('status')).leader).toMatchObject({ id: 'a' }));
}, 180_000);
