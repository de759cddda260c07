// @module-tag slow
// A server that lacks what safety rests on never gets a vote: not at init, not as a successor, not as one more node,
// and not when it takes the address of a member. It is refused by name, and is not called unreachable.
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RedisNode } from '../../../../src/adapters/redis/node.js';
import {
  serverWithout,
  startRedis,
  type RedisOptions,
  type RedisServer,
} from '../../../support/servers/redis-server.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const home = newHome();
const PATIENT = ['--node-timeout', '5s'];

async function start(options: RedisOptions): Promise<RedisServer> {
  const server = await startRedis(options);
  onTestFinished(() => server.stop());
  return server;
}

async function refusalOf(...args: string[]): Promise<string> {
  const { code, stdout } = await runSeq(home, [...args, ...PATIENT, '--json']);
  const { error } = JSON.parse(stdout) as { error: { code: string; message: string } };
  return `${code} ${error.code} ${error.message}`;
}

describe.skipIf(process.platform !== 'linux')('a server that cannot be a node', () => {
  test.each<[string, () => RedisOptions]>([
    ['SERVER_UNSUPPORTED r1 .* lacks run_id', () => ({ program: serverWithout('run_id', home) })],
    ['SERVER_UNSUPPORTED r1 .* lacks master_replid', () => ({ program: serverWithout('master_replid', home) })],
    ['SERVER_UNSUPPORTED r1 .* not allow INFO in a script', () => ({ args: ['--rename-command', 'INFO', ''] })],
    ['SERVER_UNSUPPORTED r1 .* no command EVALSHA', () => ({ args: ['--rename-command', 'EVALSHA', ''] })],
    ['REDIS_CLUSTER r1 .* part of a Redis Cluster', () => ({ args: ['--cluster-enabled', 'yes'] })],
  ])('cluster init and status → %s, and nothing is written', async (expected, options) => {
    const server = await start(options());
    expect(await refusalOf('cluster', 'init', '--node', `r1=${server.url}`)).toMatch(new RegExp(`^78 ${expected}`));
    const status = await runSeq(home, ['status', '--node', `r1=${server.url}`, ...PATIENT]);
    expect(status.stdout + status.stderr).toMatch(new RegExp(expected.replace(/^.*\.\* /, '').replaceAll(' ', '\\s+')));
    expect(status.stdout + status.stderr).not.toMatch(/NODE_UNREACHABLE|try again|ping/);
    const redis = new Redis(server.url, { protocol: 2, enableReadyCheck: false });
    expect(await redis.dbsize().finally(() => redis.disconnect())).toBe(0);
  });

  test('the scripts that make a memory refuse it themselves, whoever calls them', async () => {
    const server = await start({ program: serverWithout('run_id', home) });
    const node = new RedisNode({ id: 'r1', url: server.url, identity: { cluster: 'test.1', lane: '' } });
    onTestFinished(() => node.close());
    const admission = { owner: 'a/1', epoch: 1, nonce: 'n', floor: 0, floorHash: '0'.repeat(64), keepMs: 1000 };
    const replies = [
      await node.call({ script: 'bootstrap_prepare', nonce: 'n' }, 20_000),
      await node.call({ script: 'begin_admission', ...admission }, 20_000),
    ];
    expect(replies).toMatchObject([{ reason: 'UNSUPPORTED' }, { reason: 'UNSUPPORTED' }]);
  });

  describe('beside a running cluster', () => {
    let members: RedisServer[];
    let leader: SequencerProcess;
    const nodes = (): string[] => members.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]);
    beforeAll(async () => {
      members = await Promise.all([startRedis(), startRedis(), startRedis()]);
      leader = startSequencer(home, [...nodes(), '--bootstrap', '--ttl', '12s', ...PATIENT]);
      expect((await runSeq(home, ['wait', '--for', 'leader', '--timeout', '2m', ...nodes(), ...PATIENT])).code).toBe(0);
    });
    afterAll(async () => {
      leader.child.kill('SIGKILL');
      await Promise.all(members.map((member) => member.stop()));
    });

    test('node replace and cluster resize → refused by name', async () => {
      const { url } = await start({ program: serverWithout('master_replid', home) });
      const refused = /^78 SERVER_UNSUPPORTED .* lacks master_replid/;
      expect(await refusalOf('node', 'replace', '--on', 'r3', '--to', url, '--yes', ...nodes())).toMatch(refused);
      expect(await refusalOf('cluster', 'resize', '--add', `r4=${url}`, '--yes', ...nodes())).toMatch(refused);
    });

    test('it takes the address of a member → node admit is refused by name', async () => {
      await members[2]!.restart({ program: serverWithout('run_id', home) });
      expect(await refusalOf('node', 'admit', '--on', 'r3', ...nodes())).toMatch(
        /^78 SERVER_UNSUPPORTED r3.* lacks run_id/,
      );
    });
  });
});

test('servers without CONFIG → doctor --exit-code ends with 0, and no advice needs CONFIG', async () => {
  const servers = await Promise.all([1, 2, 3].map(() => start({ args: ['--rename-command', 'CONFIG', ''] })));
  const nodes = [...servers.flatMap(({ url }, at) => ['--node', `r${at + 1}=${url}`]), ...PATIENT];
  expect((await runSeq(home, ['cluster', 'init', ...nodes])).code).toBe(0);
  for (const id of ['a', 'b']) {
    const { child } = startSequencer(home, [...nodes, '--id', id, '--ttl', '12s', '--http', '127.0.0.1:0']);
    onTestFinished(() => void child.kill('SIGKILL'));
  }
  await runSeq(home, ['wait', '--for', 'healthy', '--timeout', '2m', ...nodes]);
  const doctor = () => runSeq(home, ['doctor', '--exit-code', ...nodes]);
  await expect.poll(doctor).toMatchObject({ code: 0, stdout: expect.stringContaining('appendonly') });
  expect((await doctor()).stdout).not.toMatch(/config set/i);
});
