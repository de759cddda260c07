// Every shell script of examples/ runs, as it is shipped, on a lab that commits a block for each of 100 items a second.
import { execFile } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasPostgres, startPostgres } from '../support/servers/postgres.js';
import { bin, environment, newHome, root, runSeq } from '../support/spawn-seq.js';
import { startOpenLoad, type OpenLoad } from '../support/states/slowness.js';
import { rollingPatch } from '../support/stories/rolling-patch.js';

const SUBMIT_EVERY_MS = 10;
const home = newHome();
const env = { SEQ_NODE_TIMEOUT: '2s', SEQ: join(home, 'seq') };
let urls: string[];
let load: OpenLoad | undefined;

function writeScript(name: string, body: string): string {
  writeFileSync(join(home, name), `#!/usr/bin/env bash\nset -e\n${body}\n`, { mode: 0o755 });
  return join(home, name);
}

function run(file: string, args: string[], more = {}): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)(file, args, { env: environment(home, { ...env, ...more }) });
}

const SCRIPTS: Record<string, (path: string) => Promise<unknown>> = {
  async 'fenced-job.sh'(path) {
    const postgres = await startPostgres();
    try {
      await run(writeScript('job', `echo one | "$SEQ" lock report -c lab -- "${path}"`), [], postgres.env);
      expect(await postgres.query('SELECT line FROM report')).toEqual(['one']);
    } finally {
      await postgres.stop();
    }
  },
  async 'freeze-backup.sh'(path) {
    const { stdout } = await run(path, ['lab', join(home, 'backup'), urls[0]!], { FREEZE_FOR: '2m' });
    expect(stdout).toMatch(/^default\t\d+$/m);
  },
  'repair-divergent-stream.sh': (path) => run(path, ['lab']),
  'rolling-patch.sh': () => rollingPatch(home, ['seq-a:r1', 'seq-b:r2', ':r3']),
};

beforeAll(async () => {
  writeScript('seq', `exec "${process.execPath}" "${bin}" "$@"`);
  await run(env.SEQ, ['lab', 'up', '--eager', '--ttl', '5s']);
  const { stdout } = await run(env.SEQ, ['lab', 'status', '-o', 'json']);
  const { processes } = (JSON.parse(stdout) as { data: { processes: { url: string }[] } }).data;
  urls = processes.map(({ url }) => url).filter((url) => url.startsWith('http'));
  let sent = 0;
  load = startOpenLoad(SUBMIT_EVERY_MS, async () => {
    const response = await fetch(`${urls[sent++ % urls.length]}/v1/submit`, { method: 'POST', body: 'x' });
    await response.text();
    return response;
  });
}, 300_000);

afterAll(async () => {
  load?.stop();
  await runSeq(home, ['lab', 'down'], { env });
}, 300_000);

test('every script has a test', () => {
  expect(readdirSync(join(root, 'examples')).filter((name) => name.endsWith('.sh'))).toEqual(Object.keys(SCRIPTS));
});

test.for(Object.keys(SCRIPTS))('%s succeeds under load', { timeout: 900_000 }, async (name, context) => {
  if (name === 'fenced-job.sh' && !hasPostgres) return context.skip('PostgreSQL is not installed');
  const before = load!.acknowledged;
  await SCRIPTS[name]!(join(root, 'examples', name));
  expect(load!.acknowledged).toBeGreaterThan(before);
});
