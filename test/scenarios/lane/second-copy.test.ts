// @module-tag slow
// What the nodes retain for a standby or a backup that is away (I20), and what the operator sees of it.
import { expect, test } from 'vitest';
import { copiesText, laneCopies } from '../../../src/core/inspect/view/sequencers/copies.js';
import { summarize } from '../../../src/core/inspect/view/model.js';
import { RETAIN_BLOCKS, Site, type SitePlan } from '../../sim/copies/site.js';
import { MemoryStore } from '../../support/memory/memory-store.js';
import { CLUSTER } from '../../support/memory/virtual-cluster.js';

const ORDINARY = Array(3).fill(RETAIN_BLOCKS);
const PAIR = { sequencers: 2, capBytes: 1_000_000 };
const SMALL_CAP = { capBytes: 30_000 };

async function status(site: Site) {
  const probes = (await site.views()).map((value) => ({
    id: value.node,
    url: `sim://${value.node}`,
    rttMs: 1,
    reply: { outcome: 'accepted' as const, incarnation: value.incarnation, value },
  }));
  const view = summarize(probes);
  const findings = [...view.findings, ...(view.serviceFindings ?? []), ...view.notices];
  return { codes: findings.map(({ code }) => code), line: copiesText([laneCopies(view)]) };
}

/** Sequencer b, if there is one, is stopped for 150 blocks. */
async function withoutStandby(plan: Partial<SitePlan>, prepare?: (site: Site) => void): Promise<Site> {
  const site = new Site({ ...PAIR, ...plan });
  prepare?.(site);
  site.processes[0]!.start();
  await site.settle();
  await site.start();
  await site.commit(5);
  await site.settle();
  if (site.processes[1]) await site.terminate(site.processes[1]);
  await site.settle();
  await site.commit(150);
  await site.settle();
  return site;
}

test.each<[string, Partial<SitePlan>, string, string[]]>([
  ['a pair', {}, 'all', ['NO_STANDBY']],
  ['a pair at the cap', SMALL_CAP, 'some', ['NO_STANDBY', 'SINGLE_COPY']],
  ['a cap of 0', { capBytes: 0 }, 'ordinary', ['NO_STANDBY', 'SINGLE_COPY_BY_LIMIT']],
  ['a third sequencer', { sequencers: 3 }, 'ordinary', []],
  ['one sequencer', { sequencers: 1 }, 'all', []],
  ['one sequencer beyond the cap', { sequencers: 1, ...SMALL_CAP }, 'ordinary', []],
  ['a failing backup', { sequencers: 1, backup: 'failing', ...SMALL_CAP }, 'some', ['SINGLE_COPY']],
  ['a backup that the standby cannot read', { backup: 'local', capBytes: 100_000 }, 'all', ['NO_STANDBY']],
])('%s, %j → the nodes retain %s blocks, with the findings %j', async (_, plan, retained, codes) => {
  const site = await withoutStandby(plan);
  const kinds = site.retained.map((blocks) => (blocks === RETAIN_BLOCKS ? 'ordinary' : blocks >= 150 ? 'all' : 'some'));
  expect([site.receipts.size, kinds, (await status(site)).codes]).toEqual([155, Array(3).fill(retained), codes]);
});

test.each([
  [1, []],
  [2, ['NO_STANDBY']],
])('%i sequencers with one backup → an early round releases what it saves', async (sequencers, codes) => {
  const site = await withoutStandby({ sequencers, backup: 'shared', capBytes: 100_000 });
  const unsaved = site.leader!.store.head().height - site.backups.get('shared')!.length;
  expect([site.retained, (await status(site)).codes]).toEqual([Array(3).fill(Math.max(RETAIN_BLOCKS, unsaved)), codes]);
});

test.each<[string, SitePlan['backup'], boolean]>([
  ['one', 'shared', true],
  ['one', undefined, false],
  ['', 'shared', false],
])(
  'group %j, backup %s → the nodes retain what the standby has and the backup lacks: %s',
  async (group, backup, holds) => {
    const site = await new Site({
      ...PAIR,
      capBytes: 100_000,
      backup,
      settings: { group: group || undefined },
    }).start();
    await site.commit(400);
    await site.settle();
    const savedTo = site.backups.get('shared')?.length ?? 0;
    const floor = Math.max(...(await site.views()).map((view) => view.floor));
    expect([floor <= savedTo, (await status(site)).codes]).toEqual([holds, []]);
  },
);

test('a lone sequencer is destroyed → a new store has every receipt', async () => {
  const site = await withoutStandby({ sequencers: 1 });
  site.destroy(site.leader!);
  await site.start();
  expect([site.receipts.size, site.lostKeys()]).toEqual([155, []]);
});

test('the standby returns below the cap → no alarm, and the resting lane releases the blocks', async () => {
  const site = await withoutStandby({});
  const extra = site.leader!.store.head().height - site.processes[1]!.store.head().height - RETAIN_BLOCKS;
  expect((await status(site)).line).toMatch(RegExp(`^store a; ${extra} extra blocks on the nodes, cap in \\d+ min;`));
  await site.start();
  expect([site.alarms, site.retained]).toEqual([[], ORDINARY]);
  expect(await status(site)).toEqual({ codes: [], line: 'stores a, b; backup: none' });
  const { height } = site.leader!.store.head();
  await site.settle();
  expect(site.leader!.store.head().height).toBe(height);
});

test('the cap is exceeded → the heights are reported across a restart, until the standby has them', async () => {
  const site = await withoutStandby(SMALL_CAP);
  const [a, b] = site.processes;
  const trimmed = async () => ({ from: b!.store.head().height + 1, to: (await site.views())[0]!.floor });
  expect(await site.fact('singleCopy')).toEqual(await trimmed());
  a!.kill();
  a!.start();
  await site.settle();
  expect(await site.fact('singleCopy')).toEqual(await trimmed());
  await site.start();
  expect([(await status(site)).codes, site.retained]).toEqual([[], ORDINARY]);
});

test('every node is wiped in turn, the leader restarts and is destroyed → the standby has every receipt', async () => {
  const site = await withoutStandby({});
  for (const node of site.nodes) {
    site.wipe(node);
    await site.commit(10);
    await site.settle();
  }
  site.processes[0]!.kill();
  site.processes[0]!.start();
  await site.settle();
  site.destroy(site.leader!);
  await site.start();
  expect([site.receipts.size, site.lostKeys()]).toEqual([185, []]);
});

test.each([
  [{ unit: 'blocks', amount: 30, text: '30' }, undefined],
  [{ unit: 'bytes', amount: 12_000, text: '12000B' }, 'keep'],
] as const)('--keep %j → the store is not over its bound, and the limit is %s', async (keep, limit) => {
  const site = await withoutStandby({ settings: { keep } }, ({ processes, clock }) => {
    for (const one of processes) {
      one.store = new MemoryStore({ cluster: CLUSTER, lane: '', clock, keepItems: 1 });
      one.ports = { storeBytes: () => 200 * (one.store.head().height - one.store.first()) };
    }
  });
  expect([await site.fact('overBound'), await site.fact('singleCopyLimit')]).toEqual([undefined, limit]);
  expect(site.retained[0]! <= 66).toBe(limit === 'keep');
});
