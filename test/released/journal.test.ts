// @module-tag slow
// A sequencer of today is killed, and leaves a journal. Releases before 0.3.0 refuse its store by name, until it is
// downgraded. Then they have every item.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, EIGHTH, FIFTH, FOURTH, NINTH, SECOND, SEVENTH, SIXTH, THIRD } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { answerOf, onStage, PATIENT, routesOf, type Receipt } from './stage.js';

const TIMING = ['--eager', '--ttl', '4s', '--block-time', '500ms', '--node-timeout', '1s'];

async function positionOf(routes: string, key: string) {
  const request = { method: 'POST', headers: { 'idempotency-key': key }, body: key };
  const { height, index } = JSON.parse(await answerOf(`${routes}/submit`, request)) as Receipt;
  return { height, index };
}

test.each([
  { commit: THIRD, to: '0.2.0', lane: null },
  { commit: SECOND, to: '0.1.0', lane: 'orders' },
])('a store with a journal, lane $lane: release $to → refused, and whole after a downgrade', ({ commit, to, lane }) =>
  onStage(async (stage) => {
    const old = builtRelease(commit);
    const store = join(stage.home, 'store');
    const nodes = [...stage.nodeFlags, ...PATIENT];
    await stage.succeed(old, ['cluster', 'init', ...nodes]);
    if (lane !== null) await stage.succeed(old, ['lane', 'add', lane, ...nodes]);
    const flags = [...stage.nodeFlags, ...TIMING, '--store', store, ...(lane === null ? [] : ['--lanes', '*'])];
    const submit = (address: string, key: string) => positionOf(routesOf(address, lane), key);
    const today = await stage.start(root, 'a', flags);
    await submit(today.address, 'first');
    const last = await submit(today.address, 'last');
    today.child.kill('SIGKILL');
    await today.ended;

    const before = readFileSync(join(store, 'journal'));
    const recover = ['cluster', 'recover', '--dry-run', '--store', store, ...(lane === null ? [] : ['--lane', lane])];
    const refused = await stage.run(old, [...recover, ...nodes]);
    expect(refused.stdout + refused.stderr).toContain('has format 4');
    const said = await stage.start(old, 'a', flags).then(
      async (started) => {
        const line = await started.line(/has format 4/);
        await started.stop();
        return JSON.stringify(line);
      },
      (error: Error) => error.message,
    );
    expect(said).toContain('has format 4');
    expect(readFileSync(join(store, 'journal')).equals(before)).toBe(true);

    await stage.succeed(root, ['store', 'downgrade', '--store', store, '--to', to]);
    expect(existsSync(join(store, 'journal'))).toBe(false);
    expect(await submit((await stage.start(old, 'a', flags)).address, 'last')).toEqual(last);
  }),
);

test.each([FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH, NINTH])(
  'the cluster and the store of a killed sequencer → %s leads them as they are',
  (commit) =>
    onStage(async (stage) => {
      const nodes = [...stage.nodeFlags, ...PATIENT];
      // A new cluster would start at a format level that the old release cannot lead.
      await stage.succeed(builtRelease(commit), ['cluster', 'init', '--auto-recover', ...nodes]);
      const flags = [...stage.nodeFlags, ...TIMING, '--store', join(stage.home, 'store')];
      const receipts = [];
      for (const [at, program] of [root, builtRelease(commit), root].entries()) {
        const sequencer = await stage.start(program, 'a', flags);
        const routes = routesOf(sequencer.address, null);
        receipts.push(await positionOf(routes, `key-${at}`));
        for (const [key, receipt] of receipts.entries())
          expect(await positionOf(routes, `key-${key}`)).toEqual(receipt);
        sequencer.child.kill('SIGKILL');
        await sequencer.ended;
      }
    }),
);
