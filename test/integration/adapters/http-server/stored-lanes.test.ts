// @module-tag slow
// A process serves the blocks of lanes that it no longer runs, with a real server and real processes.
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient, type FollowItemsOptions } from '../../../../src/index.js';
import { fetch } from '../../../support/openapi.js';
import { until } from '../../../support/patience.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const REPLICATION = { 'seq-replication': '1' };

async function read(url: string, headers = {}) {
  const response = await fetch(url, { headers });
  const lines = (await response.text()).split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));
  const shown = lines.map(({ data, error }) => error?.code ?? data);
  return { status: response.status, final: response.headers.get('seq-final-height'), lines, shown };
}

test('a lane changes hands, is removed and is purged → its blocks are reachable until the purge', async () => {
  const home = newHome();
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const env = { SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
  const seq = async (...args: string[]) => {
    const { data, error } = JSON.parse((await runSeq(home, [...args, '--json'], { env })).stdout);
    expect(error).toBeNull();
    return data;
  };
  const remove = async (...flags: string[]) => {
    const { digest } = await seq('lane', 'rm', 'm-1', ...flags, '--dry-run');
    await seq('lane', 'rm', 'm-1', ...flags, '--confirm', digest);
  };
  const start = async (id: string, lanes: string) => {
    const flags = ['--lanes', lanes, '--eager', '--retain-uncopied=0', '--retain-blocks', '4', '--http', '127.0.0.1:0'];
    const sequencer = startSequencer(home, ['--id', id, '--store', id, ...flags, '--drain-timeout', '100ms'], { env });
    onTestFinished(() => void sequencer.child.kill('SIGKILL'));
    return { child: sequencer.child, lane: `${await sequencer.url()}/v1/lanes/m-1` };
  };
  const submit = (lane: string, body: string) =>
    until(
      'a receipt',
      async () => (await fetch(`${lane}/submit`, { method: 'POST', body, headers: { 'idempotency-key': body } })).ok,
    );
  await seq('cluster', 'init');
  await seq('lane', 'add', 'm-1');
  const first = await start('a', 'm-*');
  const items = [...'abcdefgh'];
  for (const item of items) await submit(first.lane, item);
  first.child.kill('SIGTERM');
  await once(first.child, 'exit');

  const [a, b] = await Promise.all([start('a', 'other-*'), start('b', 'm-*')]);
  await submit(b.lane, 'last');
  expect((await read(`${a.lane}/blocks?from=1`, REPLICATION)).shown).toEqual(['LANE_NOT_FOUND']);
  expect((await read(`${a.lane}/items?removed=true`)).shown).toEqual(['LANE_NOT_FOUND']);

  const client = new SequencerClient({ urls: [a, b].map(({ lane }) => new URL(lane).origin), lane: 'm-1' });
  onTestFinished(() => client.close());
  const follow = async (options: FollowItemsOptions) => {
    const keys = [];
    for await (const { key } of client.followItems(options)) keys.push(key);
    return keys;
  };
  const [followed] = await Promise.all([follow({ removed: true }), remove()]);
  expect(followed).toEqual([...items, 'last']);
  const all = await read(`${b.lane}/items?removed=true`);
  expect(all.shown).toEqual([...items, 'last']);
  expect(Number(all.final)).toBeGreaterThanOrEqual(all.lines.at(-1).height);
  const rest = `items?after=${all.lines[6].cursor}`;
  expect((await read(`${b.lane}/${rest}`)).shown).toEqual(['LANE_REMOVED']);
  expect((await read(`${b.lane}/${rest}&removed=true`)).shown).toEqual(['h', 'last']);
  expect((await read(`${a.lane}/${rest}&removed=true`)).shown).toEqual(['h', 'STATE_NOT_READY']);
  const resumed = { accept: 'text/event-stream', 'last-event-id': all.lines.at(-1).cursor };
  expect((await read(`${b.lane}/items?removed=true`, resumed)).status).toBe(204);
  expect(await follow({ after: all.lines[6].cursor, removed: true })).toEqual(['h', 'last']);
  expect(await follow({ after: all.lines.at(-1).cursor, removed: true })).toEqual([]);
  await expect(follow({ after: { height: 9999, index: 0 }, removed: true })).rejects.toMatchObject({
    code: 'NO_BLOCK',
  });
  await expect(follow({})).rejects.toMatchObject({ code: 'LANE_REMOVED' });

  await remove('--purge');
  await expect(follow({ removed: true })).rejects.toMatchObject({ code: 'LANE_REMOVED' });
  for (const { lane } of [a, b]) {
    expect((await read(`${lane}/items?removed=true`)).status).toBe(404);
    expect((await read(`${lane}/blocks?from=1&to=2`, REPLICATION)).status).toBe(404);
  }
});
