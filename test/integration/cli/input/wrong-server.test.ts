// @module-tag slow
// An address that leads to another server: the commands say what is there, and how to correct the address.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterTest, endAllAfterEach, redis } from '../../../support/live-sequencers.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';
import { launchServer, onFreePort } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

endAllAfterEach();

async function sentinel() {
  const home = newHome();
  const master = await redis();
  return onFreePort(async (port) => {
    const file = join(home, 'sentinel.conf');
    writeFileSync(
      file,
      `port ${port}\nbind 127.0.0.1\ndir ${home}\nsentinel monitor main 127.0.0.1 ${master.port} 1\n`,
    );
    const child = await launchServer([file, '--sentinel'], /\+monitor master/);
    afterTest(() => child.kill('SIGKILL'));
    return port;
  });
}

async function sequencer() {
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ api: new FakeSequencer(), listen, maxBlockBytes: 1 << 20 });
  afterTest(() => server.close());
  return Number(new URL(server.url).port);
}

const imitating = (serve: (socket: Socket) => void) => async () => {
  const server = createServer((socket) => serve(socket.on('error', () => undefined)));
  afterTest(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
};
const greeting = (text: string) => imitating((socket) => socket.resume().write(text, 'latin1'));
const replying = (reply: (request: Buffer) => string) =>
  imitating((socket) => socket.once('data', (request: Buffer) => socket.end(reply(request))));
const plainRedis = async () => (await redis()).port;

test.each([
  ['redis://AT', 'SERVER_IS_SENTINEL', sentinel, 78, 'sentinel://AT/MASTER'],
  ['redis://AT/2', 'SERVER_IS_SENTINEL', sentinel, 78, 'sentinel://AT/MASTER'],
  ['sentinel://AT/other', 'SENTINEL_LACKS_MASTER', sentinel, 69, 'SENTINEL MASTERS'],
  ['sentinel://AT/main', 'SERVER_IS_NOT_SENTINEL', plainRedis, 69, 'redis://AT'],
  ['redis://AT', 'SERVER_IS_HTTP', sequencer, 69, '6379'],
  ['redis://AT', 'SERVER_IS_SSH', greeting('SSH-2.0-OpenSSH_9.2p1\r\n'), 69, '6379'],
  ['redis://AT', 'SERVER_IS_NATS', greeting('INFO {"server_id":"N"}\r\n'), 69, '6379'],
  ['redis://AT', 'SERVER_IS_MYSQL', greeting('J\0\0\0\n8.0.36\0'), 69, '6379'],
  ['redis://AT', 'SERVER_IS_MEMCACHED', replying(() => 'ERROR\r\nERROR\r\n'), 69, '6379'],
  ['redis://AT', 'SERVER_IS_POSTGRES', replying((request) => (request.length === 8 ? 'N' : '')), 69, '6379'],
  ['redis://AT', 'SERVER_IS_NOT_REDIS', replying(() => '220 ready for mail\r\n'), 69, '6379'],
])('node %s → %s', async (form, cause, start, exit, step) => {
  const at = `127.0.0.1:${await start()}`;
  const flags = ['--node', `r1=${form.replace('AT', at)}`, '--node-timeout', '5s', '--timeout', '1m', '-o', 'json'];
  for (const command of [['cluster', 'init'], ['status'], ['doctor']]) {
    const { code, stdout } = await runSeq(newHome(), [...command, ...flags]);
    if (command[0] !== 'doctor') expect(code, stdout).toBe(exit);
    expect(stdout).toContain(cause);
    expect(stdout).toContain(step.replace('AT', at));
    expect(stdout).not.toMatch(/rename-command|start the Redis server/);
  }
});

test.each([['submit'], ['query', '1']])('%s --http at a Redis server → the step names it', async (...command) => {
  const url = `http://127.0.0.1:${await plainRedis()}`;
  const { stdout } = await runSeq(newHome(), [...command, '--http', url, '--give-up', '1s', '-o', 'json']);
  expect(JSON.parse(stdout).error.code).toBe('NO_SEQUENCER');
  expect(stdout).toContain(`${url} is a Redis server`);
});
