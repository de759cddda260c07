// The applications and consumers of examples/ run, as they are shipped, at 100 items a second and through a handover.
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { childDataOf, SequencerClient } from '../../src/index.js';
import { withLab, type Lab, type LabOptions } from '../support/lab.js';
import { eventually } from '../support/patience.js';
import { hasPostgres, startPostgres } from '../support/servers/postgres.js';
import { newHome, root } from '../support/spawn-seq.js';
import { handOverUnderLoad } from '../support/stories/handover-under-load.js';

const PER_SECOND = 100;
const COUNT = 2000;
const TIMEOUT = { timeout: 600_000 };
const LAB: LabOptions = { ttlMs: 5000, blockTimeMs: 1000, eager: true };
const pathOf = (name: string): string => join(root, 'examples', name);
const urlsOf = (lab: Lab): string[] => lab.sequencers.map(({ name }) => lab.url(name));

async function withClient<T>(lab: Lab, use: (client: SequencerClient) => Promise<T>): Promise<T> {
  const client = new SequencerClient({ urls: urlsOf(lab) });
  return use(client).finally(() => client.close());
}

/** The sum of the lengths of one list in the blocks that a producer has made. */
function countInBlocks(lab: Lab, field: string): Promise<number> {
  return withClient(lab, async (client) => {
    const { committed } = (await lab.ask(['status'])) as { committed: { height: string } };
    let count = 0;
    for await (const block of client.follow({ from: 1, to: Number(committed.height) }))
      count += JSON.parse(Buffer.from(childDataOf(block) ?? []).toString() || '{}')[field]?.length ?? 0;
    return count;
  });
}

const ask = (lab: Lab, field: string): Promise<number> =>
  withClient(lab, async (client) => ((await client.query({})).answer as Record<string, number>)[field]!);

interface Application {
  run: (path: string) => string[];
  item?: (at: number) => object;
  /** How many items the application has seen. */
  count: (lab: Lab, files: string[]) => Promise<number>;
}

const PRODUCER = ['--producer', 'exec', '--', process.execPath];
const APPLICATIONS: Record<string, Application> = {
  'journal.mjs': { run: (path) => [...PRODUCER, path], count: (lab) => countInBlocks(lab, 'titles') },
  'ledger.mjs': {
    run: (path) => [...PRODUCER, path],
    item: () => ({ from: 'world', to: 'alice', amount: 1 }),
    count: async (_, files) => Math.min(...files.map((file) => JSON.parse(readFileSync(file, 'utf8')).balances.alice)),
  },
  'orderbook.py': {
    run: (path) => ['--apply', '--', 'python3', '-B', path],
    item: (at) => ({ side: at % 2 ? 'buy' : 'sell', price: 100 + (at % 7), size: 1 + (at % 5) }),
    count: (lab) => ask(lab, 'orders'),
  },
  'signer.mjs': { run: (path) => [...PRODUCER, path, 'cksum'], count: (lab) => countInBlocks(lab, 'items') },
  'tally.mjs': { run: (path) => ['--apply', '--', process.execPath, path], count: (lab) => ask(lab, 'count') },
};

const CONSUMERS: Record<string, { table: string; lane?: string }> = {
  'copy-to-postgres.mjs': { table: 'items' },
  'lanes-to-postgres.mjs': { table: 'lane_items', lane: 'tile-0001' },
};

/** The order book imports the kit. The world makes its own load. The others need servers, and have their own files. */
const TESTED_ELSEWHERE = ['seqapp.py', 'world.mjs', 'engine-api.mjs', 'evm.mjs'];

test('every program has a test', () => {
  const programs = readdirSync(pathOf('')).filter((name) => /\.(mjs|py)$/.test(name));
  expect(programs).toEqual([...Object.keys({ ...APPLICATIONS, ...CONSUMERS }), ...TESTED_ELSEWHERE].sort());
});

test.for(Object.entries(APPLICATIONS))('%s sees every item once', TIMEOUT, ([name, { run, item, count }]) =>
  withLab({ ...LAB, bootstrap: false }, async (lab) => {
    const home = newHome();
    const files = lab.sequencers.map((one) => join(home, one.name));
    await lab.ask(['cluster', 'init', ...(run('')[0] === '--producer' ? ['--producer', 'exec'] : [])]);
    for (const [at, one] of lab.sequencers.entries()) {
      lab.edit(one.name, { args: run(pathOf(name)), env: { LEDGER_STATE: files[at]! } });
      await lab.startProcess(one.name);
    }
    const items = Array.from({ length: COUNT }, (_, at) => JSON.stringify(item?.(at) ?? at));
    await handOverUnderLoad(lab, items, PER_SECOND);
    await eventually(async () => expect(await count(lab, files)).toBe(COUNT));
  }),
);

test.skipIf(!hasPostgres).for(Object.keys(CONSUMERS))('%s copies every item once', TIMEOUT, async (name) => {
  const { table, lane } = CONSUMERS[name]!;
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  await withLab({ ...LAB, ...(lane && { lanes: 2 }) }, async (lab) => {
    const env = { ...postgres.env, SEQ_URLS: urlsOf(lab).join() };
    const consumer = spawn(process.execPath, [pathOf(name)], { env, stdio: ['ignore', 'ignore', 'inherit'] });
    try {
      const keys = await handOverUnderLoad(lab, Array<string>(COUNT).fill('x'), PER_SECOND, lane);
      await eventually(async () =>
        expect((await postgres.query(`SELECT key FROM ${table}`)).sort()).toEqual(keys.sort()),
      );
    } finally {
      consumer.kill('SIGKILL');
    }
  });
});
