// The ways out of a gap, with the shipped commands and hosts in virtual time: `npm run rehearse -- --gaps [NAME]`.
import assert from 'node:assert/strict';
import { CopiesSite, LAYOUTS } from '../../rehearsal/copies/site.js';
import type { Commands } from '../../rehearsal/memory/commands.js';
import { playStories, type ScriptedStory } from '../../rehearsal/scripted.js';
import type { Service } from '../../rehearsal/site.js';

const runFlags = ['--rest', '--retain-uncopied=0', '--retain-blocks', '8'];
const ONE_LANE = { ...LAYOUTS['one lane'], runFlags };
const ABANDON = ['cluster', 'recover', '--abandon-gap', 'default'];

/** The standby misses more blocks than the nodes retain, and then the leader's machine is lost. */
async function openGap(site: CopiesSite): Promise<{ lost: Service; standby: Service }> {
  const lost = site.withRole('leader')!;
  const standby = site.withRole('follower')!;
  await site.end(standby, 'SIGTERM');
  await site.fill(30);
  await site.lose(lost);
  site.start(standby);
  await site.settle();
  return { lost, standby };
}

/** Sequencers of one lane exit after a recovery. */
async function resume(site: CopiesSite): Promise<void> {
  await site.stage.sleep(3000);
  site.startSurvivors();
  await site.checkReceipts();
}

async function headsOnNodes(site: CopiesSite): Promise<string[]> {
  return (await site.views(site.lane)).map(({ cluster, head }) => `${cluster} ${head}`);
}

async function expectOnScreen(site: CopiesSite, steps: RegExp): Promise<void> {
  const { text } = await site.ask(['status', ...site.scope, '-o', 'table']);
  site.note(text);
  assert.match(text, steps);
}

async function abandonAndReturn(site: CopiesSite): Promise<void> {
  const { lost, standby } = await openGap(site);
  await expectOnScreen(site, /--backup <TARGET>.*advice: only if .*seq cluster recover --dry-run/s);
  const before = await headsOnNodes(site);
  const released = await site.succeed('cluster', 'recover', ...site.scope, '--accept-possible-loss', '--yes');
  assert.equal(released.data!['result'], 'not-needed');
  assert.deepEqual(await headsOnNodes(site), before);

  // The lost store returns before the new chain has a block, so its chain still continues the nodes'.
  await site.end(standby, 'SIGTERM');
  assert.equal(await site.abandonGap('--store', standby.dir), site.headOf(standby, site.lane));
  const after = await headsOnNodes(site);
  site.start(lost);
  await site.settle();
  assert.deepEqual(await headsOnNodes(site), after);
  await resume(site);
}

async function loseGroup(site: CopiesSite): Promise<void> {
  const group = site.groupOf(site.withRole('leader')!);
  await site.fill(30);
  for (const service of site.services) if (site.groupOf(service) === group) await site.lose(service);
  await site.settle();
  assert.equal((await site.plan()).dataLoss!.gaps, undefined, 'a group that is down is no gap yet');
  await expectOnScreen(site, /advice: only if .*seq lane balance --across-groups --empty/);
  await site.type(['lane', 'balance', '--across-groups', '--empty', group, '--timeout', '10s']);
  await expectOnScreen(site, /advice: only if .*seq cluster recover --dry-run/);
}

