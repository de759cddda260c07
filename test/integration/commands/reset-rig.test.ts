// @module-tag slow
// A user's test rig flushes the nodes, its sequencer restarts once, and the rig then deletes the store and
// initialises the nodes again.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { plainClient } from '../../lua/fixture.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startSequencer } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';
import { answerOf } from '../../released/stage.js';

test.runIf(process.platform === 'linux').each([
  ['the default lane', []],
  ['a separate lane', ['--lane', 'eu']],
])('%s: flushed, reported, and the store deleted → only cluster init starts a new chain', async (_name, lane) => {
  const server = await startRedis();
  const admin = plainClient(server);
  onTestFinished(() => (admin.disconnect(), server.stop()));
  const home = newHome();
  const store = join(home, 'store');
  const flags = ['--node', `r1=${server.url}`, '--node-timeout', '1s', ...lane];
  const init = async (): Promise<string> => {
    const { stdout } = await runSeq(home, ['cluster', 'init', '--no-auto-recover', '-o', 'json', ...flags]);
    return (JSON.parse(stdout) as { error: { code: string } | null }).error?.code ?? 'OK';
  };
  const start = (...more: string[]) => {
    const sequencer = startSequencer(home, ['--id', 'a', '--store', store, '--http', '127.0.0.1:0', ...flags, ...more]);
    onTestFinished(() => void sequencer.child.kill('SIGKILL'));
    return sequencer;
  };
  const commitAndStop = async (): Promise<void> => {
    const sequencer = start();
    await answerOf(`${await sequencer.url()}/v1/submit`, { method: 'POST', body: 'item' });
    await sequencer.stop();
  };

  expect(await init()).toBe('OK');
  await commitAndStop();
  await admin.flushall();
  expect(await start().ended).toBeGreaterThan(0);
  expect(await init()).toBe('CHAIN_EXISTS');
  rmSync(store, { recursive: true });
  await start('--bootstrap').line(/CHAIN_EXISTS/);
  expect(await init()).toBe('OK');
  await commitAndStop();
});
