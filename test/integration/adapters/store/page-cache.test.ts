// @module-tag slow
// Power cuts that lose the page cache, which a SIGKILL alone does not. test/long has more cuts, and the control.
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { withLab } from '../../../support/lab.js';
import { LoopDisk, NO_LOOP_DISK } from '../../../support/store/loop-disk.js';
import { losePageCache } from '../../../support/store/page-cache-cuts.js';
import { allOnRoster, LaneLoad, powerOn } from '../../../support/store/power-cuts.js';
import { newHome } from '../../../support/spawn-seq.js';

test('a sequencer loses its page cache three times → its store has the item of every receipt', async (context) => {
  expect(await losePageCache(context, 3)).toEqual([]);
});

test('a power cut of the whole cluster → it recovers by itself, and has each acknowledged item once', async (context) => {
  const directory = newHome();
  const disk = LoopDisk.tryMount(directory) ?? context.skip(NO_LOOP_DISK);
  await withLab(
    { directory, persist: 'none', autoRecover: true, eager: true, ttlMs: 1500, blockTimeMs: 300 },
    async (lab) => {
      // The lab does not sync its own configuration files.
      execFileSync('sync', ['-f', directory]);
      const load = new LaneLoad(lab);
      onTestFinished(() => load.stop());
      await allOnRoster(lab);
      await load.goesOn();
      await disk.cutPower(
        lab,
        lab.places.map(({ name }) => name),
      );
      await powerOn(lab);
      await load.goesOn();
      expect(await load.stopAndCheck()).toBeGreaterThanOrEqual(4);
    },
  );
});
