// `seq trace` asks the leader's queue, because an item stays there after its caller has got 504.
import { expect, test } from 'vitest';
import { traceResult } from '../../../src/cli/present/trace.js';
import { startHttpServer } from '../../support/network/http-server.js';
import { traceItem } from '../../../src/core/inspect/trace/trace.js';
import { VirtualCluster } from '../../support/memory/virtual-cluster.js';

test('trace: an item for which no request waits → absent, then queued, then committed', async () => {
  const cluster = new VirtualCluster();
  const { sequencer } = cluster.start('seq-a');
  await cluster.clock.advance(5500);
  const server = await startHttpServer({ api: sequencer, listen: { host: '127.0.0.1', port: 0 }, maxBlockBytes: 1024 });
  const wanted = { key: 'k' };
  const trace = async () =>
    traceResult(
      await traceItem({
        urls: [server.url],
        wanted,
        access: {},
        lane: null,
        limitMs: 30_000,
        wall: Date.now,
        signal: new AbortController().signal,
      }),
      wanted,
    ).data;
  try {
    expect(await trace()).toMatchObject({ state: 'absent' });
    void sequencer.submit([{ key: 'k', data: Buffer.from('x') }]);
    expect(await trace()).toMatchObject({ state: 'queued' });
    await cluster.clock.advance(3000);
    expect(await trace()).toMatchObject({ state: 'committed' });
  } finally {
    await server.close();
  }
});
