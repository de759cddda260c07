// The keys that a release derives from the Idempotency-Key of a batch. Up to 0.9.0 they cover the body, and since 1.0.0
// they number the lines. This writes them with a release, and batch-keys.test.ts repeats the batches with today's program.
import { expect } from 'vitest';
import { blocksOf, receiptsOf, type BatchKeysData, type Submission } from './data.js';
import { dumpNode } from './node-dump.js';
import { PATIENT, routesOf, type Stage } from './stage.js';

export const BATCH_KEYS = 'batch-keys';
const LANE = 'orders';

const batchOf = (key: string, lines: object[]): Omit<Submission, 'receipts'> => ({
  key,
  isBatch: true,
  body: lines.map((line) => `${JSON.stringify(line)}\n`).join(''),
});

const batchesOf = (name: string) => [
  batchOf(`${name}-single`, [{ data: 'only' }]),
  batchOf(`${name}-equal-lines`, [{ data: 'same' }, { data: 'same' }, { base64: 'AP8K' }]),
  batchOf(`${name}-own-key`, [{ data: 'first' }, { key: `${name}-line`, data: 'second' }, { data: 'third' }]),
  batchOf(Buffer.from(`${name}-café`).toString('latin1'), [{ data: 'größer' }, { data: 'kleiner' }]),
];

/** The nodes keep only the last blocks, so the keys of the early batches can come from nowhere but the store. */
export async function writeBatchKeys(stage: Stage, program: string): Promise<BatchKeysData> {
  const agreed = ['--dedup-window', '876000h'];
  const flags = [
    ...agreed,
    '--lanes',
    '*',
    '--retain-blocks',
    '4',
    '--retain-uncopied=0',
    '--eager',
    '--node-timeout',
    '2s',
    '--ttl',
    '10s',
  ];
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await stage.succeed(program, ['cluster', 'init', ...agreed, ...PATIENT]);
  await stage.succeed(program, ['lane', 'add', LANE, ...PATIENT]);
  const sequencer = await stage.start(program, 'seq-a', flags);
  const routes = routesOf(sequencer.address, LANE);
  const submissions: Submission[] = [];
  for (const batch of ['early', 'middle', 'late'].flatMap(batchesOf))
    submissions.push({ ...batch, receipts: await receiptsOf(routes, batch) });
  const blocks = await blocksOf(routes, submissions.at(-1)!.receipts.at(-1)!.height);
  expect(await sequencer.stop()).toBe(0);
  const nodes = await Promise.all(stage.servers.map(dumpNode));
  return { home: stage.home, flags, lane: LANE, submissions, blocks, nodes };
}
