import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ChainStore, CommittedBlock } from '../../../../src/core/ports/ports.js';
import { CommitPipeline } from '../../../../src/core/lane/commit-pipeline.js';

const block = (height: number) => ({ height, hash: `h${height}` }) as CommittedBlock;

function pipelineOn(begin: () => Promise<void>) {
  const delivered: number[] = [];
  const store = { head: () => block(0), append: async () => {}, begin } as unknown as ChainStore;
  const pipeline = new CommitPipeline({
    store,
    deliver: ({ height }) => void delivered.push(height),
    onFailure: (error) => expect.unreachable(String(error)),
  });
  return { pipeline, delivered };
}

test('blocks are synced while the store still begins anew → they are delivered after its first block', async () => {
  let finish = () => {};
  const { pipeline, delivered } = pipelineOn(() => new Promise((resolve) => (finish = resolve)));
  const begun = pipeline.begin(block(4), 0);
  await turn();
  for (const height of [5, 6]) pipeline.take(block(height));
  await turn();
  finish();
  await Promise.all([begun, pipeline.drained()]);
  expect([delivered, pipeline.height]).toEqual([[4, 5, 6], 6]);
});

test('the store cannot begin anew → the caller is told, and later blocks are delivered', async () => {
  const { pipeline, delivered } = pipelineOn(() => Promise.reject(new Error('no room')));
  await expect(pipeline.begin(block(4), 0)).rejects.toThrow('no room');
  pipeline.take(block(1));
  await pipeline.drained();
  expect(delivered).toEqual([1]);
});
