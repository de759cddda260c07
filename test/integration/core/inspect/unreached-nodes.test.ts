// @module-tag slow
// A command with the default timeouts has a worse route to the nodes than the leader.
import { expect, test } from 'vitest';
import {
  afterTest,
  client,
  endAllAfterEach,
  flagsOf,
  initialise,
  redis,
  start,
  type Nodes,
} from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { SlowLine } from '../../../support/network/slow-line.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function seq(nodes: Nodes, ...args: string[]) {
  const { code, stdout } = await runSeq(newHome(), [...args, ...flagsOf(nodes), '-o', 'json']);
  return { code, data: JSON.parse(stdout).data };
}

test('status: two nodes are at maxclients → the leader still commits; they die → no quorum', async () => {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  await initialise(nodes);
  const leader = await start('a', nodes);
  const admins = [client(nodes.r2), client(nodes.r3)];
  const limitClients = (max: number) => Promise.all(admins.map((admin) => admin.config('SET', 'maxclients', max)));
  // A leader that loses a connection on a busy machine must be able to reconnect before the next attempt.
  await eventually(async () => {
    await limitClients(100);
    expect((await seq(nodes, 'status')).data).toMatchObject({ verdict: 'OK' });
    await limitClients(1);
    const { data } = await seq(nodes, 'status');
    expect(data).toMatchObject({ verdict: 'UNKNOWN', reasonCode: 'NODES_UNREACHED', restart: { safe: false } });
    expect(data.reason).toMatch(/r2 and r3.*still committing.*maxclients/);
    expect(data.next.join()).not.toContain('recover');
    expect(await seq(nodes, 'check', 'quorum')).toMatchObject({ code: 3 });
    expect(await leader.submit('item')).toBeDefined();
  });
  await Promise.all([nodes.r2.kill(), nodes.r3.kill()]);
  expect((await seq(nodes, 'status', '--node-timeout', '5s')).data).toMatchObject({
    verdict: 'CRIT',
    reasonCode: 'NO_QUORUM',
  });
});

test('doctor and node list: a round trip fits the node timeout, but a connect does not', async () => {
  const line = new SlowLine({ roundTripMs: 60 });
  afterTest(() => line.close());
  const nodes = { r1: { url: await line.to((await redis()).url) } };
  await initialise(nodes);
  await eventually(async () =>
    expect((await seq(nodes, 'node', 'list')).data.nodes).toMatchObject([{ state: 'OK', note: '' }]),
  );
  await eventually(async () => expect((await seq(nodes, 'doctor')).data).toMatchObject({ nodesChecked: 1 }));
});

test('node list: a server with a password is at maxclients → the limit is named', async () => {
  const server = await redis(['--maxclients', '1']);
  await client(server).config('SET', 'requirepass', 'secret');
  const args = ['node', 'list', ...flagsOf({ r1: server }), '--node-timeout', '5s', '--json'];
  const { stdout } = await runSeq(newHome(), args, { env: { SEQ_PASSWORD: 'secret' } });
  expect(stdout).toContain('maxclients');
});
