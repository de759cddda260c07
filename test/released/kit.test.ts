// @module-tag slow
// This build's kit loads the snapshots that a released kit wrote (kit.ts), and gives the same digests and files.
import { expect, test } from 'vitest';
import { RELEASES } from '../../scripts/releases.mjs';
import { newHome, root } from '../support/spawn-seq.js';
import { hasData, readData, unpack, type KitData } from './data.js';
import { KIT, runKit } from './kit.js';

test.each(RELEASES.filter((commit) => hasData(commit, KIT)))(
  'the kit of %s → the same replies and files',
  async (commit) => {
    const data = readData<KitData>(commit, KIT);
    const recorded = newHome();
    await unpack(commit, KIT, recorded, [[data.home, recorded]]);
    expect(runKit(root, newHome(), recorded).runs).toEqual(data.runs);
  },
);
