// @module-tag slow
// `--lanes '*'` includes the default lane in every command that checks or exports.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { endAllAfterEach, flagsOf, initialise, redis, start } from '../../support/live-sequencers.js';
import { until } from '../../support/patience.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';
import { editOnRedis } from '../../rehearsal/damage/editors.js';

endAllAfterEach();

test('a block of the default lane is corrupt on one node → every check fails for `*`, and none for the named lanes', async () => {
  const nodes = { r1: await redis(), r2: await redis(), r3: await redis() };
  const home = newHome();
  const seq = (line: string) => runSeq(home, [...line.split(' '), '--node-timeout', '3s', ...flagsOf(nodes)]);
  await initialise(nodes);
  await seq('lane add t-1');
  const a = await start('a', nodes, ['--lanes', '_default,t-*', '--rest']);
  for (const lane of ['t-1', ...Array<string>(5).fill('_default')])
    await until('a receipt', async () => {
      const reply = await fetch(`${a.url}/v1/lanes/${lane}/submit`, { method: 'POST', body: 'item' }).catch(() => {});
      return reply?.ok || undefined;
    });
  expect(JSON.parse((await seq('status --lanes * --json')).stdout).data.lanes).toHaveLength(2);
  await editOnRedis(nodes.r1.url, '', { is: 'corrupt', index: 2, field: 'data' });
  for (const command of ['verify', 'stream verify', 'repair verify', 'check stream']) {
    expect((await seq(`${command} --lanes t-*`)).code, command).toBe(0);
    expect((await seq(`${command} --lanes *`)).code, command).toBe(1);
  }
  await seq(`stream export --lanes * --file ${join(home, 'bundles')}`);
  expect(readdirSync(join(home, 'bundles'))).toEqual(['_default.bundle', 't-1.bundle']);
});
