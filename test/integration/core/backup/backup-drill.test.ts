// @module-tag slow
// `seq backup drill` beside a running production cluster: a fleet with two groups, and a lane of its own with a producer.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTokenOf, stateOf } from '../../../../src/lab/process-identity.js';
import { until } from '../../../support/patience.js';
import { schemaProblems } from '../../../support/schemas.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import { newHome, root, runSeq, type RunOptions } from '../../../support/spawn-seq.js';

const home = newHome();
const at = (...names: string[]) => join(home, ...names);
const env: Record<string, string> = { TMPDIR: at('tmp'), SEQ_NODE_TIMEOUT: '2s' };
const servers: Awaited<ReturnType<typeof startRedis>>[] = [];
const sequencers: SequencerProcess[] = [];
let timeOfFirstItems = '';

/** It records the types of the messages that it gets. */
function build(name: string, methods: string): string[] {
  const source = `import { appendFileSync } from 'node:fs';
    import { serve } from '${root}/dist/app.js';
    serve({ version: '1', initial: () => ({ total: 0 }), ${methods} });
    if (process.env.TMPDIR === '${at('tmp')}') process.stdin.on('data', (bytes) => appendFileSync('${at('messages')}', bytes));`;
  writeFileSync(at(name), source);
  return ['--', process.execPath, at(name)];
}
const ADDS = build('adds.mjs', 'apply: (state, { text }) => (state.total += Number(text))');
const DIFFERS = build('differs.mjs', 'apply: (state, { text }) => (state.total += Number(text) - 5)');
const PRODUCES = build(
  'produces.mjs',
  'produce: (_, { items }) => ({ data: items.length > 0 ? "x" : "", taken: items }), applyBlock: (state) => void state.total++',
);

async function seq(...words: string[]) {
  const { code, stdout, stderr } = await runSeq(home, words, { env });
  expect(code, stdout + stderr).toBe(0);
}

async function drill(words: string[], child: string[] = [], options: RunOptions = {}) {
  const args = ['backup', 'drill', ...words, '-o', 'json', ...child];
  const { code, stdout } = await runSeq(home, args, { env, ownProcess: true, limitMs: 180_000, ...options });
  if (stdout) expect(schemaProblems(JSON.parse(stdout))).toEqual([]);
  return { code, ...(stdout && JSON.parse(stdout).data) };
}

const filesIn = (dir: string) =>
  readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => join(dir, name))
    .filter((path) => statSync(path).isFile());
const contentOf = (dir: string) => filesIn(dir).map((path) => [path, readFileSync(path, 'base64')]);
const workspaces = () => readdirSync(at('tmp'));

/** A backup gets the history record of a block only a moment after the block, when the store has synced it as agreed. */
async function saveFleet(target: string, lanes: string[]) {
  const save = async (dir: string) => {
    for (const store of ['a', 'b']) await seq('backup', 'create', dir, '--store', at(store));
  };
  await until('the records of the newest items', async () => {
    await save(at('probe'));
    for (const lane of lanes) {
      const replay = ['replay', '--backup', at('probe'), '--lane', lane, ...ADDS];
      const { code, stderr } = await runSeq(home, replay, { env: { ...env, TMPDIR: home } });
      if (code !== 0 || stderr.includes('no state digest was compared')) return undefined;
    }
    return true;
  });
  await save(at(target));
}

/** It includes the connection that asks. */
function countConnections(): number[] {
  return servers.map(({ port }) => {
    const stats = execFileSync('redis-cli', ['-p', String(port), 'info', 'stats'], { encoding: 'utf8' });
    return Number(/total_connections_received:(\d+)/.exec(stats)![1]);
  });
}

