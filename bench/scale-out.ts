// Do more machines add capacity behind a plain load balancer? `--only` takes `capacity`, `spread`, `spread one` or
// `spread lanes`. BENCH_LANES sets the number of lanes of the first.
import type { Bench } from './harness/words.js';
import { compareCapacity } from './scale-out/capacity.js';
import { measureSpread, SPREAD_ROWS } from './scale-out/spread.js';
import { programPath } from './support/peer.js';

export const bench: Bench = {
  title: 'groups behind a load balancer',
  limitS: 600,
  async run(on) {
    if (on.wants('capacity')) {
      const haproxy = programPath('haproxy');
      if (haproxy === undefined) on.skip('capacity: no haproxy on PATH');
      else await compareCapacity(on, haproxy);
    }
    for (const row of SPREAD_ROWS) if (on.wants(row.name)) await measureSpread(on, row);
  },
};
