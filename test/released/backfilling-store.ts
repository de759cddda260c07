// What release 0.8.0 added to a store: the key log, and the record of an unfinished backfill. This writes them with a
// release, and backfilling-store.test.ts opens them with today's program.
import { expect } from 'vitest';
import { statusAt } from '../support/states/backfill.js';
import { startGate } from '../support/network/feed-gate.js';
import { eventually } from '../support/patience.js';
import { blocksOf, receiptsOf, type BackfillingStoreData, type Submission } from './data.js';
import { dumpNode } from './node-dump.js';
import { PATIENT, routesOf, type Stage } from './stage.js';

export const BACKFILLING_STORE = 'backfilling-store';
/** The sequencer whose store has the whole chain. */
export const SOURCE = 'seq-a';
/** The sequencer whose backfill has stopped at `HELD_AT`. */
export const JOINER = 'seq-b';
export const HELD_AT = 10;

export const storeOf = (id: string): string => `store-${id}`;

/** A page of the key log has 200 keys. The window spans several pages, and the source's first page has expired. */
export async function writeBackfillingStore(stage: Stage, program: string): Promise<BackfillingStoreData> {
  const agreed = ['--dedup-window', '876000h', '--dedup-items', '450'];
  const flags = [
    ...agreed,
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
  const gate = await startGate(HELD_AT);
  const source = await stage.start(program, SOURCE, [...flags, '--store', storeOf(SOURCE), '--advertise', gate.url]);
  gate.upstream = source.address;
  const routes = routesOf(source.address, null);

  async function submit(name: string, requests: number, keysPerRequest: number): Promise<Submission[]> {
    const submissions: Submission[] = [];
    for (let request = 0; request < requests; request++) {
      const keys = Array.from({ length: keysPerRequest }, (_, at) => `${name}-${request}-${at}`);
      const body = keys.map((key) => `${JSON.stringify({ key, data: key })}\n`).join('');
      submissions.push({ body, receipts: await receiptsOf(routes, { body }) });
    }
    return submissions;
  }
  await submit('evicted', 30, 10);
  await submit('filler', 1, 100);
  // The nodes keep only the last of these blocks, so the other keys can come from nowhere but a store.
  const submissions = await submit('kept', 10, 42);
  const blocks = await blocksOf(routes, submissions.at(-1)!.receipts.at(-1)!.height);

  const joiner = await stage.start(program, JOINER, [...flags, '--store', storeOf(JOINER)]);
  const halfFilled = { firstHeight: HELD_AT, backfillTo: 1, canTakeOver: true };
  await eventually(async () => expect(await statusAt({ url: joiner.address })).toMatchObject(halfFilled));
  expect([await joiner.stop(), await source.stop()]).toEqual([0, 0]);
  return { home: stage.home, flags, submissions, blocks, nodes: await Promise.all(stage.servers.map(dumpNode)) };
}
