// The alarms of a sequencer that starts name what is wrong, and nothing else.
import { expect, test } from 'vitest';
import { Deployment } from '../../support/stories/deployment.js';
import type { Build } from '../../support/memory/virtual-child.js';
import { VirtualCluster, type VirtualSequencer } from '../../support/memory/virtual-cluster.js';

const alarmCodes = ({ events }: VirtualSequencer) =>
  events.flatMap((event) => (event.type === 'alarm' ? event.code : []));

test('the nodes have trimmed blocks → RETENTION_LOST for a store that fell behind, and not for an empty one', async () => {
  const cluster = new VirtualCluster({ limits: { retainBlocks: 4 } });
  const leader = cluster.start('a');
  await cluster.until(() => leader.store.head().height > 0, 10_000, 'a block');
  const { store, sequencer } = cluster.start('late');
  await cluster.until(() => store.head().height > 0, 10_000, 'a copied block');
  const stopped = sequencer.stop('STOPPED', 'a test');
  await cluster.until(() => leader.store.head().height > 20, 60_000, 'a trim');
  await stopped;
  const late = cluster.start('late', store);
  const empty = cluster.start('empty');
  await cluster.clock.advance(5000);
  expect(alarmCodes(late)).toContain('RETENTION_LOST');
  expect(alarmCodes(empty)).not.toContain('RETENTION_LOST');
});

test('the snapshot directory cannot be read or written → SNAPSHOT_FAILED, and no claim of a divergence', async () => {
  const build: Build = { version: '1', features: ['query', 'snapshot'] };
  const lane = await Deployment.of('a', build);
  const deny = () => {
    throw new Error('permission denied');
  };
  Object.assign(lane.folders.get('a')!, { readDispute: deny, keepDispute: deny });
  await lane.restart('a', build);
  expect([...new Set(alarmCodes(lane.running.get('a')!))]).toEqual(['SNAPSHOT_FAILED']);
});
