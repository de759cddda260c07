// After a write error, a store rejects every block and does not learn its keys. The host then stops the sequencer, but
// not in the same instant. These scenarios never stop it, so they cover any delay.
import { describe, expect, test } from 'vitest';
import { keyNamesOf } from '../../../src/core/format/chain/items.js';
import { VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

const ITEM = { key: 'k', data: new TextEncoder().encode('item') };

const failStore = ({ store }: VirtualSequencer) => (store.append = () => Promise.reject(new Error('disk full')));
const keysOnNodes = ({ servers }: VirtualCluster) =>
  servers.map(({ state }) => state.entries.flatMap(({ data }) => keyNamesOf(data)));

describe.each([{ eager: true }, { eager: false }, { eager: true, rests: true }])('%j', (options) => {
  async function start() {
    const cluster = new VirtualCluster({ ...options, limits: { retainBlocks: 1000 } });
    const a = cluster.start('seq-a');
    await cluster.until(() => a.store.head().height > 0, 4000, 'a block');
    const b = cluster.start('seq-b');
    await cluster.until(() => b.sequencer.status().ready, 2000, 'a standby');
    return { cluster, a, b };
  }

  test('a new leader cannot store the block that it adopts → a retried item is sequenced once', async () => {
    const { cluster, a, b } = await start();
    for (const node of a.nodes.slice(1)) node.setCut(true);
    void a.sequencer.submit([ITEM]);
    await cluster.until(() => keysOnNodes(cluster)[0]!.length > 0, 500, 'the block on one node');
    a.nodes[0]!.setCut(true);
    await cluster.until(() => b.store.head().height === a.store.head().height, 500, 'equal stores');
    // The silent node may have the block too, so the next leader must adopt it.
    b.nodes[2]!.setCut(true);
    failStore(b);
    await cluster.until(() => b.sequencer.status().role === 'leader', 4000, 'a takeover');
    void b.sequencer.submit([ITEM]);
    await cluster.clock.advance(300);
    expect(keysOnNodes(cluster)).toEqual([['k'], ['k'], []]);
    expect(await b.sequencer.failure).toMatchObject({ code: 'STORE_FAILED' });
  });

  test('a leader cannot store its own block → it proposes no further block', async () => {
    const { cluster, a } = await start();
    failStore(a);
    a.events.length = 0;
    for (const key of ['first', 'second']) {
      void a.sequencer.submit([{ ...ITEM, key }]);
      await cluster.clock.advance(150);
    }
    expect(a.events.filter(({ type }) => type === 'proposed')).toHaveLength(1);
    expect(await a.sequencer.failure).toMatchObject({ code: 'STORE_FAILED' });
  });
});
