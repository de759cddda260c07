// @module-tag slow
// A killed sequencer leaves a journal. This build and the previous release each continue from that of the other.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { answerOf, onStage, PATIENT, routesOf, type Receipt } from './stage.js';

const TIMING = ['--eager', '--ttl', '4s', '--block-time', '500ms', '--node-timeout', '1s'];

async function positionOf(routes: string, key: string) {
  const request = { method: 'POST', headers: { 'idempotency-key': key }, body: key };
  const { height, index } = JSON.parse(await answerOf(`${routes}/submit`, request)) as Receipt;
  return { height, index };
}

test.each([
  { name: 'one lane', lane: null },
  { name: 'a fleet', lane: 'orders' },
])('the cluster and the store of a killed sequencer, $name → the other release has every receipt', ({ lane }) =>
  onStage(async (stage) => {
    const nodes = [...stage.nodeFlags, ...PATIENT];
    await stage.succeed(root, ['cluster', 'init', ...nodes]);
    if (lane !== null) await stage.succeed(root, ['lane', 'add', lane, ...nodes]);
    const store = ['--store', join(stage.home, 'store')];
    const flags = [...stage.nodeFlags, ...TIMING, ...store, ...(lane === null ? [] : ['--lanes', '*'])];
    const receipts = [];
    for (const [at, program] of [root, builtRelease(PREVIOUS), root].entries()) {
      const sequencer = await stage.start(program, 'a', flags);
      const routes = routesOf(sequencer.address, lane);
      receipts.push(await positionOf(routes, `key-${at}`));
      for (const [key, receipt] of receipts.entries()) expect(await positionOf(routes, `key-${key}`)).toEqual(receipt);
      sequencer.child.kill('SIGKILL');
      await sequencer.ended;
    }
  }),
);
