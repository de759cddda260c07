// @module-tag slow
// Commands on a cluster with a long history read only the blocks that they need.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { AgedCluster, type AgedSequencer } from '../../support/states/aged-cluster.js';
import { eventually } from '../../support/patience.js';

const BLOCKS = 40_000;
/** A feed of the whole chain has about 9 MB. */
const MAX_SENT_BYTES = 3_000_000;
const isLinux = process.platform === 'linux';

let cluster: AgedCluster;
let leader: AgedSequencer;
beforeAll(async () => {
  cluster = await AgedCluster.create({ blocks: BLOCKS, staleNodeAt: 200, autoRecover: 'off' });
  leader = await cluster.startSequencer('a', ['--rest']);
  await leader.waitFor('/leader');
}, 600_000);
afterAll(() => cluster.stop());

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}

async function runBounded<Data>(...args: string[]): Promise<Data> {
  const sentBytes = (): number => Number(/wchar: (\d+)/.exec(readProc(`${leader.pid}/io`))?.[1]);
  const before = sentBytes();
  const output = await cluster.command([...args, '-o', 'json']);
  expect(sentBytes() - before).toBeLessThan(MAX_SENT_BYTES);
  return (JSON.parse(output) as { data: Data }).data;
}

test.runIf(isLinux)('stream tail: the first blocks → the rest of the chain is not read', async () => {
  const { blocks } = await runBounded<{ blocks: { height: string }[] }>('stream', 'tail', '--from', '1', '--to', '3');
  expect(blocks.map(({ height }) => height)).toEqual(['1', '2', '3']);
});

test.runIf(isLinux)('cluster recover: a node with old data → its head is compared, and it is refilled', async () => {
  await cluster.loseQuorum(leader);
  const recover = ['cluster', 'recover', '--peer', leader.url];
  const { digest, nodes } = await runBounded<{ digest: string; nodes: unknown[] }>(...recover, '--dry-run');
  expect(nodes[2]).toMatchObject({ action: 'refill', finding: expect.stringMatching(/\d{5} blocks behind/) as string });
  await cluster.command([...recover, '--accept-possible-loss', '--confirm', digest]);
  await cluster.command(['stream', 'verify']);
});

test.runIf(isLinux)('run --backup: the sequencer is killed between two rounds → its backup process ends', async () => {
  await leader.stop();
  const flags = ['--backup', join(cluster.home, 'backup'), '--backup-every', '1h'];
  const { pid, stop } = await cluster.startSequencer('a', flags);
  await eventually(() =>
    expect(readFileSync(join(cluster.storeOf('a'), 'backup-mark.json'), 'utf8')).toContain('lanes'),
  );
  const children = readProc(`${pid}/task/${pid}/children`).split(' ');
  const running = (): string[] => children.filter((child) => readProc(`${child}/cmdline`).includes('--in-turns'));
  expect(running()).toHaveLength(1);
  await stop('SIGKILL');
  await eventually(() => expect(running()).toEqual([]));
});
