// @module-tag slow
// Release 0.5.0 reads records that have checksums, and rewrites them without. Today's build then finds no damage.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, SIXTH } from '../../scripts/releases.mjs';
import type { RecordDamage } from '../../src/adapters/store/chain-file.js';
import { laneFile, lanesPath, openEnvironment } from '../../src/adapters/store/lmdb/environment.js';
import { openStoreFolder } from '../../src/adapters/store/lmdb-reader.js';
import { parseMembership } from '../../src/core/format/node-records/roster-text.js';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { answerOf, onStage, PATIENT, routesOf, type Receipt } from './stage.js';

const TIMING = ['--eager', '--ttl', '4s', '--block-time', '500ms', '--node-timeout', '1s'];

async function positionOf(routes: string, key: string) {
  const request = { method: 'POST', headers: { 'idempotency-key': key }, body: key };
  const { height, index } = JSON.parse(await answerOf(`${routes}/submit`, request)) as Receipt;
  return { height, index };
}

async function inspect(dir: string, lane: string) {
  const damages: RecordDamage[] = [];
  const environment = openEnvironment(dir, lanesPath(dir), {
    readOnly: true,
    recordDamaged: (one) => damages.push(one),
  });
  const { meta } = laneFile(environment, lane);
  const states = ['about', 'head', 'window', 'config'].map((key) => meta.check(key)?.state);
  for (const name of ['', lane]) laneFile(environment, name).meta.entries(undefined, 1000);
  const folder = openStoreFolder(dir);
  await Promise.all([environment.root.close(), folder.close()]);
  return { states, damages, storeId: parseMembership(folder.roster)!.post.id };
}

test.each([
  { lane: '', signal: 'SIGTERM' },
  { lane: 'orders', signal: 'SIGKILL' },
] as const)(
  'today → 0.5.0 with writes → today, lane $lane, $signal → the same receipts, and no damage',
  ({ lane, signal }) =>
    onStage(async (stage) => {
      const old = builtRelease(SIXTH);
      const dir = join(stage.home, 'store');
      const nodes = [...stage.nodeFlags, ...PATIENT];
      await stage.succeed(old, ['cluster', 'init', '--auto-recover', ...nodes]);
      if (lane) await stage.succeed(old, ['lane', 'add', lane, ...nodes]);
      const flags = [...stage.nodeFlags, ...TIMING, '--store', dir, ...(lane ? ['--lanes', '*'] : [])];
      const receipts = [];
      const storeIds = new Set<string>();
      for (const [at, program] of [root, old, root].entries()) {
        const sequencer = await stage.start(program, 'a', flags);
        const routes = routesOf(sequencer.address, lane || null);
        receipts.push(await positionOf(routes, `key-${at}`));
        if (program === old)
          await stage.succeed(old, [
            'cluster',
            'set',
            '--dedup-items',
            '2000000',
            '--yes',
            ...(lane ? ['--lane', lane] : []),
            ...nodes,
          ]);
        for (const [key, receipt] of receipts.entries())
          expect(await positionOf(routes, `key-${key}`)).toEqual(receipt);
        const states = Array<string>(4).fill(program === old ? 'unverified' : 'intact');
        await eventually(async () => expect(await inspect(dir, lane)).toMatchObject({ states }));
        sequencer.child.kill(signal);
        await sequencer.ended;
        const { storeId, damages } = await inspect(dir, lane);
        expect(damages).toEqual([]);
        expect(JSON.stringify(sequencer.lines())).not.toContain('STORE_DAMAGED');
        storeIds.add(storeId);
      }
      expect(storeIds.size).toBe(1);
    }),
);
