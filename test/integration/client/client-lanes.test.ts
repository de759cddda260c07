// @module-tag slow
// An application creates, uses and purges a lane through the client, with a real server and a fleet of two processes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient, type ListedLane } from '../../../src/index.js';
import { fetch } from '../../support/openapi.js';
import { eventually, until } from '../../support/patience.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startSequencer } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

function clientAt(url: string, token = 'first-token'): SequencerClient {
  return new SequencerClient({ urls: [url], token });
}

async function list(client: SequencerClient, pattern: string, removed: boolean): Promise<ListedLane[]> {
  const lanes: ListedLane[] = [];
  for await (const lane of client.lanes(pattern, { removed })) lanes.push(lane);
  return lanes;
}

test('lanes: one process creates a lane → the other serves it at once, and either repeats a change', async () => {
  const home = newHome();
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const env = { SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
  writeFileSync(
    join(home, 'tokens'),
    'first-token\nmatches-token lanes:*,submit:m-*,metrics\nreader-token read:m-1*\n',
    { mode: 0o600 },
  );
  expect(await runSeq(home, ['cluster', 'init'], { env })).toMatchObject({ code: 0 });
  const headers = { authorization: 'Bearer matches-token' };
  const start = async (id: string) => {
    const flags = ['--lanes', 'm-*', '--eager', '--http', '127.0.0.1:0', '--http-token-file', 'tokens'];
    const sequencer = startSequencer(home, ['--id', id, '--store', id, ...flags], { env });
    onTestFinished(() => void sequencer.child.kill('SIGKILL'));
    const url = await sequencer.url();
    await until(`${id} is ready`, async () => (await fetch(`${url}/readyz`, { headers })).ok);
    return { url, client: new SequencerClient({ urls: [url], token: 'matches-token', lane: 'm-1' }) };
  };
  const [a, b] = await Promise.all([start('a'), start('b')]);

  await a.client.addLane('m-1');
  expect((await fetch(`${b.url}/v1/lanes/m-1/status`, { headers })).status).toBe(200);
  expect(await b.client.submit({ key: 'k', data: 'x' })).toMatchObject([{ key: 'k', index: 0 }]);
  expect(await b.client.addLane('m-1')).toMatchObject({ created: false });
  await expect(a.client.addLane('other')).rejects.toMatchObject({ code: 'LANE_NOT_SERVED' });
  await expect(a.client.removeLane('m-2')).rejects.toMatchObject({ code: 'LANE_NOT_FOUND' });

  await b.client.removeLane('m-1');
  expect(await a.client.removeLane('m-1')).toMatchObject({ changed: false });
  await eventually(async () =>
    expect(await b.client.removeLane('m-1', { purge: true })).toMatchObject({ changed: false, pendingStores: [] }),
  );
  await expect(a.client.addLane('m-1')).rejects.toMatchObject({ code: 'LANE_REMOVED' });
  await expect(a.client.submit({ key: 'late', data: 'x' })).rejects.toMatchObject({ code: 'LANE_REMOVED' });

  for (const name of ['m-10', 'outside-the-pattern'])
    await expect(clientAt(b.url).lane(name).head()).rejects.toMatchObject({ code: 'LANE_NOT_FOUND', retryable: false });
  for (const name of ['m-10', 'm-11', 'm-2']) await a.client.addLane(name);
  const [receipt] = await b.client.lane('m-11').submit({ key: 'last', data: 'x' });
  await a.client.removeLane('m-11');
  const open = { group: null, removed: false, purged: false };
  const listed = await list(clientAt(b.url, 'reader-token'), '*', true);
  expect(listed).toMatchObject([
    { lane: 'm-1', removed: true, purged: true },
    { lane: 'm-10', ...open },
    { lane: 'm-11', removed: true, purged: false },
  ]);
  expect(listed[2]!.finalHeight).toBeGreaterThanOrEqual(receipt!.height);
  expect(await list(clientAt(a.url), 'm-?', false)).toEqual([{ lane: 'm-2', ...open }]);
  expect((await clientAt(b.url).lane('m-11').followItems({ removed: true }).next()).value).toMatchObject({
    lane: 'm-11',
    key: 'last',
  });
  await expect(list(a.client, '*', false)).rejects.toMatchObject({ code: 'TOKEN_SCOPE' });
  await expect(list(a.client, 'M', false)).rejects.toMatchObject({ code: 'USAGE' });

  // Three pages. The names are written straight to the node, so no store has them when the list is asked for.
  const names = Array.from({ length: 2100 }, (_, at) => `m-3-${at}`);
  const node = new Redis(redis.url);
  const entry = (await node.hget('seq:lanes', 'm-11'))!;
  await node.hset('seq:lanes', Object.fromEntries(names.map((name) => [name, entry])));
  node.disconnect();
  const all = await list(clientAt(b.url), 'm-2,m-3-*', true);
  expect(all.map(({ lane }) => lane)).toEqual(['m-2', ...names.sort()]);
});
