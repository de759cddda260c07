// @module-tag slow
// `seq events --follow` beside real servers and sequencers, for one lane and for a fleet.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../../../support/servers/redis-server.js';
import { schemaProblems } from '../../../support/schema.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { bin, environment, newHome, runSeq } from '../../../support/spawn-seq.js';

test.each([
  ['one lane', '', []],
  ['a fleet', 't-1', ['--lanes', 't-*']],
])('events: %s gets a leader, loses it and a node → a line for each', async (_, lane, lanes) => {
  const home = newHome();
  const servers = await Promise.all([1, 2, 3].map(() => startRedis()));
  onTestFinished(async () => void (await Promise.all(servers.map((server) => server.stop()))));
  const nodes = [...servers.flatMap(({ url }, i) => ['--node', `r${i + 1}=${url}`]), '--node-timeout', '500ms'];
  expect((await runSeq(home, ['cluster', 'init', ...nodes])).code).toBe(0);
  if (lane !== '') expect((await runSeq(home, ['lane', 'add', lane, ...nodes])).code).toBe(0);

  const args = ['events', '--follow', '--interval', '250ms', '-o', 'ndjson', ...lanes, ...nodes];
  const child = spawn(process.execPath, [bin, ...args], { env: environment(home), stdio: ['ignore', 'pipe', 2] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const events: object[] = [];
  createInterface({ input: child.stdout! }).on('line', (line) => events.push(JSON.parse(line)));
  const next = async (event: object) => {
    await expect.poll(() => events).toContainEqual(expect.objectContaining(event));
    events.length = 0;
  };
  await next({ kind: 'leader', lane, leader: null, text: 'there is no leader' });

  const sequencer = startSequencer(home, ['--id', 'seq-a', '--ttl', '5s', ...lanes, ...nodes]);
  onTestFinished(() => void sequencer.child.kill('SIGKILL'));
  await next({ kind: 'leader', lane, level: 'ok', leader: 'seq-a', epoch: expect.stringMatching(/^\d+$/) });
  const now = JSON.parse((await runSeq(home, ['events', '-o', 'json', ...lanes, ...nodes])).stdout);
  expect(now.data.events).toMatchObject([{ kind: 'verdict' }, { kind: 'leader', leader: 'seq-a' }]);
  expect(schemaProblems(now)).toBe('');

  sequencer.child.kill('SIGTERM');
  await next({ kind: 'leader', lane, level: 'crit', leader: null });
  await servers[2]!.stop();
  await next({ kind: 'node', level: 'warn', subject: 'r3' });
  child.kill('SIGINT');
  expect(await new Promise((resolve) => child.on('close', resolve))).toBe(130);
});
