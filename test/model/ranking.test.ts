// Does the best head hold all that was acknowledged (docs/PROTOCOL.md section 8, "Ranking chains")? Random histories of
// three stores that are opened, follow, lead, and are left out of an operator's recovery. They note their generation and
// choose the recoverer by the shipped rules. Checked: a recovery with every store begins with the acknowledged chain.
import { expect, test } from 'vitest';
import { beganText, proofAtOpening, provenanceOf, type GenerationProof } from '../../src/core/protocol/provenance.js';
import { recovererOf, type Answer } from '../../src/core/protocol/roster.js';
import { Prng } from '../sim/random.js';

const SEEDS = 2000;
const STEPS = 80;
const RULES = { proofAtOpening, provenanceOf };

interface Store {
  /** The hashes of its blocks. */
  chain: string[];
  generation: number;
  proof?: GenerationProof;
}

const begins = (chain: string[], start: string[]): boolean => start.every((hash, at) => chain[at] === hash);
const headOf = (chain: string[]) => ({ height: chain.length, hash: chain.at(-1) ?? '0'.repeat(16) });

/** True when a recovery with every store has lost an acknowledged block. */
function loses(seed: number, rules = RULES): boolean {
  const prng = new Prng(seed, 'ranking');
  const stores: Store[] = [0, 1, 2].map(() => ({ chain: [], generation: 0 }));
  let nodes = { generation: 1, chain: [] as string[], began: '', fence: '0@0' };
  /** Since the last recovery that left a store out. */
  let acknowledged: string[] = [];
  const recoverFrom = ({ chain }: Store): void => {
    const generation = nodes.generation + 1;
    nodes = { generation, chain: [...chain], began: beganText(generation, headOf(chain)), fence: `${generation}@0` };
  };
  const answerOf = ({ chain, generation, proof }: Store): Answer => {
    const provenance = rules.provenanceOf({ generation, height: chain.length, proof });
    const heads = new Map([['', { cluster: '', config: '', ...headOf(chain), provenance }]]);
    return { call: '', joined: true, done: false, registry: [], heads };
  };
  for (let step = 0; step < STEPS; step++) {
    const store = prng.pick(stores);
    const dice = prng.int(0, 99);
    if (dice < 88) {
      store.proof = rules.proofAtOpening({ ...store, ...headOf(store.chain) }, nodes.generation, nodes);
      store.generation = nodes.generation;
      if (dice < 20 || !begins(nodes.chain, store.chain)) continue;
      if (store.chain.length === nodes.chain.length) {
        nodes.chain.push(prng.hex(8));
        acknowledged = [...nodes.chain];
      }
      store.chain = nodes.chain.slice(0, store.chain.length + 1);
    } else if (dice < 92) {
      recoverFrom(store);
      acknowledged = [];
    } else {
      const best = stores[Number(recovererOf('', new Map(stores.map((one, at) => [String(at), answerOf(one)]))))]!;
      // The plan has a doubt about a store that contradicts a head that is not proven, and waits for a person.
      const isProven = answerOf(best).heads.get('')!.provenance!.timeUs !== undefined;
      if (!isProven && stores.some(({ chain }) => !begins(best.chain, chain))) continue;
      if (!begins(best.chain, acknowledged)) return true;
      recoverFrom(best);
    }
  }
  return false;
}

const seeds = Array.from({ length: SEEDS }, (_, seed) => seed);

test(`ranking: ${SEEDS} histories → no acknowledged block is lost`, () => {
  expect(seeds.filter((seed) => loses(seed))).toEqual([]);
});

test.each<[string, Partial<typeof RULES>]>([
  ['chains rank by height alone', { provenanceOf: () => ({ generation: 1, timeUs: '0' }) }],
  ['a store takes a generation when it is opened', { provenanceOf: ({ proof }) => proof?.opened ?? { generation: 0 } }],
  [
    'a store takes it with any block, also below its beginning',
    { proofAtOpening: (chain, ...rest) => ({ ...proofAtOpening(chain, ...rest), from: chain.height + 1 }) },
  ],
])('ranking mutant: %s → found', (_, mutant) => {
  expect(seeds.some((seed) => loses(seed, { ...RULES, ...mutant }))).toBe(true);
});
