// A log rotation hook sends SIGUSR1 or SIGUSR2 to every process of a service.
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { endAllAfterEach, initialise, redis, start } from '../../../support/live-sequencers.js';
import { until } from '../../../support/patience.js';
import { newHome, root } from '../../../support/spawn-seq.js';

endAllAfterEach();

const KIT = `import { serve } from '${root}/dist/app.js';
serve({ version: '1', initial: () => ({}), apply: () => 1 });`;

test('SIGUSR1 to every process, and SIGUSR2 to those of seq → no port opens, and none ends', async () => {
  const nodes = { r1: await redis() };
  await initialise(nodes);
  const home = newHome();
  const app = join(home, 'app.mjs');
  const tokens = join(home, 'tokens');
  writeFileSync(app, KIT);
  writeFileSync(tokens, 'a-token-of-a-test\n');
  const a = await start('a', nodes, ['--http-token-file', tokens, '--apply', '--', process.execPath, app]);
  const headers = { authorization: 'Bearer a-token-of-a-test' };
  const commit = () =>
    until('an item is committed', async () => {
      const answer = await fetch(`${a.url}/v1/submit`, { method: 'POST', body: 'x', headers }).catch(() => undefined);
      return answer?.ok || undefined;
    });
  const children = (): string[] =>
    execFileSync('ps', ['-ww', '-o', 'pid=,args=', '--ppid', String(a.child.pid)], { encoding: 'utf8' })
      .split('\n')
      .filter((line) => /io-main|seq-guard|app\.mjs/.test(line));
  await commit();
  const before = children();
  expect(before.length).toBeGreaterThan(2);

  for (const line of [`${a.child.pid}`, ...before]) {
    process.kill(parseInt(line), 'SIGUSR1');
    if (!line.includes('app.mjs')) process.kill(parseInt(line), 'SIGUSR2');
  }
  await until('the log line', () => a.log.find((line) => line.includes('SIGUSR2')));
  await commit();
  expect(children()).toEqual(before);
  const listening = execFileSync('ss', ['-Hltnp'], { encoding: 'utf8' }).split('\n');
  const portsOf = (line: string): number => listening.filter((one) => one.includes(`pid=${parseInt(line)},`)).length;
  expect([`${a.child.pid}`, ...before].map(portsOf)).toEqual([1, ...before.map(() => 0)]);
});

test('a debugger was opened while Node.js was starting → it is closed', () => {
  const program = `import inspector from 'node:inspector';
    inspector.open(0);
    await import('${root}/dist/app.js');
    console.error('debugger:', inspector.url());`;
  const env = { SEQUENCER_PROTOCOL: '2' };
  const { stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { env, encoding: 'utf8' });
  expect(stderr).toContain('debugger: undefined');
});
