// @module-tag slow
// `seq run --lanes` with `_default`, on real servers, stores and children (docs/LANES.md).
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PREVIOUS, releasedBin } from '../../../../scripts/releases.mjs';
import { SequencerClient } from '../../../../src/index.js';
import { eventually } from '../../../support/patience.js';
import { startSequencer, type SequencerOptions, type SequencerProcess } from '../../../support/sequencer-process.js';
import { onFreePort, startRedis } from '../../../support/servers/redis-server.js';
import { newHome, root, runSeq } from '../../../support/spawn-seq.js';

const APPLY = ['--apply', '--', process.execPath, join(root, 'test/support/children/apply-child.mjs')];
const BOTH = '_default,t-*';
const TIMEOUT_MS = 300_000;

async function newCluster(nodes = 1) {
  const home = newHome();
  const servers = await Promise.all(Array.from({ length: nodes }, () => startRedis()));
  onTestFinished(async () => void (await Promise.all(servers.map((one) => one.stop()))));
  const SEQ_NODE = servers.map(({ url }, at) => `r${at + 1}=${url}`).join();
  const env = { SEQ_NODE, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
  const ask = async (...words: string[]) => JSON.parse((await runSeq(home, [...words, '--json'], { env })).stdout);
  const succeed = async (...words: string[]) => {
    const { data, error } = await ask(...words);
    expect(error).toBeNull();
    return data;
  };
  const start = (args: string[], options: SequencerOptions = {}): SequencerProcess => {
    const started = startSequencer(home, args, { env, ...options });
    onTestFinished(() => void started.child.kill('SIGKILL'));
    return started;
  };
  const listen = (args: string[], options?: SequencerOptions) =>
    onFreePort(async (port) => {
      const process = start(['--http', `127.0.0.1:${port}`, ...args], options);
      return { process, url: await process.url() };
    });
  const own = (id: string): string[] => ['--id', id, '--store', join(home, id)];
  await succeed('cluster', 'init');
  return { home, env, servers, ask, succeed, start, listen, own };
}

async function statusOf(url: string, init?: RequestInit): Promise<number> {
  const response = await fetch(url, init);
  await response.arrayBuffer();
  return response.status;
}

const untilOk = (url: string, init?: RequestInit) =>
  eventually(async () => expect(await statusOf(url, init)).toBe(200));
const submit = (url: string) => untilOk(`${url}/v1/submit`, { method: 'POST', body: 'item' });

async function expectRefusal(process: SequencerProcess, code: string, exit: number): Promise<void> {
  expect(await process.ended).toBe(exit);
  expect(process.lines().at(-1)).toMatchObject({ code });
}

test(
  'two sequencers join a fleet one by one under keyed load → no call fails, and the child applies each key once',
  async () => {
    const { home, env, ask, succeed, start, listen, own } = await newCluster(3);
    const a = await listen([...own('a'), ...APPLY]);
    await untilOk(`${a.url}/leader`);
    const b = await listen([...own('b'), ...APPLY]);
    await untilOk(`${b.url}/readyz`);
    const client = new SequencerClient({ urls: [a.url, b.url] });
    onTestFinished(() => client.close());
    const places = new Map<string, { height: number; index: number }>();
    const loading = new AbortController();
    const load = Promise.all(
      ['x', 'y', 'z'].map(async (caller) => {
        for (let n = 0; !loading.signal.aborted; n++) {
          const [receipt] = await client.submit({ key: `${caller}${n}`, data: 'item' });
          places.set(`${caller}${n}`, { height: receipt!.height, index: receipt!.index });
        }
      }),
    );
    const moreCalls = async (): Promise<void> => {
      const { size } = places;
      await Promise.race([load, eventually(() => expect(places.size).toBeGreaterThan(size + 10))]);
    };
    const restart = async (id: string, host: typeof a, ...flags: string[]): Promise<void> => {
      await moreCalls();
      expect(await host.process.stop()).toBe(0);
      host.process = start(['--again', '--store', join(home, id), ...flags]);
      await untilOk(`${host.url}/readyz`);
      await moreCalls();
    };

    await succeed('lane', 'add', 't-1');
    for (const lanes of [[], ['--lane', 't-1'], ['--lanes', 't-*']])
      await eventually(async () =>
        expect(JSON.stringify(await ask('status', ...lanes))).toContain(
          `seq run --again --store ${join(home, 'a')} --lanes '_default,*'`,
        ),
      );

    await restart('b', b, '--lanes', BOTH);
    await submit(`${b.url}/lanes/t-1`);
    expect(await statusOf(`${b.url}/leader`)).toBe(503);
    await eventually(async () => expect(await succeed('status')).toMatchObject({ verdict: 'OK', absent: [] }));
    await restart('a', a, '--lanes', BOTH);
    await untilOk(`${b.url}/leader`);
    expect(await (await fetch(`${b.url}/metrics`)).text()).toMatch(/^seq_role\{.*role="leader".*\} 1$/m);
    await restart('b', b, '--group', 'one');
    await untilOk(`${a.url}/leader`);
    loading.abort();
    await load;

    expect((await client.query('count')).answer).toMatchObject({ count: places.size });
    expect(await client.submit({ key: 'x0', data: 'item' })).toMatchObject([places.get('x0')]);
    expect((await runSeq(home, ['submit', '--http', a.url, '--lane', 't-1'], { env, input: 'item\n' })).code).toBe(0);
    expect((await client.lane('t-1').query('count')).answer).toMatchObject({ count: 2 });
    const backup = await succeed('backup', 'create', join(home, 'backup'), '--http', a.url);
    expect(backup.lanes.map(({ lane }: { lane: string }) => lane)).toEqual(['', 't-1']);

    await succeed('lane', 'drain', 'a', '--wait', '--yes');
    await untilOk(`${b.url}/leader`);
  },
  TIMEOUT_MS,
);

test.each([
  { store: 'a named store', flags: ['--store', 'a'], directories: 0 },
  { store: 'the default store', flags: [], directories: 1 },
])(
  '$store: a start that drops a default lane with items → refused until it is intended',
  async ({ flags, directories }) => {
    const { env, home, succeed, start, listen } = await newCluster();
    const stateHome = join(home, 'state');
    const options = { env: { ...env, XDG_STATE_HOME: stateHome } };
    const a = ['--id', 'a', ...flags];
    await succeed('lane', 'add', 't-1');
    const alone = await listen(a, options);
    await submit(alone.url);
    await alone.process.stop();
    await expectRefusal(start([...a, '--lanes', '*'], options), 'LANE_NOT_SERVED', 78);

    const both = await listen([...a, '--lanes', BOTH], options);
    await submit(both.url);
    await submit(`${both.url}/lanes/t-1`);
    await both.process.stop();
    await expectRefusal(start([...a, '--lanes', 't-*'], options), 'LANE_NOT_SERVED', 78);

    for (const intended of [['--intended', 'lanes'], []]) {
      const fleet = await listen([...a, '--lanes', 't-*', ...intended], options);
      await submit(`${fleet.url}/lanes/t-1`);
      expect(await statusOf(`${fleet.url}/v1/submit`, { method: 'POST', body: 'item' })).toBe(404);
      await fleet.process.stop();
    }
    if (directories > 0) expect(readdirSync(join(stateHome, 'seq', 'run'))).toHaveLength(directories);
  },
  TIMEOUT_MS,
);

test(
  'a standby leaves an empty default lane → status calls it running, and it holds the lane only while nobody serves it',
  async () => {
    const { home, ask, succeed, start, listen, own } = await newCluster();
    await succeed('lane', 'add', 't-1');
    const b = await listen(own('b'));
    await untilOk(`${b.url}/leader`);
    const a = await listen(own('a'));
    await untilOk(`${a.url}/readyz`);
    await a.process.stop();
    start(['--again', '--store', join(home, 'a'), '--lanes', 't-*']);
    await eventually(async () => {
      const status = JSON.stringify(await ask('status'));
      expect(status).toContain('a runs with --lanes t-*');
      expect(status).not.toContain('shut down');
    });

    await b.process.stop();
    await eventually(async () => expect((await succeed('status')).leader).toMatchObject({ id: 'a' }));
    start(['--again', '--store', join(home, 'b'), '--lanes', BOTH]);
    await submit(b.url);
    await eventually(async () =>
      expect((await ask('lane', 'drain', 'b', '--yes')).error).toMatchObject({
        code: 'NO_SUCCESSOR',
        message: expect.stringContaining('default lane'),
      }),
    );
  },
  TIMEOUT_MS,
);

test(
  "a tenant's token → it cannot reach the default lane through a path without a lane",
  async () => {
    const { home, succeed, listen, own } = await newCluster();
    await succeed('lane', 'add', 't-1');
    const tokens = { all: 'token-with-every-scope', tenant: 'token-of-one-tenant-only' };
    writeFileSync(join(home, 'tokens'), `${tokens.all}\n${tokens.tenant} submit:t-*,read:t-*\n`, { mode: 0o600 });
    const { url } = await listen([...own('a'), '--lanes', BOTH, '--http-token-file', 'tokens']);
    const post = (token: string) => ({ method: 'POST', body: 'item', headers: { authorization: `Bearer ${token}` } });
    await untilOk(`${url}/v1/submit`, post(tokens.all));
    await untilOk(`${url}/v1/lanes/_default/submit`, post(tokens.all));
    await untilOk(`${url}/v1/lanes/t-1/submit`, post(tokens.tenant));
    expect(await statusOf(`${url}/v1/submit`, post(tokens.tenant))).toBe(403);
    expect(await statusOf(`${url}/v1/items?to=1`, { headers: post(tokens.tenant).headers })).toBe(403);
  },
  TIMEOUT_MS,
);

test(
  'a child of protocol 1 → _default is refused, and the store keeps its last start',
  async () => {
    const { home, start, listen, own } = await newCluster();
    const child = [join(root, 'test/support/children/exec-child.mjs'), JSON.stringify({ log: join(home, 'log') })];
    const a = await listen([...own('a'), '--producer', 'exec', '--', process.execPath, ...child]);
    await untilOk(`${a.url}/leader`);
    await a.process.stop();
    const record = (): unknown => JSON.parse(readFileSync(join(home, 'a', 'last-run.json'), 'utf8')).history;
    const before = record();
    await expectRefusal(start(['--again', '--store', join(home, 'a'), '--lanes', BOTH]), 'LANE_NOT_SERVED', 78);
    expect(record()).toEqual(before);
  },
  TIMEOUT_MS,
);

test(
  'the previous release → _default runs beside its sequencer of one lane, and rolls back',
  async () => {
    const { home, start, listen, own } = await newCluster();
    const old = { bin: releasedBin(PREVIOUS) };
    const a = await listen(own('a'), old);
    await submit(a.url);

    const b = await listen([...own('b'), '--lanes', BOTH, '--volatile-store', 'ignore', '--accept-single-copy']);
    await untilOk(`${b.url}/readyz`);
    await a.process.stop();
    await submit(b.url);
    await b.process.stop();
    const again = ['--again', '--store', join(home, 'b')];
    const alone = start([...again, '--lanes=']);
    await submit(b.url);
    await alone.stop();
    start(again, old);
    await submit(b.url);
  },
  TIMEOUT_MS,
);

test(
  'every node loses its data → the processes recover the default lane and a named one, and keep their receipts',
  async () => {
    const { servers, ask, succeed, listen, own } = await newCluster();
    await succeed('lane', 'add', 't-1');
    const a = await listen([...own('a'), '--lanes', BOTH]);
    const b = await listen([...own('b'), '--lanes', BOTH]);
    const client = new SequencerClient({ urls: [a.url, b.url], giveUpMs: 120_000 });
    onTestFinished(() => client.close());
    const submitBoth = () =>
      Promise.all(
        [client, client.lane('t-1')].map(
          async (lane) => (await lane.submit({ key: 'first', data: 'item' }))[0]!.height,
        ),
      );
    const heights = await submitBoth();
    await eventually(async () => expect(JSON.stringify(await ask('status'))).toContain('"recovers":true'));
    await servers[0]!.restart({ wipe: true });
    await submit(a.url);
    await submit(`${a.url}/lanes/t-1`);
    expect(await submitBoth()).toEqual(heights);
  },
  TIMEOUT_MS,
);
