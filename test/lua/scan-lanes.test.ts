// The scan for lanes on a server that has many removed ones.
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../support/servers/redis-server.js';
import { bootstrap, LIMIT, must, openNode, plainClient } from './fixture.js';

const REMOVED = 5000;
const ADD_REMOVED = `for at = 1, ARGV[1] do
  redis.call('HSET', 'seq:lanes', 'old-' .. at, '3 removed aa at=1 by=test')
  redis.call('HSET', 'seq:old-' .. at .. ':node:admission', 'cluster', 'retired:test.1')
end`;

test('a bounded scan → listed, separate and emptied lanes are found, and no removed name is sent', async () => {
  const server = await startRedis();
  const redis = plainClient(server);
  const nodes = ['', 'listed', 'separate'].map((lane) => openNode(server, 'r1', lane));
  const home = nodes[0]!;
  onTestFinished(async () => {
    redis.disconnect();
    await Promise.all(nodes.map((node) => node.close()));
    await server.stop();
  });
  for (const node of nodes) await bootstrap(node);
  const entry = { name: 'listed', text: '1 open aa at=1 by=test' };
  await redis.hset('seq:lanes', entry.name, entry.text);
  await redis.eval(ADD_REMOVED, 0, REMOVED);
  for (const lane of ['emptied', 'old-1']) await redis.zadd(`seq:${lane}:sequencers`, 1, 'seq-a');
  for (let last = ''; last === '';)
    last = (await must(home, { script: 'read_lanes', part: 'active', selector: 'indexed' })).value.last;

  await redis.config('RESETSTAT');
  const scan = await home.scanLanes(LIMIT, 100);
  const sentBytes = Number(/total_net_output_bytes:(\d+)/.exec(await redis.info('stats'))![1]);

  expect(scan).toMatchObject({ value: { listed: [entry], isPartial: false } });
  expect(scan.outcome === 'accepted' && scan.value.names.toSorted()).toEqual(['emptied', 'listed', 'separate']);
  expect(sentBytes).toBeLessThan(2 * REMOVED);
});