const STORIES: ScriptedStory<CopiesSite>[] = [
  ...Object.entries(LAYOUTS).map(([name, layout]): ScriptedStory<CopiesSite> => [
    `${name}: only the flag abandons a gap, and a store that returns does not undo it`,
    { autoRecover: false, ...layout, runFlags },
    abandonAndReturn,
  ]),
  [
    'a child process continues from the kept blocks',
    { ...ONE_LANE, runFlags: [...runFlags, '--apply', '--', process.execPath] },
    async (site) => {
      await openGap(site);
      await site.abandonGap();
      await resume(site);
      await site.fill(40);
      await site.succeed('wait', '--for', 'healthy', '--timeout', '1m');
    },
  ],
  [
    'the store returns after the dry run, so nothing is lost',
    ONE_LANE,
    async (site) => {
      const { lost } = await openGap(site);
      const plan = await site.takeLastStep(await site.plan());
      assert(plan.steps[0]!.text.includes(lost.dir), plan.text);
      assert.equal((await site.plan('--store', lost.dir, '--abandon-gap', 'default')).data!['result'], 'not-needed');
      site.start(lost);
      await site.checkReceipts();
      assert.equal((await site.takeLastStep(plan)).data!['result'], 'not-needed');
      await site.checkReceipts();
    },
  ],
  [
    'no step names a forgotten store, and the confirmation needs both flags',
    ONE_LANE,
    async (site) => {
      const { lost } = await openGap(site);
      await site.succeed('store', 'forget', lost.id, '--yes', '--never-runs-again');
      const printed = [await site.plan(), await site.type(['status'])];
      for (const { text } of printed.flatMap(({ steps }) => steps)) assert(!text.includes(lost.dir), text);
      assert.equal((await site.plan('--abandon-gap', 'other')).data!['result'], 'not-needed');
      assert.equal((await site.type(await site.confirmed(...ABANDON))).code, 'CONFIRMATION_NEEDED');
      assert.equal((await site.type([...ABANDON, '--accept-possible-loss', '--yes'])).code, 'CONFIRMATION_NEEDED');
      assert.equal(site.stage.bundles.size, 0);
      await site.abandonGap();
      await resume(site);
      await site.succeed('wait', '--for', 'healthy', '--timeout', '1m');
    },
  ],
  ...[true, false].map((autoRecover): ScriptedStory<CopiesSite> => [
    `${autoRecover ? 'an automatic' : 'a manual'} recovery with the abandoned store keeps the new chain`,
    { ...ONE_LANE, autoRecover },
    async (site) => {
      const { lost, standby } = await openGap(site);
      // The hold keeps the new chain without a block of its own.
      await site.succeed('hold', '--for', '1m', '--reason', 'test');
      await site.abandonGap();
      await site.stage.sleep(3000);
      site.start(standby);
      await site.stage.sleep(3000);
      await site.cutPower();
      if (!autoRecover) await site.recover([lost, standby]);
      site.start(lost);
      await site.settle();
      await resume(site);
    },
  ]),
  [
    'the nodes have restarted too, so the quorum comes back first',
    { ...ONE_LANE, autoRecover: false },
    async (site) => {
      const { standby } = await openGap(site);
      for (const name of site.members()) await site.stage.dump(name);
      await site.cutPower();
      await site.settle();
      const first = await site.takeLastStep(await site.plan('--store', standby.dir, '--abandon-gap', 'default'));
      assert.deepEqual([first.data!['result'], first.dataLoss!.gaps], ['recovered', undefined]);
      await site.abandonGap('--store', standby.dir);
      await resume(site);
    },
  ],
  [
    'a node that was down returns with the abandoned blocks',
    ONE_LANE,
    async (site) => {
      await openGap(site);
      await site.stage.dump('r3');
      await site.killServer('r3');
      await site.abandonGap();
      await site.startServer('r3');
      await site.succeed('cluster', 'recover');
      await resume(site);
      await site.succeed('wait', '--for', 'healthy', '--timeout', '1m');
    },
  ],
  [
    'the command is killed after its first write, and is repeated',
    ONE_LANE,
    async (site) => {
      const { standby } = await openGap(site);
      const height = site.headOf(standby, '')!;
      const before = await headsOnNodes(site);
      const running = site.launch([...(await site.confirmed(...ABANDON)), '--accept-possible-loss']);
      await site.until('a mark', async () => String(await headsOnNodes(site)) !== String(before), 0);
      running.signal('SIGKILL');
      assert.equal(site.stage.bundles.size, 1);
      await site.settle();
      await site.succeed(...(await site.confirmed(...ABANDON, '--store', standby.dir)), '--accept-possible-loss');
      assert.deepEqual(
        (await site.views('')).map(({ head }) => head),
        [height, height, height],
      );
      site.forgetReceiptsAbove(height);
      await resume(site);
    },
  ],
  [
    'a lost group without a backup restarts its lane at height 0',
    { ...LAYOUTS.groups, runFlags },
    async (site) => {
      await site.commit('l2');
      await loseGroup(site);
      assert.equal(await site.abandonGap(), 0);
      await site.checkReceipts();
      await site.commit('l2');
      await site.succeed('wait', '--for', 'healthy', '--lanes', '*', '--timeout', '1m');
    },
  ],
  [
    'a lost group continues from a backup that ends inside the gap',
    { ...LAYOUTS.groups, runFlags: [...runFlags, '--backup', '/backup', '--backup-every', '20s'] },
    async (site) => {
      await site.fill(20);
      await site.settle();
      const savedHeight = await site.stage.backedUpTo(site.lane);
      site.stage.copyStore(site.withRole('leader')!.dir, '/restored', 'restore');
      await loseGroup(site);
      const { steps } = await site.plan();
      assert(steps.some(({ text }) => text.includes('seq backup restore /backup')));
      assert.equal(await site.abandonGap('--store', '/restored'), savedHeight);
      await site.checkReceipts();
      await site.until('the backup continues', async () => (await site.stage.backedUpTo(site.lane)) > savedHeight);
    },
  ],
];

export function rehearse(args: string[], commands: Commands): Promise<number> {
  return playStories(STORIES, CopiesSite, args, commands);
}
