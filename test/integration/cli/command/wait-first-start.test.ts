// @module-tag slow
// A wait that begins before the first sequencer of the default lane, in a cluster that has other lanes too.
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { startRedis } from '../../../support/servers/redis-server.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

test('wait --for leader returns to the default lane once a sequencer serves it', async () => {
  const home = newHome();
  const servers = await Promise.all([1, 2, 3].map(() => startRedis()));
  let sequencer: SequencerProcess | undefined;
  onTestFinished(async () => {
    await sequencer?.stop();
    await Promise.all(servers.map((server) => server.stop()));
  });
  const nodes = servers.map(({ url }, at) => `r${at + 1}=${url}`).join(' ');
  const env = { SEQ_NODE: nodes, SEQ_NODE_TIMEOUT: '3s', SEQ_TTL: '15s', SEQ_TIMEOUT: '60s' };
  await runSeq(home, ['cluster', 'init'], { env });
  await runSeq(home, ['lane', 'add', 'idle'], { env });

  const { code, stdout } = await runSeq(home, ['wait', '--for', 'leader', '--verbose', '--json'], {
    env,
    during: async ({ stderr }) => {
      let notes = '';
      stderr!.on('data', (chunk: Buffer) => (notes += chunk.toString()));
      while (!notes.includes('met in 0 of 1 lanes')) await once(stderr!, 'data');
      sequencer = startSequencer(home, ['--id', 'a', '--store', join(home, 'a'), '--http', '127.0.0.1:0'], { env });
    },
  });

  expect([code, JSON.parse(stdout).data.now]).toEqual([0, expect.stringMatching(/^a leads in epoch/)]);
});
