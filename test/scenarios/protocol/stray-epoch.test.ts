// Does a node come back by itself after somebody wrote an epoch on it that no term can have reached? And do the other
// nodes keep their small epochs? docs/PROTOCOL.md section 4, "Numbers".
import { expect, it } from 'vitest';
import { check } from '../../sim/checkers/index.js';
import { run } from '../../sim/world.js';

const TIMING = { ttlMs: 600, blockTimeMs: 150, nodeTimeoutMs: 30, pollMs: 100, syncMs: 1, wallOffsetMs: 0 };

it.each([
  { nodes: 3, by: 2 ** 33, rests: false, dies: false },
  { nodes: 3, by: 2 ** 40, rests: true, dies: false },
  { nodes: 3, by: 2 ** 48 - 10, rests: false, dies: true },
  { nodes: 5, by: 2 ** 40, rests: false, dies: true },
] as const)('a stray epoch on one node → it is re-admitted: %o', async ({ nodes, by, rests, dies }) => {
  const crash = { at: 1000, kind: 'crash', process: '@leader', afterCalls: 1, downMs: 900, store: 'keep' } as const;
  const { history } = await run({
    seed: 1,
    nodes,
    retainBlocks: 6,
    clients: rests ? 0 : 2,
    thinkMs: 20,
    healAt: 4000,
    processes: ['seq-a', 'seq-b'].map((id) => ({ id, ...TIMING, eager: true, priority: 0, rests })),
    faults: [{ at: 1000, kind: 'raise', node: 'r3', by, ofHolder: false }, ...(dies ? [crash] : [])],
  });
  expect(check(history)).toEqual([]);
  const calls = history.entries.flatMap((entry) => (entry.is === 'op' && entry.outcome === 'accepted' ? [entry] : []));
  expect(calls.filter(({ script }) => script === 'admit').map(({ node }) => node)).toEqual(['r3']);
  expect(calls.filter(({ node, nodeEpoch }) => node !== 'r3' && nodeEpoch > 100)).toEqual([]);
});
