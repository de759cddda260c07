// @module-tag slow
// Wrong flags on real processes, where sockets and a child process matter. test/scenarios/settings has every setting.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../../../../src/lab/free-port.js';
import { ALL, cluster, done, home, LONG_MS, run, seq } from '../../../support/stories/fleet-operator.js';
import { flagsOf } from '../../../support/live-sequencers.js';
import { eventually } from '../../../support/patience.js';
import { runSeq } from '../../../support/spawn-seq.js';
import { runUnderAclRule } from '../../../support/servers/under-acl-rule.js';

runUnderAclRule();

test('a wrong --advertise and a dropped --backup → status names both', { timeout: LONG_MS }, async () => {
  const nodes = await cluster(['a']);
  const findings = async (): Promise<Record<string, string>> => {
    const { report } = (await seq(nodes, 'status')).data as unknown as {
      report: { findings: { code: string; reason: string }[] };
    };
    return Object.fromEntries(report.findings.map(({ code, reason }) => [code, reason]));
  };
  const nowhere = `http://127.0.0.1:${await freePort()}`;
  const backup = join(home, 'backup');
  const one = await run(nodes, ALL, undefined, ['--group', 'one', '--advertise', nowhere, '--backup', backup]);
  await eventually(() => done(nodes, 'lane', 'balance', '--across-groups'));
  const two = await run(nodes, ALL, undefined, ['--group', 'two']);
  await eventually(async () => {
    await fetch(`${two.address}/v1/lanes/a/status`).then((answer) => answer.text());
    expect((await findings())['RELAY_FAILING']).toContain(`group one; ${one.id} advertises ${nowhere}`);
  });

  const doctor = async (format: string): Promise<string> =>
    (await runSeq(home, ['doctor', ...flagsOf(nodes), '--node-timeout', '3s', '-o', format])).stdout;
  expect(await doctor('wide')).toMatch(
    new RegExp(`--backup +${backup} +${one.id}\n--backup +\\(not set\\) +${two.id}`),
  );
  expect(await doctor('plain')).not.toContain(backup);

  await one.kill();
  await run(nodes, ALL, one.store, ['--group', 'one'], {}, one.id);
  await two.submit('a', 'relayed');
  await eventually(async () => {
    const found = await findings();
    expect(found).not.toHaveProperty('RELAY_FAILING');
    expect(found['BACKUP_DROPPED']).toMatch(new RegExp(`${one.id} on .* without --backup`));
  });
});
