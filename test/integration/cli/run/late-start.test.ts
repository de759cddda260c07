// @module-tag slow
// At boot, the address of `--http` may be assigned after the service has started.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { inOwnNetwork } from '../../../support/network/own-network.js';
import { until } from '../../../support/patience.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import { startSequencer } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

inOwnNetwork(import.meta.filename, 'start: a late address, in a network of its own', 300_000, () => {
  test('start: the address comes late → the same process serves, and stops cleanly', async () => {
    execFileSync('ip', ['link', 'set', 'lo', 'up']);
    const redis = await startRedis();
    onTestFinished(() => redis.stop());
    const home = newHome();
    const env = { SEQ_NODE: `r1=${redis.url}`, SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
    expect(await runSeq(home, ['cluster', 'init', '--auto-recover'], { env })).toMatchObject({ code: 0 });
    writeFileSync(join(home, 'token'), 'some-token');
    const flags = ['--eager', '--http', '192.0.2.11:7070', '--http-token-file', join(home, 'token')];
    const sequencer = startSequencer(home, flags, { env });
    expect(await sequencer.line(/HTTP_ADDRESS$/)).toMatchObject({ event: 'start' });
    execFileSync('ip', ['address', 'add', '192.0.2.11/32', 'dev', 'lo']);
    const url = await sequencer.url();
    const request = { method: 'POST', body: 'x', headers: { authorization: 'Bearer some-token' } };
    await until('a receipt', async () => (await fetch(`${url}/v1/submit`, request)).ok);
    expect(await sequencer.stop()).toBe(0);
  });
});