beforeAll(async () => {
  mkdirSync(at('tmp'));
  for (const _ of [1, 2, 3]) servers.push(await startRedis());
  env['SEQ_NODE'] = servers.map(({ url }, index) => `r${index + 1}=${url}`).join();
  await seq('cluster', 'init', '--dedup-items', '2');
  await seq('cluster', 'init', '--lane', 'own', '--producer', 'exec', '--no-auto-recover');
  const start = (id: string, ...words: string[]) => {
    const common = ['--id', id, '--store', at(id), '--ttl', '10s', '--http', '127.0.0.1:0', '--http-anonymous'];
    sequencers.push(startSequencer(home, [...common, ...words], { env: { ...env, TMPDIR: home } }));
    return sequencers.at(-1)!.url();
  };
  const inGroup = (group: string) => start(group, '--lanes', 't*', '--group', group, '--apply', ...ADDS);
  const [fleet, , own] = await Promise.all([inGroup('a'), inGroup('b'), start('c', '--lane', 'own', ...PRODUCES)]);
  await seq('lane', 'add', 't1', 't2');
  const submit = async () => {
    for (const url of [`${fleet}/lanes/t1`, `${fleet}/lanes/t2`, own])
      await until(
        'a receipt',
        async () =>
          (
            await fetch(`${url}/v1/submit`, {
              method: 'POST',
              body: '7',
              headers: { 'idempotency-key': crypto.randomUUID() },
            })
          ).ok || undefined,
      );
  };
  await submit();
  await seq('snapshot', '--lane', 't1');
  timeOfFirstItems = new Date().toISOString();
  await submit();
  await submit();
  await saveFleet('fleet', ['t1', 't2']);
  // The newest block of `own` is then empty, and so does not show its producer.
  await until('an empty block', async () => {
    await seq('backup', 'create', at('own'), '--store', at('c'));
    const { stdout } = await runSeq(home, [
      'stream',
      'tail',
      '--backup',
      at('own'),
      '--offline',
      '--lane',
      'own',
      '--from',
      '1',
    ]);
    return stdout.trim().split('\n').at(-1)!.split('\t')[5] === '0' || undefined;
  });
  for (const _ of [1, 2]) {
    await submit();
    await seq('snapshot', '--lane', 't2');
    await saveFleet('idle', ['t2']);
  }
}, 180_000);

afterAll(async () => {
  await Promise.all(sequencers.map((one) => one.stop()));
  await Promise.all(servers.map((one) => one.stop()));
});

test('beside production → it passes, opens no connection, changes no file, and the child never leads', async () => {
  let peerConnections = 0;
  const peer = createServer((socket) => void (socket.destroy(), peerConnections++));
  await new Promise<void>((listening) => peer.listen(0, '127.0.0.1', listening));
  env['SEQ_PEER'] = `http://127.0.0.1:${(peer.address() as AddressInfo).port}`;
  // Production opens connections of its own at any time.
  for (const { child } of sequencers) child.kill('SIGSTOP');
  onTestFinished(() => {
    for (const { child } of sequencers) child.kill('SIGCONT');
    peer.close();
  });
  await until(
    'the pause',
    () => sequencers.every(({ pid }) => stateOf({ pid, startToken: startTokenOf(pid)! }) === 'paused') || undefined,
  );
  const before = {
    files: contentOf(at('fleet')),
    connections: countConnections().map((count) => count + 1),
    peerConnections,
  };
  const fleet = await drill([at('fleet')], ADDS);
  expect(fleet).toMatchObject({ code: 0, proved: 'application', restoreMs: expect.any(Number) });
  expect(fleet.lanes.slice(-2)).toMatchObject(['t1', 't2'].map((lane) => ({ lane, result: 'committed' })));
  expect(Date.parse(fleet.reachesTo)).toBeGreaterThanOrEqual(Date.parse(timeOfFirstItems));
  const own = await drill([at('own')], PRODUCES);
  expect(own).toMatchObject({ code: 0, proved: 'application', lanes: [{ lane: 'own', result: 'needs-producer' }] });
  expect({ files: contentOf(at('fleet')), connections: countConnections(), peerConnections }).toEqual(before);
  const messages = readFileSync(at('messages'), 'utf8');
  expect(messages).toMatch(/"type":"open"/);
  expect(messages).not.toMatch(/"type":"(leading|produce)"/);
  expect(workspaces()).toEqual([]);
}, 180_000);

test('one lane of a fleet at an earlier time, without a child → it proves the chain up to then', async () => {
  const drilled = await drill([at('fleet'), '--lane', 't2', '--to-time', timeOfFirstItems]);
  expect(drilled).toMatchObject({ code: 0, proved: 'chain', lanes: [{ lane: 't2', result: 'committed' }] });
  expect(Date.parse(drilled.reachesTo)).toBeLessThanOrEqual(Date.parse(timeOfFirstItems));
}, 180_000);

