// Cordons with the shipped commands and hosts in virtual time. `npm run rehearse -- --cordons [TEXT] [--seeds=N]
// [--verbose]` plays the stories whose names contain TEXT, with N seeds of failovers for each deployment.
import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import type { Commands } from '../../rehearsal/memory/commands.js';
import { playStories, type ScriptedStory } from '../../rehearsal/scripted.js';
import type { Deployment, Duty } from '../../rehearsal/story.js';
import { raceFailovers } from './failovers.js';
import { LEASE_MS, CordonSite } from './site.js';
import { STATUS_STORIES } from './status-stories.js';

type Play = ScriptedStory<CordonSite>[2];

const three = (duty: Duty): Duty[] => [duty, duty, duty];
const ONE_LANE = { sequencers: three({ lane: '' }) };
const FLEET = { lanes: ['l1', 'l2', 'l3', 'l4'], sequencers: three({ lanes: '*' }) };
const SINGLE_LANES = {
  autoRecover: false,
  lanes: ['added'],
  ownLanes: ['own'],
  sequencers: [...three({ lane: 'added' }), ...three({ lane: 'own' })],
};
const DEPLOYMENTS: Record<string, Partial<Deployment>> = {
  'one lane': ONE_LANE,
  'single lanes': SINGLE_LANES,
  fleet: FLEET,
};

const IN_EVERY_DEPLOYMENT: Record<string, Play> = {
  async 'the command returns after the handover, and refuses the last sequencer'(site) {
    await site.expectRefusal('CANDIDATE_NOT_FOUND', 'cordon nobody --yes');
    await site.expectRefusal('CONFIRMATION_NEEDED', 'cordon a');
    await site.cordon('a', '--dry-run');
    await site.stage.sleep(LEASE_MS);
    assert.equal(await site.cordoned(), '');
    const gapMs = await site.longestGapMs(async () => {
      for (const id of 'ab') {
        assert.equal((await site.cordon(id))['changed'], true);
        assert(!(await site.leaders()).includes(id));
      }
    });
    assert(gapMs < LEASE_MS / 3, `${gapMs} ms`);
    assert.deepEqual([await site.leaders(), await site.cordoned()], ['c', 'ab']);
    assert.equal((await site.cordon('a'))['changed'], false);
    await site.expectRefusal('NO_SUCCESSOR', 'cordon c --yes');
    await site.cordon('a', '--undo');
    await site.cordon('c');
    assert.equal(await site.leaders(), 'a');
  },
  async 'a cordoned sequencer is the last resort, and hands its lanes back'(site) {
    await site.cordon('a');
    await site.stop('b');
    await site.settle();
    assert.equal(await site.leaders(), 'c');
    await site.stop('c');
    await site.settle();
    assert.equal(await site.leaders(), 'a');
    await site.expectRefusal('NO_SUCCESSOR', 'cordon a --yes');
    site.startAll();
    await site.settle();
    assert.match(await site.leaders(), /^[bc]+$/);
  },
  async 'a cordon survives the restart of every node, and then the loss of the store'(site) {
    await site.cordon('a');
    for (const node of site.members()) {
      await site.killServer(node);
      await site.startServer(node);
      await site.stage.sleep(2 * LEASE_MS);
    }
    await site.stop('a');
    for (const service of site.processesOf('a')) service.dir = site.newDir('a');
    site.startAll();
    await site.settle();
    assert.equal(await site.cordoned(), 'a');
  },
  async 'seq uncordon does what --undo does'(site) {
    await site.cordon('a');
    const expected = await site.cordon('a', '--undo', '--dry-run');
    assert.deepEqual((await site.succeed('uncordon', 'a', '--dry-run')).data, expected);
    await site.succeed('uncordon', 'a');
    await site.settle();
    assert.equal(await site.cordoned(), '');
  },
  async 'a stopped sequencer can be cordoned and uncordoned'(site) {
    await site.cordon('a');
    await site.stop('ab');
    await site.settle();
    assert.equal((await site.cordon('a', '--undo'))['running'], false);
    await site.cordon('b');
    site.startAll();
    await site.settle();
    assert.equal(await site.cordoned(), 'b');
  },
};

const powerCut: Play = async (site) => {
  await site.cordon('b');
  for (const node of site.members()) await site.stage.dump(node);
  await site.cordon('b', '--undo');
  await site.cordon('a');
  await site.cutPower();
  if (!site.deployment.autoRecover) await site.recover(site.services);
  site.startAll();
  await site.settle();
  assert.equal(await site.cordoned(), 'a');
  assert.match(await site.leaders(), /^[bc]+$/);
  await site.cordon('a', '--undo');
  assert.equal(await site.cordoned(), '');
};

