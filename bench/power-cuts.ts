// How soon does a cluster with automatic recovery commit again after three servers and two sequencers were killed at
// once? The bench fails if an item is lost or duplicated.
import { withLab } from '../test/support/lab.js';
import { powerCuts } from '../test/support/store/power-cuts.js';
import { SEQ_SETTINGS } from './client/seq.js';
import { median } from './harness/statistics.js';
import type { Bench } from './harness/words.js';

const SIZES = { 'one lane': {}, '100 lanes': { lanes: 100 } };

export const bench: Bench = {
  title: 'automatic recovery after a power cut',
  limitS: 240,
  async run(on) {
    for (const [size, lanes] of Object.entries(SIZES))
      for (const persist of ['none', 'always'] as const) {
        const name = `${size}, persistence ${persist}`;
        if (!on.wants(name)) continue;
        const options = { ...SEQ_SETTINGS, ...lanes, persist };
        const { backMs } = await withLab(options, (lab) => powerCuts(lab, on.pick(9, 3)));
        on.figure({ what: `${name}: median`, value: median(backMs), unit: 'ms' });
        on.figure({ what: `${name}: longest`, value: Math.max(...backMs), unit: 'ms' });
      }
  },
};
