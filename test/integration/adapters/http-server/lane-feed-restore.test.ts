// @module-tag slow
// examples/lanes-to-postgres.mjs across restores, recoveries and purges.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startFleet } from '../../../support/memory/fake-fleet.js';
import { ALL, cluster, done, LONG_MS, run } from '../../../support/stories/fleet-operator.js';
import { pushItems } from '../../../support/network/http-callers.js';
import { CONSUMER } from '../../../support/stories/lane-projection.js';
import { eventually } from '../../../support/patience.js';
import { hasPostgres, startPostgres } from '../../../support/servers/postgres.js';
import { newHome } from '../../../support/spawn-seq.js';

test.skipIf(!hasPostgres)(
  'a consumer is away during a restore, a recovery and a purge → it undoes only the lost items, and misses none',
  { timeout: 2 * LONG_MS },
  async () => {
    const postgres = await startPostgres();
    onTestFinished(() => postgres.stop());
    const nodes = await cluster(['kept', 'purged']);
    const confirm = async (args: string[], ...more: string[]): Promise<void> => {
      const { digest } = (await done(nodes, ...args, '--dry-run')).data!;
      await done(nodes, ...args, ...more, '--confirm', digest);
    };
    const recover = async (store: string) => {
      await sequencer.kill();
      await Promise.all(Object.values(nodes).map((node) => node.restart({ wipe: true })));
      await confirm(
        ['cluster', 'recover', '--store', store, '--old-server-is-gone', 'r1,r2,r3'],
        '--accept-possible-loss',
      );
      return run(nodes, ALL, store);
    };
    const keysIn = (table: string) =>
      postgres.query(`SELECT convert_from(data, 'UTF8') FROM ${table} ORDER BY lane, id`);
    /** Resolves with the consumer's stderr. */
    const consumeUntil = async (keys: string[]): Promise<string> => {
      const child = spawn(process.execPath, [CONSUMER], { env: { ...postgres.env, SEQ_URLS: sequencer.address } });
      onTestFinished(() => void child.kill());
      let errors = '';
      child.stderr.on('data', (text) => (errors += String(text)));
      await eventually(async () => expect(await keysIn('lane_items'), errors).toEqual(keys));
      child.kill();
      await once(child, 'close');
      return errors;
    };

    let sequencer = await run(nodes, ALL);
    await sequencer.submit('kept', 'old');
    await sequencer.submit('purged', 'only');
    const backup = join(newHome(), 'backup');
    await done(nodes, 'backup', 'create', backup, '--store', sequencer.store);
    for (const key of ['lost 1', 'lost 2', 'lost 3', 'lost 4']) await sequencer.submit('kept', key);
    await consumeUntil(['old', 'lost 1', 'lost 2', 'lost 3', 'lost 4', 'only']);

    const store = join(newHome(), 'store');
    await done(nodes, 'backup', 'restore', backup, '--store', store);
    sequencer = await recover(store);
    await sequencer.submit('kept', 'new 1');
    sequencer = await recover(store);
    await sequencer.submit('kept', 'new 2');
    await confirm(['lane', 'rm', 'purged', '--purge']);

    const errors = await consumeUntil(['old', 'new 1', 'new 2', 'only']);
    expect(await keysIn('lane_items_lost')).toEqual(['lost 1', 'lost 2', 'lost 3', 'lost 4']);
    expect(errors).toContain('kept: CURSOR_LOST');
    expect(errors).not.toContain('LANE_REMOVED');
    expect(errors).toContain('LANES_FORGOTTEN');

    await sequencer.submit('kept', 'new 3');
    expect(await consumeUntil(['old', 'new 1', 'new 2', 'new 3', 'only'])).toBe('');
  },
);

test.skipIf(!hasPostgres)(
  'a restore reopens and erases finished lanes → the table has only the new chains',
  async () => {
    const postgres = await startPostgres();
    onTestFinished(() => postgres.stop());
    const { one, add, remove, lane, backUp } = await startFleet();
    const start = () => {
      const child = spawn(process.execPath, [CONSUMER], { env: { ...postgres.env, SEQ_URLS: one.url } });
      onTestFinished(() => void child.kill());
      return child;
    };
    const expectRows = (sql: string, rows: string[]) =>
      eventually(async () => expect(await postgres.query(sql)).toEqual(rows));
    const itemsIn = (table: string): string => `SELECT convert_from(data, 'UTF8') FROM ${table} ORDER BY lane, id`;

    add('finished', 'one', 'f');
    remove('finished', { atMs: 2 });
    add('reopened', 'one', 'r old');
    const restore = backUp();
    pushItems(lane('reopened'), 'r lost');
    add('erased', 'one', 'e lost');
    for (const name of ['erased', 'reopened']) remove(name, { atMs: 5 });
    const consumer = start();
    await expectRows(itemsIn('lane_items'), ['e lost', 'f', 'r old', 'r lost']);
    await expectRows('SELECT lane FROM lane_cursors', ['*']);

    restore();
    pushItems(lane('reopened'), 'r new');
    // The acknowledgement of the checkpoint gives this lane up.
    add('unread', 'one', 'u');
    remove('unread', { atMs: 3 });
    await expectRows(itemsIn('lane_items'), ['e lost', 'f', 'r old', 'r new']);
    add('erased', 'one', '', 'e new');
    await expectRows(itemsIn('lane_items'), ['e new', 'f', 'r old', 'r new']);
    expect(await postgres.query(itemsIn('lane_items_lost'))).toEqual(['e lost', 'r old', 'r lost']);

    consumer.kill();
    await once(consumer, 'close');
    start();
    await expectRows(itemsIn('lane_items'), ['e new', 'f', 'r old', 'r new', 'u']);
  },
);
