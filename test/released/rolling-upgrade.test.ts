// @module-tag slow
// docs/UPGRADING.md on real processes. The previous release creates a cluster. Under keyed load, each host goes to this
// build, and then each host goes back.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease, PREVIOUS } from '../../scripts/releases.mjs';
import { eventually } from '../support/patience.js';
import { root } from '../support/spawn-seq.js';
import { readGroups } from './grouped-fleet.js';
import { Hosts } from './hosts.js';
import { KeyedLoad } from './keyed-load.js';
import { onStage, PATIENT } from './stage.js';

const TIMING = ['--eager', '--node-timeout', '2s', '--ttl', '10s'];
const WITH_DEFAULT = ['--lanes', '_default,*'];
const inGroup = (group: string): string[] => ['--lanes', '*', '--group', group];

interface Layout {
  name: string;
  /** The default lane is null. */
  lanes: (string | null)[];
  hosts: Record<string, string[]>;
  /** The group of each lane. */
  groups?: Record<string, string>;
}

const LAYOUTS: Layout[] = [
  { name: 'one lane', lanes: [null], hosts: { a: [], b: [] } },
  { name: 'a fleet', lanes: [null, 'orders', 'payments'], hosts: { a: WITH_DEFAULT, b: WITH_DEFAULT } },
  {
    name: 'a fleet with groups',
    lanes: ['orders', 'payments'],
    hosts: { a: inGroup('one'), b: inGroup('one'), c: inGroup('two'), d: inGroup('two') },
    groups: { orders: 'one', payments: 'two' },
  },
];

const versionOf = (program: string): string => JSON.parse(readFileSync(join(program, 'package.json'), 'utf8')).version;

test.each(LAYOUTS)(
  '$name: host by host, and back → no item is lost, doubled or reordered',
  { timeout: 540_000 },
  (layout) =>
    onStage(async (stage) => {
      const previous = builtRelease(PREVIOUS);
      const seq = (program: string, ...args: string[]) => stage.succeed(program, [...args, ...PATIENT]);
      const ids = Object.keys(layout.hosts);
      const flags = ids.map((id) => [id, [...TIMING, '--store', `store-${id}`, ...layout.hosts[id]!]]);
      const hosts = new Hosts(stage, Object.fromEntries(flags));
      const named = layout.lanes.filter((lane) => lane !== null);
      const inLane = (lane: string | null): string[] => (lane === null ? [] : ['--lane', lane]);

      await stage.succeed(previous, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
      await seq(previous, 'cluster', 'init');
      if (named.length > 0) await seq(previous, 'lane', 'add', ...named);
      for (const id of ids) await hosts.install(id, previous);
      const loads = layout.lanes.map((lane) => new KeyedLoad(hosts.addresses, lane));
      const awaitReceipts = () => Promise.all(loads.map((load) => load.goesOn()));
      await awaitReceipts();
      for (const [lane, group] of Object.entries(layout.groups ?? {}))
        await eventually(() => seq(previous, 'lane', 'move', lane, '--to', group, '--across-groups'));

      for (const program of [root, previous]) {
        for (const id of ids) {
          await hosts.install(id, program);
          await awaitReceipts();
        }
        for (const lane of layout.lanes)
          await eventually(async () => {
            const { stdout } = await stage.run(program, ['status', ...inLane(lane), '-o', 'json', ...PATIENT]);
            const versions = JSON.parse(stdout).data.sequencers.map(({ version }: { version: string }) => version);
            expect(versions).toEqual([versionOf(program), versionOf(program)]);
          });
        if (layout.groups) expect(await readGroups(stage, program)).toEqual(layout.groups);
      }

      await Promise.all(loads.map((load) => load.stopAndCheck()));
      for (const lane of layout.lanes) await seq(previous, 'stream', 'verify', '--exit-code', ...inLane(lane));
    }),
);
