// Kills either side at random points of a new sequencer's copy. The new store also loses its page cache.
import { mkdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { AgedCluster } from '../support/states/aged-cluster.js';
import { digestOfStore, reuseKey, statusAt } from '../support/states/backfill.js';
import { LoopDisk, NO_LOOP_DISK } from '../support/store/loop-disk.js';
import { eventually, until } from '../support/patience.js';
import { scaled } from '../support/scale.js';

const BLOCKS = 400_000;
const KILLS = 12;
/** Near the start and at the end of the de-duplication window, which is one day. */
const KEYED = [BLOCKS - 85_000, BLOCKS];
const ROUNDS = Array.from({ length: scaled(10) }, (_, at) => at + 1);

test.for(ROUNDS)(
  'round %d → the stores are identical, and no key is forgotten',
  { timeout: 900_000 },
  async (_, context) => {
    const cluster = await AgedCluster.create({ blocks: BLOCKS });
    onTestFinished(() => cluster.stop());
    mkdirSync(cluster.storeOf('b'));
    const disk = LoopDisk.tryMount(cluster.storeOf('b')) ?? context.skip(NO_LOOP_DISK);
    let a = await cluster.startSequencer('a');
    await a.waitFor('/leader');
    let b = await cluster.startSequencer('b');
    const expectKeysKnown = async () => {
      await b.waitFor('/leader');
      for (const height of KEYED) await eventually(async () => expect(await reuseKey(b, height)).toBe(409));
    };

    for (let kill = 0; kill < KILLS; kill++) {
      const wanted = ((kill + Math.random()) * BLOCKS) / KILLS;
      const { height, firstHeight, canTakeOver } = await until(`${Math.ceil(wanted)} blocks`, async () => {
        const status = await statusAt(b);
        return (status.height ?? 0) - (status.firstHeight ?? 1) >= wanted ? status : undefined;
      });
      const side = Math.random() < 0.6 ? 'new' : 'source';
      console.log(`killing the ${side} sequencer at blocks ${firstHeight} to ${height}`);
      if (side === 'new') {
        await disk.cutPower({ pid: () => b.pid, kill: () => b.stop('SIGKILL').then(() => true) }, ['b']);
        b = await cluster.startSequencer('b');
      } else {
        await a.stop('SIGKILL');
        if (canTakeOver) await expectKeysKnown();
        a = await cluster.startSequencer('a');
      }
    }

    await eventually(async () => expect(await statusAt(b)).toMatchObject({ firstHeight: 1, ready: true }));
    await a.stop();
    await expectKeysKnown();
    await b.stop();
    expect(await digestOfStore(cluster.storeOf('b'), BLOCKS)).toBe(await digestOfStore(cluster.storeOf('a'), BLOCKS));
  },
);
