// @module-tag slow
// This build's kit loads the snapshots that a released kit wrote (kit.ts), and gives the same digests and files.
import { expect, test } from 'vitest';
import { FOURTH, RELEASES } from '../../scripts/releases.mjs';
import { newHome, root } from '../support/spawn-seq.js';
import { hasData, readData, unpack, type KitData } from './data.js';
import { KIT, runKit } from './kit.js';

test.each(RELEASES.filter((commit) => hasData(commit, KIT)))(
  'the kit of %s → the same replies and files',
  async (commit) => {
    const data = readData<KitData>(commit, KIT);
    const recorded = newHome();
    await unpack(commit, KIT, recorded, [[data.home, recorded]]);
    const { runs } = runKit(root, newHome(), recorded);
    // These records have undefined values, whose keys that release left out of its snapshot.
    const plain = runs.find(({ name }) => name === 'plain-json')!;
    if (commit === FOURTH) for (const { files } of [plain.fromStart, plain.fromSnapshot]) delete files['order.json'];
    expect(runs).toEqual(data.runs);
  },
);
