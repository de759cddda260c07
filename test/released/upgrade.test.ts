// @module-tag slow
// A cluster that began with an older release. This build migrates its data while the sequencers are stopped, and the
// previous release continues from that. Under keyed load, each host then goes to this build and back.
import { expect, test } from 'vitest';
import { builtRelease, FIRST, FOURTH, PREVIOUS, SECOND, TENTH } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { blocksOf, placesOf, readData, receiptsOf, type ClusterData } from './data.js';
import { Hosts } from './hosts.js';
import { KeyedLoad } from './keyed-load.js';
import { migrateCluster, recordedLevel, restoreCluster } from './recorded-cluster.js';
import { onStage, PATIENT, routesOf } from './stage.js';

const withoutFlag = (flags: string[], name: string): string[] =>
  flags.filter((flag, at) => flag !== name && flags[at - 1] !== name);

test.each([
  { name: 'named-lane', commit: FIRST, level: 1 },
  { name: 'fleet', commit: SECOND, level: 1 },
  { name: 'fleet', commit: FOURTH, level: 3 },
  { name: 'default-lane', commit: TENTH, level: 5 },
])('$name at level $level: host by host, and back → no item is lost or doubled', { timeout: 600_000 }, (row) =>
  onStage(async (stage) => {
    const previous = builtRelease(PREVIOUS);
    const data = readData<ClusterData>(row.commit, row.name);
    expect(recordedLevel(data)).toBe(row.level);
    await restoreCluster(stage, row.commit, row.name, data);
    const inLane = data.lanes[0]!.name === '' ? [] : ['--lane', data.lanes[0]!.name];
    await migrateCluster(stage, row.commit, data, row.name === 'fleet' ? [] : inLane);

    // The first host has the recorded store.
    const shared = withoutFlag(data.flags, '--retain-blocks');
    const flags = { 'seq-a': shared, 'seq-b': [...withoutFlag(shared, '--store'), '--store', 'store-seq-b'] };
    const hosts = new Hosts(stage, flags);
    for (const id of Object.keys(flags)) await hosts.install(id, previous);
    const loads = data.lanes.map(({ route }) => new KeyedLoad(hosts.addresses, route));
    const awaitReceipts = () => Promise.all(loads.map((load) => load.goesOn()));
    await awaitReceipts();

    for (const program of [root, previous]) {
      for (const id of Object.keys(flags)) {
        await hosts.install(id, program);
        await awaitReceipts();
      }
    }

    await Promise.all(loads.map((load) => load.stopAndCheck()));
    for (const { route, blocks, submissions } of data.lanes) {
      const routes = routesOf(hosts.addresses()[0]!, route);
      expect(await blocksOf(routes, blocks.length)).toMatchObject(blocks);
      for (const one of submissions) expect(placesOf(await receiptsOf(routes, one))).toEqual(placesOf(one.receipts));
    }
    await stage.succeed(previous, ['stream', 'verify', ...inLane, ...PATIENT]);
  }),
);
