// @module-tag slow
// `seq wait` without a selection: when does the default lane count for a fleet?
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { endAll, flagsOf, redis } from '../../../support/live-sequencers.js';
import { startSequencer, type SequencerProcess } from '../../../support/sequencer-process.js';
import { newHome, runSeq } from '../../../support/spawn-seq.js';

const TIMEOUT_MS = 300_000;
const sequencers: SequencerProcess[] = [];

async function newCluster() {
  const home = newHome();
  const flags = [...flagsOf({ r1: await redis(), r2: await redis(), r3: await redis() }), '--node-timeout', '2s'];
  const seq = (...words: string[]) => runSeq(home, [...words, '--json', ...flags]);
  await seq('cluster', 'init');
  await seq('lane', 'add', 't-1', 't-2');
  return {
    seq,
    start: (id: string, ...more: string[]) =>
      sequencers.push(startSequencer(home, [...flags, '--id', id, '--store', join(home, id), '--ttl', '8s', ...more])),
    async wait(...words: string[]) {
      const { code, stdout } = await seq('wait', '--timeout', '1m', '--for', ...words);
      return [code, JSON.parse(stdout).data.now];
    },
  };
}

afterEach(async () => {
  for (const { child } of sequencers.splice(0)) child.kill('SIGKILL');
  await endAll();
});

test.each([
  ['t-*', 'met in 2 of 2 lanes'],
  ['_default,t-*', 'met in 3 of 3 lanes'],
])(
  'wait: a follower with --lanes %s joins a sequencer of the default lane → %s',
  async (pattern, now) => {
    const { start, wait } = await newCluster();
    start('server');
    expect((await wait('leader', '--lane', '_default'))[0]).toBe(0);
    start('fleet', '--lanes', pattern);
    expect(await wait('follower=fleet')).toEqual([0, now]);
  },
  TIMEOUT_MS,
);

test(
  'wait: a new fleet has leaders → no check finds the default lane without one',
  async () => {
    const { seq, start, wait } = await newCluster();
    start('fleet', '--lanes', 't-*');
    expect(await wait('leader')).toEqual([0, 'met in 2 of 2 lanes']);
    const { stdout } = await seq('status', '--lane', '_default');
    expect(JSON.parse(stdout).data.leader?.id).toBe('fleet');
  },
  TIMEOUT_MS,
);
