// Do more machines add capacity behind a plain load balancer? `--only` takes `capacity`, `growth`, `spread`,
// `spread one` or `spread lanes`. BENCH_LANES sets the number of lanes of the first two.
import type { Bench } from './harness/words.js';
import { compareCapacity } from './scale-out/capacity.js';
import { measureGrowth } from './scale-out/growth.js';
import { measureSpread, SPREAD_ROWS } from './scale-out/spread.js';
import { programPath } from './support/peer.js';

export const bench: Bench = {
  title: 'groups behind a load balancer',
  limitS: 400,
  async run(on) {
    const haproxy = programPath('haproxy');
    for (const [name, measure] of Object.entries({ capacity: compareCapacity, growth: measureGrowth })) {
      if (!on.wants(name)) continue;
      if (haproxy === undefined) on.skip(`${name}: no haproxy on PATH`);
      else await measure(on, haproxy);
    }
    for (const row of SPREAD_ROWS) if (on.wants(row.name)) await measureSpread(on, row);
  },
};