const STORIES: ScriptedStory<CordonSite>[] = [
  ...Object.entries(IN_EVERY_DEPLOYMENT).flatMap(([name, play]) => inEveryDeployment(name, play)),
  ['one lane: a power cut with old dumps', ONE_LANE, powerCut],
  ['fleet: a power cut with old dumps', FLEET, powerCut],
  ['fleet: a manual recovery', { ...FLEET, autoRecover: false }, powerCut],
  [
    'one lane: priorities, holds, stepdowns, status and history',
    ONE_LANE,
    async (site) => {
      site.flags.set('b', ['--priority', '2']).set('c', ['--priority', '1']);
      await site.stop('bc');
      await site.settle();
      site.startAll();
      await site.settle();
      await site.succeed('hold', '--for', '1m', '--reason', 'test');
      await site.expectRefusal('HELD', 'cordon a --yes');
      await site.succeed('resume');
      assert.deepEqual((await site.cordon('a', '--reason', 'kernel'))['lanes'], [{ lane: '', to: 'c' }]);
      assert.match((await site.type(['status'])).text, /verdict\tOK.*a is cordoned by \S+ \(kernel\)/s);
      assert.match((await site.type(['history', '--since', '1h'])).text, /cordon by \S+ \(kernel\): a is cordoned/);
      await site.expectRefusal('CANDIDATE_NOT_READY', 'stepdown --to a --yes');
      await site.succeed('stepdown', '--yes');
      assert.equal(await site.leaders(), 'b');
      await site.stage.sleep(LEASE_MS);
      await site.stop('b');
      await site.settle();
      assert.match(await site.termLeaders(), /^cbca/);
      await site.expectRefusal('NO_SUCCESSOR', 'stepdown --yes');
    },
  ],
  [
    'one lane: simultaneous cordons of all sequencers do not all succeed',
    ONE_LANE,
    async (site) => {
      const answers = await Promise.all([...'abc'].map((id) => site.type(['cordon', id, '--yes', '--timeout', '5s'])));
      assert(answers.some(({ exit }) => exit !== 0));
      await site.settle();
    },
  ],
  [
    'single lanes: --lane selects one process',
    SINGLE_LANES,
    async (site) => {
      for (const id of 'ab') await site.cordon(id, '--lane', 'own');
      assert.deepEqual([await site.leaders(['own']), await site.cordoned()], ['c', '']);
    },
  ],
  [
    'fleet: pins, moves, new lanes, balancing and drains',
    FLEET,
    async (site) => {
      await site.succeed('lane', 'pin', 'l1', '--to', 'a');
      await site.cordon('a', '--lane', 'l2');
      await site.expectRefusal('CANDIDATE_NOT_READY', 'lane move l2 --to a');
      const added = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
      await site.succeed('lane', 'add', ...added);
      site.lanes.push(...added);
      await site.settle();
      for (const lane of added) assert.match(await site.termLeaders('--lane', lane), /^[bc]+$/);
      await site.succeed('lane', 'balance');
      await site.succeed('wait', '--for', 'healthy', '--lanes', '*');
      assert.match((await site.type(['status', '--lanes', '*'])).text, /a is cordoned.*seq cordon a --undo$/ms);
      assert.match((await site.type(['history', '--lanes', '*', '--since', '1h'])).text, /cordon by/);
      await site.succeed('lane', 'drain', 'b', '--yes', '--wait');
      assert.equal(await site.leaders(site.lanes), 'c');
      assert.match((await site.succeed('lane', 'drain', 'c', '--dry-run')).text, /only cordoned processes remain/);
      await site.cordon('a', '--undo');
      assert.match((await site.type(['history', '--lane', 'l2', '--since', '1h'])).text, /no longer cordoned/);
      await site.until('the pin applies again', async () => (await site.leaders(['l1'])) === 'a');
    },
  ],
  [
    'groups: successors come from the same group',
    FLEET,
    async (site) => {
      await site.stop('abc', 'SIGTERM');
      await site.add({ lanes: '*' });
      for (const id of 'abcd') site.flags.set(id, ['--group', id >= 'c' ? 'two' : 'one']);
      site.startAll();
      await site.settle();
      await site.succeed('lane', 'move', 'l1', 'l2', 'l3', '--to', 'one', '--across-groups');
      await site.succeed('lane', 'move', 'l4', '--to', 'two', '--across-groups');
      await site.settle();
      await site.cordon('a');
      await site.expectRefusal('NO_SUCCESSOR', 'cordon b --yes');
      await site.succeed('lane', 'move', 'l4', '--to', 'one', '--across-groups');
      assert.equal(await site.leaders(), 'b');
    },
  ],
];

function inEveryDeployment(name: string, play: Play): ScriptedStory<CordonSite>[] {
  return Object.entries(DEPLOYMENTS).map(([kind, deployment]) => [`${kind}: ${name}`, deployment, play]);
}

/** Returns the exit code. */
export async function rehearse(args: string[], commands: Commands): Promise<number> {
  const seeds = Number(/--seeds=(\d+)/.exec(args.join(' '))?.[1] ?? 1);
  const gapsMs = [0];
  const searches = Array.from({ length: seeds }, (_, seed) =>
    inEveryDeployment(`failovers (seed ${seed})`, async (site) => void gapsMs.push(await raceFailovers(site, seed))),
  );
  const exit = await playStories([...STORIES, ...searches.flat(), ...STATUS_STORIES], CordonSite, args, commands);
  writeSync(1, `longest stall in failovers: ${(Math.max(...gapsMs) / LEASE_MS).toFixed(2)} leases\n`);
  return exit;
}
