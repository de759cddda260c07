// A command in a reused process behaves as in its own.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../support/servers/redis-server.js';
import { newHome, runUnchecked, type RunOptions } from '../support/spawn-seq.js';

const STEPS: [line: string, options?: RunOptions][] = [
  ['context set a --node redis://127.0.0.1:1 -q'],
  ['context ls', { env: { SEQ_OUTPUT: 'csv' } }],
  ['context ls --bogus'],
  ['context ls'],
  ['context ls -o table', { env: { FORCE_COLOR: '1' } }],
  ['context ls -o table'],
];

test('commands in a row → no variable, exit code or output reaches the next one', async () => {
  const reused = newHome();
  const own = newHome();
  for (const [line, options] of STEPS) {
    const run = async (home: string, ownProcess: boolean): Promise<string> => {
      const { code, stdout, stderr } = await runUnchecked(home, line.split(' '), { ...options, ownProcess });
      return JSON.stringify({ code, stdout, stderr }).replaceAll(home, '~');
    };
    expect(await run(reused, false), line).toBe(await run(own, true));
  }
});

test('a password file is emptied → the next command does not remember its content', async () => {
  const redis = await startRedis({ args: ['--requirepass', 'secret'] });
  onTestFinished(() => redis.stop());
  const home = newHome();
  const env = { SEQ_PASSWORD_FILE: join(home, 'file'), SEQ_NODE_TIMEOUT: '10s' };
  const initWith = async (password: string): Promise<number | null> => {
    writeFileSync(env.SEQ_PASSWORD_FILE, password, { mode: 0o600 });
    return (await runUnchecked(home, ['cluster', 'init', '--dry-run', '--node', redis.url], { env })).code;
  };
  expect(await initWith('secret')).toBe(0);
  expect(await initWith('')).not.toBe(0);
});

test('a command does not end → it is killed, and the next one runs', async () => {
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const endless = ['wait', '--for', 'healthy', '--timeout', '1h', '--node', redis.url];
  redis.pause();
  expect(await runUnchecked(newHome(), endless, { limitMs: 300 })).toMatchObject({ code: null, signal: 'SIGKILL' });
  expect(await runUnchecked(newHome(), ['context', 'ls'])).toMatchObject({ code: 0 });
});