test('a time after the end of the backup → UNKNOWN', async () => {
  const drilled = await drill([at('own'), '--to-time', new Date().toISOString()]);
  expect(drilled).toMatchObject({ code: 3, reasonCode: 'NOT_CHECKED' });
});

test.each([
  ['another build', DIFFERS, 'REPLAY_DIFFERS'],
  ['a child that exits', ['--', 'false'], 'REPLAY_FAILED'],
])('%s → CRIT', async (_, child, reasonCode) => {
  expect(await drill([at('fleet')], child)).toMatchObject({ code: 1, reasonCode, stoppedAt: 'replay', proved: null });
});

test('no item follows the snapshot of a store without older blocks → the snapshot before it is replayed', async () => {
  const words = [at('idle'), '--lane', 't2', '--from-height', 'head'];
  const drilled = await drill(words, DIFFERS);
  expect([drilled.reasonCode, Number(drilled.lanes[0].heightFrom) > 1]).toEqual(['REPLAY_DIFFERS', true]);
  expect(await drill([...words, '--from-snapshot'], DIFFERS)).toMatchObject({ code: 3, reasonCode: 'NOT_COMPARED' });
}, 180_000);

const DAMAGES: Record<string, (path: string) => void> = {
  changed: (path) =>
    writeFileSync(
      path,
      readFileSync(path).map((byte, index) => (index === 15 ? ~byte : byte)),
    ),
  truncated: (path) => writeFileSync(path, readFileSync(path).subarray(0, 30)),
  deleted: rmSync,
};
const FILES = { segment: /t2\.\w+\/0.*gz$/, snapshot: /snapshots.*gz$/, round: /seq-backup-2\/.*\d-[1-9]\d*-\w+\.gz$/ };

test.each(Object.keys(DAMAGES).flatMap((how) => Object.entries(FILES).map(([kind, name]) => ({ how, kind, name }))))(
  'a $how $kind → it fails as backup verify does',
  async ({ how, kind, name }) => {
    const copy = at(`${how}-${kind}`);
    cpSync(at('fleet'), copy, { recursive: true });
    DAMAGES[how]!(filesIn(copy).find((path) => name.test(path))!);
    const { damages } = JSON.parse((await runSeq(home, ['backup', 'verify', copy, '-o', 'json'])).stdout).data;
    expect(await drill([copy], [], { ownProcess: false })).toMatchObject({ code: 1, verdict: 'CRIT', damages });
  },
);

test.each([
  ['no Redis server', { SEQ_REDIS_SERVER: at('missing') }, 'REDIS_SERVER_MISSING'],
  ['no usable TMPDIR', { TMPDIR: at('missing') }, 'STORE_NO_ROOM'],
])('%s → UNKNOWN', async (_, variables, reasonCode) => {
  expect(await drill([at('fleet')], [], { env: { ...env, ...variables } })).toMatchObject({ code: 3, reasonCode });
});

test('signals → SIGTERM leaves nothing, and a later drill removes what SIGKILL has left, but no running drill', async () => {
  const hangs = ['--', process.execPath, '-e', `fs.writeFileSync('${at('started')}', ''); process.stdin.resume()`];
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    let started: { pid: number; startToken: string }[] = [];
    await drill([at('fleet')], hangs, {
      async during(child) {
        await until('the replay', () => existsSync(at('started')) || undefined);
        rmSync(at('started'));
        child.kill('SIGSTOP');
        const list = readFileSync(at('tmp', workspaces()[0]!, 'processes.ndjson'), 'utf8');
        started = list
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line));
        await drill([at('missing')]);
        child.kill(signal);
        child.kill('SIGCONT');
      },
    });
    if (signal === 'SIGKILL') {
      expect(started.map(stateOf)).toEqual(['running', 'running', 'running']);
      await drill([at('missing')]);
    }
    expect([started.map(stateOf), workspaces()]).toEqual([['dead', 'dead', 'dead'], []]);
  }
}, 180_000);
