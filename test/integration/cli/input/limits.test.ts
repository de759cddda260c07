// @module-tag slow
// The limits of docs/GUARANTEES.md: input at a limit works, and input past it is refused before the first write.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { client, endAllAfterEach, flagsOf, initialise, redis, start } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function servers(count: number) {
  const all = await Promise.all(Array.from({ length: count }, () => redis()));
  const clients = all.map(client);
  return {
    nodes: (first = count) => Object.fromEntries(all.slice(0, first).map(({ url }, at) => [`r${at + 1}`, { url }])),
    /** Without the report that a failed start leaves for `seq status`. */
    keys: async () =>
      (await Promise.all(clients.map((one) => one.keys('*')))).flat().filter((key) => !key.endsWith(':start:reports')),
    last: all.at(-1)!,
  };
}

async function errorOf(args: string[], home = newHome()) {
  const { stdout } = await runSeq(home, [...args, '--node-timeout', '2s', '-o', 'json']);
  const { error } = JSON.parse(stdout);
  return error && `${error.code} ${error.changed}`;
}

test('16 nodes → refused by init, by a first start and by resize, and 15 work', async () => {
  const { nodes, keys, last } = await servers(16);
  expect(await errorOf(['cluster', 'init', ...flagsOf(nodes())])).toBe('USAGE nothing');
  const run = ['run', '--bootstrap', '--store', 'store', '--ttl', '10s', '--node-timeout', '2s', ...flagsOf(nodes())];
  expect((await runSeq(newHome(), run)).code).toBe(64);
  expect(await keys()).toEqual([]);
  await initialise(nodes(15));
  const add = ['cluster', 'resize', '--add', `r16=${last.url}`, '--yes', ...flagsOf(nodes(15))];
  expect(await errorOf(add)).toBe('USAGE nothing');
  expect(await client(last).keys('*')).toEqual(['seq:start:reports']);
});

test('an address that the nodes cannot record → refused by init', async () => {
  const { last, keys } = await servers(1);
  const sentinels = Array(40).fill(`127.0.0.1:${last.port}`).join(',');
  expect(await errorOf(['cluster', 'init', '--node', `r1=sentinel://${sentinels}/main`])).toBe('BAD_NODE_URL nothing');
  expect(await keys()).toEqual([]);
});

test.each([
  'cluster init --max-block-bytes 1023',
  'cluster init --max-block-bytes 16777217',
  'cluster init --dedup-items -1',
  'cluster init --dedup-items 9007199254740992',
  'cluster init --dedup-window 99999999999d',
  `cluster init --lane ${'x'.repeat(65)}`,
  'run --bootstrap --store store --max-block-bytes 17MiB',
  'run --bootstrap --store store --ttl 2s --block-time 1s',
  'run --bootstrap --store store --block-time 0',
  'run --bootstrap --store store --node-timeout 0',
  'run --bootstrap --store store --retain-blocks 0',
  'run --bootstrap --store store --retain-uncopied -1',
  'run --bootstrap --store store --keep 0',
  'run --bootstrap --store store --max-queue-time -1s',
])('%s → refused, and the node can still be initialised', async (command) => {
  const { nodes, keys } = await servers(1);
  const home = newHome();
  const { code, stderr } = await runSeq(home, [...command.split(' '), ...flagsOf(nodes())]);
  expect([64, 78], stderr).toContain(code);
  expect([await keys(), existsSync(join(home, 'store'))]).toEqual([[], false]);
  await initialise(nodes());
});

test('items, keys and requests → accepted at their limit, and refused whole past it', async () => {
  const { nodes } = await servers(1);
  await initialise(nodes());
  const { url } = await start('a', nodes(), ['--eager']);
  const post = async (body: string, headers: Record<string, string>) => {
    const response = await fetch(`${url}/v1/submit`, { method: 'POST', body, headers });
    await response.arrayBuffer();
    return response.status;
  };
  const one = (key: string, bytes: number) => post('x'.repeat(bytes), { 'idempotency-key': key });
  const many = (prefix: string, count: number, data = 'x') =>
    post(Array.from({ length: count }, (_, at) => `{"key":"${prefix}${at}","data":"${data}"}\n`).join(''), {
      'content-type': 'application/x-ndjson',
    });
  const isCommitted = async (key: string) =>
    JSON.parse(await (await fetch(`${url}/v1/trace?key=${key}`)).text()).item !== null;
  await until('a leader', async () => (await one('first', 1).catch(() => 0)) === 200 || undefined);
  const largest = 2 ** 20 - 64 - 1;
  expect([await one('a', largest), await one('b', largest + 1)]).toEqual([200, 413]);
  expect([await one('k'.repeat(256), 1), await one('k'.repeat(257), 1)]).toEqual([200, 400]);
  expect([await many('c', 20_000), await many('d', 20_001)]).toEqual([200, 413]);
  expect(await many('e', 9, 'x'.repeat(2 ** 19)).catch(() => 413)).toBe(413);
  expect(await Promise.all(['a', 'b', 'c0', 'd0', 'e0'].map(isCommitted))).toEqual([true, false, true, false, false]);

  const home = newHome();
  writeFileSync(join(home, 'lines'), 'x\n');
  expect(await errorOf(['submit', 'lines', '--http', url, '--key-prefix', 'k'.repeat(256)], home)).toBe(
    'USAGE nothing',
  );
  expect(await errorOf(['cluster', 'set', '--max-block-bytes', '17MiB', '--yes', ...flagsOf(nodes())])).toBe(
    'BAD_BLOCK_SIZE nothing',
  );
});
