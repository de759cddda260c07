// @module-tag slow
// The runbooks of examples/, run as they are shipped, on a lab of real processes.
import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../support/patience.js';
import { rollingPatch, underKeyedLoad } from '../../support/stories/rolling-patch.js';
import { bin, environment, newHome, root, runSeq } from '../../support/spawn-seq.js';
import { Redis } from 'ioredis';

const home = newHome();
const jq = spawnSync('jq', ['--version']).error === undefined;
const NO_JQ = 'jq is not installed: apt-get install jq';
/** A busy machine must not make a healthy node look silent. */
const env = { SEQ_NODE_TIMEOUT: '5s', SEQ: join(home, 'seq') };
interface Data {
  processes: { name: string; pid: number; url: string }[];
  nodes: { url: string }[];
  leader: unknown;
}
const seq = async (...args: string[]) => {
  const { code, stdout, stderr } = await runSeq(home, [...args, '-o', 'json'], { env });
  return { code, stderr, data: (JSON.parse(stdout) as { data: Data }).data };
};

function runbook(name: string, ...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile(
      'bash',
      [join(root, 'examples', name), ...args],
      { env: environment(home, env) },
      (error, stdout, stderr) => resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

function script(name: string, ...lines: string[]): string {
  const path = join(home, name);
  writeFileSync(path, ['#!/usr/bin/env bash', 'set -e', ...lines, ''].join('\n'));
  chmodSync(path, 0o755);
  return path;
}

beforeAll(async () => {
  script('seq', `exec "${process.execPath}" "${bin}" "$@"`);
  expect((await seq('lab', 'up', '--sequencers', '1')).code).toBe(0);
}, 300_000);
afterAll(async () => {
  await seq('lab', 'down');
}, 300_000);

test('runbook: a repair with an unknown context → the exit code and the message of seq', async (context) => {
  if (!jq) return context.skip(NO_JQ);
  const { code, stderr } = await runbook('repair-divergent-stream.sh', 'nowhere');
  expect(code).toBe(66);
  expect(stderr).toContain('nowhere');
});

test('runbook: an entry is gone on one node and nobody leads → repaired, proven; again → nothing to do', async (context) => {
  if (!jq) return context.skip(NO_JQ);
  expect((await seq('wait', '--for', 'height=5', '--timeout', '5m', '-c', 'lab')).code).toBe(0);
  await seq('lab', 'kill', 'seq-a');
  // Its lease stands for a while. A repair would be left to it.
  await until('nobody to lead', async () =>
    (await seq('status', '-c', 'lab')).data.leader === null ? true : undefined,
  );
  const { data } = await seq('node', 'list', '-c', 'lab');
  const redis = new Redis(data.nodes[2]!.url);
  const [[entry] = []] = await redis.xrange('seq:block:stream', '3', '3');
  expect(await redis.xdel('seq:block:stream', entry!)).toBe(1);
  redis.disconnect();
  expect((await seq('stream', 'verify', '-c', 'lab')).code).toBe(1);
  const repaired = await runbook('repair-divergent-stream.sh', 'lab');
  expect(repaired.code, `${repaired.stdout}\n${repaired.stderr}`).toBe(0);
  expect((await seq('stream', 'verify', '-c', 'lab')).code).toBe(0);
  expect((await runbook('repair-divergent-stream.sh', 'lab')).code).toBe(0);
}, 600_000);

test('runbook: a rolling patch under load → no call fails, and only an earlier cordon remains', async (context) => {
  if (!jq) return context.skip(NO_JQ);
  await seq('lab', 'start', 'seq-a');
  expect((await seq('lab', 'up', '--sequencers', '2')).code).toBe(0);
  const urls = (await seq('lab', 'status')).data.processes.flatMap(({ url }) => (url.startsWith('http') ? url : []));
  await underKeyedLoad(urls, [''], () => rollingPatch(home, ['seq-a:r1']));
  expect((await seq('cordon', 'seq-a', '--undo', '--dry-run', '-c', 'lab')).data).toMatchObject({ changed: false });

  expect((await seq('cordon', 'seq-a', '--yes', '--reason', 'bad disk', '-c', 'lab')).code).toBe(0);
  const again = await runbook('rolling-patch.sh', 'lab', join(home, 'second'), 'true', 'host:seq-a:');
  expect(again.code, again.stderr).toBe(0);
  await until('the earlier cordon', async () =>
    JSON.stringify(await seq('status', '-c', 'lab')).includes('(bad disk)'),
  );
}, 600_000);
