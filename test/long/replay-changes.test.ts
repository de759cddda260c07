// 100 seeded changes of a bank's logic against the history that a real sequencer recorded. The block that `seq replay`
// must name is found independently, by running both logics in this process.
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { kitProgram } from '../support/children/kit.js';
import { withLab } from '../support/lab.js';
import { STANDSTILL_MS } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

const CHANGES = Math.min(100, scaled(100));
const BLOCKS = 150;
const BANK = `(state, { text }) => {
  const [from, to, amount] = JSON.parse(text);
  const balance = state.balances[from] ?? 100;
  if (balance < amount) return { error: 'overdrawn' };
  state.balances[from] = balance - amount;
  state.balances[to] = (state.balances[to] ?? 100) + amount;
  state.transfers += 1;
  return { left: state.balances[from], id: state.transfers };
}`;
const INITIAL = '({ balances: {}, transfers: 0 })';

/** What is replaced, and by what. The first three change only a result, and the next two at first only the state. */
const KINDS: [string, (n: number) => string][] = [
  ["'overdrawn'", (n) => `amount - balance > ${n % 40} ? 'far overdrawn' : 'overdrawn'`],
  ['id: state.transfers', (n) => `id: state.transfers === ${n} ? 0 : state.transfers`],
  ['left: state.balances[from]', (n) => `left: from === ${n % 20} ? String(balance - amount) : state.balances[from]`],
  ['+ amount;', (n) => `+ amount - (amount === ${n % 60} ? 1 : 0);`],
  ['state.transfers += 1;', (n) => `if (++state.transfers === ${n}) state.flag = true;`],
  ['balance < amount', (n) => `balance + (to === ${n % 20} ? 30 : 0) < amount`],
  ['state.transfers += 1;', (n) => `if (++state.transfers === ${n}) throw new Error('bug');`],
];
const SOUND = [BANK, BANK.replace('+= 1', '++'), BANK.replace(/\{ (left.*), (id.*) \}/, '{ $2, $1 }')];

let seed = 1;
const random = (below: number): number => (seed = (seed * 48_271) % 2_147_483_647) % below;
const program = (logic: string) =>
  kitProgram('js', `serve({ version: '1', initial: () => ${INITIAL}, apply: ${logic} })`);

function firstChanged(logic: string, blocks: Map<number, string[]>): number | undefined {
  const [before, after] = [BANK, logic].map((source) => {
    const [state, apply] = new Function(`return [${INITIAL}, ${source}]`)();
    return (texts: string[]) => [texts.map((text) => apply(state, { text })), state];
  });
  for (const [height, texts] of blocks)
    try {
      if (!isDeepStrictEqual(before!(texts), after!(texts))) return height;
    } catch {
      return height;
    }
  return undefined;
}

test(
  'replay: 100 seeded changes → each named at its first block; sound builds pass',
  { timeout: 1_800_000 },
  async () => {
    const runArgs = ['--apply', '--', ...program(BANK)];
    await withLab({ sequencers: 1, ttlMs: 4000, blockTimeMs: 1000, eager: true, runArgs }, async (lab) => {
      const client = new SequencerClient({ urls: [lab.url('seq-a')], giveUpMs: STANDSTILL_MS });
      const blocks = new Map<number, string[]>();
      for (let call = 0; call < BLOCKS; call++) {
        const transfer = (at: number) => ({
          key: `${call}-${at}`,
          data: `[${random(20)},${random(20)},${random(60)}]`,
        });
        const items = [0, 1, 2, 3].map(transfer);
        for (const [at, { height }] of (await client.submit(items, { wait: 'result' })).entries())
          blocks.set(height, [...(blocks.get(height) ?? []), items[at]!.data]);
      }
      client.close();
      await lab.kill('seq-a', 'SIGTERM', STANDSTILL_MS);
      const replay = async (logic: string) => {
        const flags = ['--store', lab.dataDirectory('seq-a'), '--json'];
        const { code, stdout } = await runSeq(newHome(), ['replay', ...flags, '--', ...program(logic)]);
        return { code, ...JSON.parse(stdout).data };
      };

      for (const logic of SOUND)
        expect(await replay(logic)).toMatchObject({ code: 0, compared: { blocks: blocks.size } });
      const tried = new Set<string>();
      for (let draw = 0; tried.size < CHANGES; draw++) {
        const [part, changed] = KINDS[draw % KINDS.length]!;
        const logic = BANK.replace(part, changed(1 + random(400)));
        const height = firstChanged(logic, blocks);
        if (height === undefined || tried.has(logic)) continue;
        tried.add(logic);
        const { code, firstDifferent, failedAt } = await replay(logic);
        expect([code, (firstDifferent ?? failedAt)?.height], logic).toEqual([1, String(height)]);
      }
    });
  },
);
