// @module-tag slow
// A command that inspects every lane reads the list of lanes once, and not again for each unhealthy lane.
import { expect, onTestFinished, test } from 'vitest';
import { plainClient } from '../../../lua/fixture.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const LANES = Array.from({ length: 20 }, (_, at) => `t-${at}`);

test.each(['repair --dry-run', 'stream verify'])(
  '%s, lanes without a leader → fewer scans than lanes',
  async (line) => {
    const server = await startRedis();
    const client = plainClient(server);
    onTestFinished(() => (client.disconnect(), server.stop()));
    const home = newHome();
    const env = { SEQ_NODE: `r1=${server.url}`, SEQ_NODE_TIMEOUT: '3s', SEQ_TIMEOUT: '60s' };
    const seq = (words: string) => runSeq(home, words.split(' '), { env });
    for (const words of ['cluster init', `lane add ${LANES.join(' ')}`]) expect((await seq(words)).code).toBe(0);
    await client.call('CONFIG', 'RESETSTAT');
    expect(JSON.parse((await seq(`${line} --json`)).stdout).data.lanes).toHaveLength(LANES.length);
    const [, scans] = /cmdstat_scan:calls=(\d+)/.exec(await client.info('commandstats'))!;
    expect(Number(scans)).toBeLessThan(LANES.length);
  },
);
