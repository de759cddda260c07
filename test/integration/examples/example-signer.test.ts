// @module-tag slow
// examples/signer.mjs on real sequencers, with a signer that fails while a file exists.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withLab } from '../../support/lab.js';
import { eventually } from '../../support/patience.js';
import { newHome, root, runSeq } from '../../support/spawn-seq.js';

test('every signer is down → status gives the reason, and a waiting item is committed when they return', async () => {
  const home = newHome();
  const down = join(home, 'down');
  const items = join(home, 'items');
  const signer = ['sh', '-c', 'test -e "$0" && exit 7; cksum', down];
  const runArgs = ['--producer', 'exec', '--', process.execPath, join(root, 'examples/signer.mjs'), ...signer];
  await withLab({ ttlMs: 3000, blockTimeMs: 250, runArgs }, async (lab) => {
    const nodes = lab.nodeFlags.flatMap((node) => ['--node', node]);
    const seq = (...args: string[]) => runSeq(home, [...args, ...nodes, '--node-timeout', '2s', '-o', 'json']);
    await lab.waitForLeader();
    writeFileSync(down, '');
    await eventually(async () => {
      const { stdout } = await seq('status');
      for (const part of ['NO_LEADER', 'PRODUCER_UNAVAILABLE', 'signing failed (7)']) expect(stdout).toContain(part);
    });
    writeFileSync(items, 'transfer\n');
    const submitted = seq('submit', items);
    rmSync(down);
    expect(await submitted).toMatchObject({ code: 0 });
    await eventually(async () => expect((await seq('status')).code).toBe(0));
    for (const { name } of lab.sequencers) expect(lab.log(name, 1000).join('\n')).not.toContain('producer restarted');
  });
});
