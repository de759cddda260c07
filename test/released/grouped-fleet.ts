// What release 0.6.0 added to the data of a cluster: format level 5, groups with the old copy of a moved lane, a freeze,
// a cordon and checksummed metadata. This writes them with a release, and grouped-fleet.test.ts opens them with today's
// program.
import { expect } from 'vitest';
import { eventually } from '../support/patience.js';
import { blocksOf, receiptsOf, type GroupedFleetData } from './data.js';
import { dumpNode } from './node-dump.js';
import { PATIENT, routesOf, type Stage } from './stage.js';

export const GROUPED_FLEET = 'grouped-fleet';
export const CORDONED = 'seq-b';
const GROUP_OF = { 'seq-a': 'one', [CORDONED]: 'one', 'seq-c': 'two', 'seq-d': 'two' };

export async function readGroups(stage: Stage, program: string): Promise<Record<string, string>> {
  const { lanes } = JSON.parse(await stage.succeed(program, ['lane', 'ls', '-o', 'json', ...PATIENT])).data;
  return Object.fromEntries(lanes.map(({ name, group }: Record<string, string>) => [name, group]));
}

/** Both lanes begin in the group `one`, and each is named after its final state. */
export async function writeGroupedFleet(stage: Stage, program: string): Promise<GroupedFleetData> {
  const seq = (...args: string[]) => stage.succeed(program, [...args, ...PATIENT]);
  const agreed = ['--dedup-window', '876000h'];
  const shared = [...agreed, '--lanes', '*', '--eager', '--node-timeout', '2s', '--ttl', '10s'];
  const flags = Object.fromEntries(
    Object.entries(GROUP_OF).map(([id, group]) => [id, [...shared, '--group', group, '--store', `store-${id}`]]),
  );
  const start = (id: string) => stage.start(program, id, flags[id]!);
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await seq('cluster', 'init', '--auto-recover', ...agreed);
  const sequencers = await Promise.all([start('seq-a'), start(CORDONED)]);
  const lanes: GroupedFleetData['lanes'] = ['moved', 'frozen'].map((name) => ({ name, submissions: [], blocks: [] }));
  async function submit(key: string): Promise<void> {
    for (const lane of lanes) {
      const routes = routesOf(sequencers[0].address, lane.name);
      const one = { key, body: `${lane.name} ${key}` };
      const receipts = await receiptsOf(routes, one);
      lane.submissions.push({ ...one, receipts });
      lane.blocks = await blocksOf(routes, receipts[0]!.height);
    }
  }
  await seq('lane', 'add', 'moved', 'frozen');
  await seq('wait', '--for', 'healthy', '--lanes', '*');
  await seq('lane', 'balance', '--across-groups');
  await submit('before the move');

  sequencers.push(...(await Promise.all([start('seq-c'), start('seq-d')])));
  await eventually(() => seq('lane', 'move', 'moved', '--to', 'two', '--across-groups'));
  await submit('after the move');
  await seq('cordon', CORDONED, '--reason', 'a kernel update', '--yes');
  await seq('lane', 'freeze', 'frozen', '--for', '365d', '--reason', 'a migration', '--yes');

  const groups = await readGroups(stage, program);
  expect(groups).toEqual({ moved: 'two', frozen: 'one' });
  const { freeze } = JSON.parse(await seq('status', '--lane', 'frozen', '-o', 'json')).data;
  expect(await Promise.all(sequencers.map(({ stop }) => stop()))).toEqual([0, 0, 0, 0]);
  const nodes = await Promise.all(stage.servers.map(dumpNode));
  return { home: stage.home, flags, lanes, groups, freeze, nodes };
}
