// @module-tag slow
// A command ends at its timeout although a lookup is still running, and names DNS as the cause.
import { appendFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { inOwnNetwork, startNameServers } from '../../../support/network/own-network.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

inOwnNetwork(import.meta.filename, 'silent DNS, in a network of its own', 120_000, () => {
  test.skipIf(!existsSync('/usr/bin/getent'))('status: DNS is silent for minutes → it exits', async () => {
    const home = newHome();
    const dns = await startNameServers(home);
    onTestFinished(() => dns.close());
    // A command that waited for this lookup would outlast the test.
    appendFileSync(join(home, 'resolv.conf'), 'options timeout:30 attempts:5\n');
    dns.silent = 2;
    const { code, stdout } = await runSeq(home, ['status', '--node', 'redis://r1.test', '--timeout', '4s', '--json']);
    expect([code, JSON.parse(stdout).error]).toMatchObject([
      75,
      { code: 'DEADLINE', why: expect.stringMatching(/DNS.*r1\.test/), next: ['getent ahosts r1.test'] },
    ]);
  });
});
