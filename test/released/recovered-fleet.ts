// What release 0.5.0 added to the data of a cluster: format level 4, purge marks, removed lanes on disk, a store's
// lineage and the timeline. This writes them with a release, and recovered-fleet.test.ts opens them with today's program.
import { expect } from 'vitest';
import { eventually } from '../support/patience.js';
import { blocksOf, receiptsOf, type RecoveredFleetData } from './data.js';
import { dumpNode } from './node-dump.js';
import { answerOf, PATIENT, routesOf, type Stage } from './stage.js';

export const RECOVERED_FLEET = 'recovered-fleet';

export async function readTimeline(stage: Stage, program: string): Promise<RecoveredFleetData['timeline']> {
  const args = ['history', '--lane', 'open', '--since', '2020-01-01T00:00:00Z', '-o', 'json', ...PATIENT];
  return JSON.parse(await stage.succeed(program, args)).data.timeline;
}

/** Each lane is named after its final state. The backup is not pruned, so only the mark hides the purged lane. */
export async function writeRecoveredFleet(stage: Stage, program: string): Promise<RecoveredFleetData> {
  const seq = (...args: string[]) => stage.succeed(program, [...args, ...PATIENT]);
  const agreed = ['--dedup-window', '876000h'];
  const flags = [...agreed, '--lanes', '*', '--store', 'store', '--eager', '--node-timeout', '2s', '--ttl', '10s'];
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await seq('cluster', 'init', '--auto-recover', ...agreed);
  await seq('lane', 'add', 'open', 'removed', 'purged');
  const sequencer = await stage.start(program, 'seq-a', flags);
  const submit = async (lane: string, key: string) => {
    const one = { key, body: `${lane} ${key}` };
    return { ...one, receipts: await receiptsOf(routesOf(sequencer.address, lane), one) };
  };
  const submissions = [await submit('open', 'generation-1')];

  await Promise.all(stage.servers.map((server) => server.restart({ wipe: true })));
  submissions.push(await submit('open', 'generation-2'));
  for (const lane of ['removed', 'purged']) await submit(lane, 'generation-2');
  await seq('backup', 'create', 'backup', '--store', 'store');
  for (const removal of [['removed'], ['purged', '--purge']]) {
    const { digest } = JSON.parse(await seq('lane', 'rm', ...removal, '--dry-run', '-o', 'json')).data;
    await seq('lane', 'rm', ...removal, '--confirm', digest);
  }
  await sequencer.line(/deleted the purged lane purged/);

  const recorded = (text: string) =>
    eventually(async () => expect(JSON.stringify(await readTimeline(stage, program))).toContain(text));
  await stage.servers[2]!.kill();
  await recorded('NODE_DOWN began');
  await stage.servers[2]!.restart();
  await recorded('NODE_DOWN ended');
  await seq('wait', '--for', 'restart-safe');

  const routes = routesOf(sequencer.address, 'open');
  const blocks = await blocksOf(routes, submissions.at(-1)!.receipts[0]!.height);
  const { cluster, lossless, provenance } = JSON.parse(await answerOf(`${routes}/status`));
  expect(provenance.generation).toBe(2);
  expect(await sequencer.stop()).toBe(0);
  await seq('backup', 'create', 'backup', '--store', 'store');
  const timeline = await readTimeline(stage, program);
  const nodes = await Promise.all(stage.servers.map(dumpNode));
  return { home: stage.home, flags, submissions, blocks, lineage: { cluster, lossless, provenance }, timeline, nodes };
}
