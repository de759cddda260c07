// What release 0.2.0 added to the data of a cluster: a roster, a child's snapshots, a trimmed store, a backup, cursors
// and the fences of locks. This writes them with a release, and application.test.ts opens them with today's program.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'vitest';
import type * as Client from '../../src/index.js';
import { eventually } from '../support/patience.js';
import { blocksOf, receiptsOf, type ApplicationData } from './data.js';
import { dumpNode } from './node-dump.js';
import { answerOf, PATIENT, routesOf, TALLY, type Stage } from './stage.js';

export const APPLICATIONS = ['application', 'application-fleet'] as const;
export const PRINT_FENCE = ['lock', 'job', '--node-timeout', '2s', '--', 'sh', '-c', 'echo $SEQUENCER_FENCE'];

const ITEMS = 24;
/** The child takes its snapshot after this item, so a start needs both the snapshot and the blocks above it. */
const SNAPSHOT_AFTER = 20;

/** The items of a lane as the client of `program` reads them. */
export async function itemsRead(program: string, url: string, lane: string, options: Client.FollowItemsOptions) {
  const { SequencerClient } = (await import(pathToFileURL(join(program, 'dist', 'index.js')).href)) as typeof Client;
  const client = new SequencerClient({ urls: [url], lane });
  const items = [];
  for await (const { key, cursor } of client.followItems(options)) items.push({ key: key!, cursor });
  client.close();
  return items;
}

export async function writeApplication(stage: Stage, program: string, isFleet: boolean): Promise<ApplicationData> {
  const seq = (...args: string[]) => stage.succeed(program, [...args, ...PATIENT]);
  const names = isFleet ? ['orders', 'payments'] : [''];
  const inAll = isFleet ? ['--lanes', '*'] : [];
  // Few keys are remembered, because the store keeps the blocks of those. They do not age.
  const agreed = ['--dedup-window', '876000h', '--dedup-items', '8'];
  const flags = [...agreed, ...inAll, '--store', 'store', '--retain-blocks', '4', '--keep', '6', '--eager'];
  flags.push('--backup', 'backup', '--backup-every', '1s', '--node-timeout', '2s', '--ttl', '10s');
  flags.push('--apply', '--', 'node', 'tally.mjs');
  copyFileSync(TALLY, join(stage.home, 'tally.mjs'));
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await seq('cluster', 'init', '--auto-recover', ...agreed);
  if (isFleet) await seq('lane', 'add', ...names);

  const { address, stop } = await stage.start(program, 'seq-a', flags);
  const lanes: ApplicationData['lanes'] = [];
  for (const name of names) {
    const route = isFleet ? name : null;
    const routes = routesOf(address, route);
    const submissions = [];
    let snapshot = 0;
    for (let turn = 1; turn <= ITEMS; turn += 1) {
      const one = { key: `item-${turn}`, body: `${name} ${turn}` };
      submissions.push({ ...one, receipts: await receiptsOf(routes, one) });
      if (turn === SNAPSHOT_AFTER)
        snapshot = JSON.parse(await answerOf(`${routes}/snapshots`, { method: 'POST' })).height;
    }
    const to = submissions.at(-1)!.receipts[0]!.height;
    const first = async () => JSON.parse(await answerOf(`${routes}/status`)).firstHeight;
    await eventually(async () => expect(await first()).toBeGreaterThan(1));
    lanes.push({
      name,
      route,
      snapshot,
      submissions: submissions.slice(-6),
      blocks: await blocksOf(routes, to),
      items: await itemsRead(program, address, name, { to }),
      state: JSON.parse(await answerOf(`${routes}/query`, { method: 'POST', body: 'null' })).answer,
    });
  }
  const fence = (await stage.succeed(program, PRINT_FENCE)).trim();
  const { stores } = JSON.parse(await seq('store', 'forget', '--dry-run', '-o', 'json')).data;
  expect(await stop()).toBe(0);
  await seq('backup', 'create', 'backup', '--store', 'store');
  const nodes = await Promise.all(stage.servers.map(dumpNode));
  return { home: stage.home, flags, lanes, fence, member: stores[0].store, nodes };
}
