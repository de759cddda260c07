// An application creates, uses and purges a lane through the client, with a real server and a fleet of two processes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { fetch } from '../support/openapi.js';
import { eventually, until } from '../support/patience.js';
import { startRedis } from '../support/redis-server.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

test('lanes: one process creates a lane → the other serves it at once, and either repeats a change', async () => {
  const home = newHome();
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const env = { SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
  writeFileSync(join(home, 'tokens'), 'first-token\nmatches-token lanes:*,submit:m-*,metrics\n', { mode: 0o600 });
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
});
