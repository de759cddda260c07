// Commands and hosts that meet a cluster between two states. `npm run rehearse -- --transitions`.
import assert from 'node:assert/strict';
import type { Commands } from '../../rehearsal/memory/commands.js';
import type { MemoryStage } from '../../rehearsal/memory/stage.js';
import { playStories, ScriptedSite, type ScriptedStory } from '../../rehearsal/scripted.js';

class TransitionSite extends ScriptedSite {
  declare readonly stage: MemoryStage;

  async setUp(): Promise<void> {
    const { lanes, sequencers, autoRecover } = this.deployment;
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(autoRecover ? [] : ['--no-auto-recover']));
    if (lanes.length > 0) await this.succeed('lane', 'add', ...lanes);
    this.lanes = [...lanes];
    for (const duty of sequencers) await this.add(duty);
    this.startAll();
  }

  /** Returns in the first term, as soon as a follower can take over. */
  async untilFollowerIsReady(): Promise<void> {
    await this.until('a ready follower', async () => (await this.ask(['stepdown', '--dry-run'])).exit === 0, 10);
    assert.equal((await this.views(''))[0]!.epoch, 1);
  }

  /** r3 stays down while the others are recovered, and returns with the old generation. */
  async leaveNodeBehind(): Promise<void> {
    await this.commit('');
    await this.stage.sleep(5000);
    await this.stage.dump('r3');
    await this.cutPower();
    await this.killServer('r3');
    if (!this.deployment.autoRecover) await this.recover(this.services);
    this.startAll();
    await this.commit('');
    await this.startServer('r3');
  }
}

const ONE_LANE = { sequencers: [{ lane: '' }, { lane: '' }] };
const NEW_CLUSTER = { ...ONE_LANE, autoRecover: false, runFlags: [] };

const STORIES: ScriptedStory<TransitionSite>[] = [
  ...Array.from({ length: 13 }, (_, at): ScriptedStory<TransitionSite> => [
    `stepdown ${at * 100} ms into a new cluster hands over`,
    NEW_CLUSTER,
    async (site) => {
      await site.untilFollowerIsReady();
      await site.stage.sleep(at * 100);
      const { data } = await site.succeed('stepdown', '--yes');
      assert.notEqual(data!['to'], data!['from']);
    },
  ]),
  [
    'stepdown with --expect-epoch does not follow the leader into its next term',
    NEW_CLUSTER,
    async (site) => {
      await site.untilFollowerIsReady();
      const { code, changed } = await site.type(['stepdown', '--expect-epoch', '1', '--yes', '-o', 'json']);
      assert.deepEqual([code, changed], ['EXPECTATION', 'nothing']);
    },
  ],
  [
    'recover is refused until the leader has seen a fork, and says to repeat it',
    { sequencers: [{ lane: '' }], persistence: 'none' },
    async (site) => {
      const old = site.services[0]!;
      await site.commit('');
      await site.stage.sleep(3000);
      await site.killAll();
      const moved = await site.add({ lane: '' });
      site.stage.copyStore(old.dir, moved.dir);
      site.start(moved);
      const forget = ['store', 'forget', 'a', '--yes', '--never-runs-again'];
      await site.until('a is forgotten', async () => (await site.ask(forget)).exit === 0);
      await site.commit('');
      await site.cutPower();
      site.start(old);
      const item = { key: 'other', data: Buffer.from('other') };
      await site.until('a receipt', async () => (await site.stage.submit(old.address, '', item)) !== undefined);
      site.start(moved);
      assert.equal((await moved.running!.ended).exit, 76);

      const refused = await site.type(['cluster', 'recover', '--dry-run']);
      assert.deepEqual([refused.code, refused.exit], ['STILL_LED', 81], refused.text);
      assert.match(refused.says, /forked/);
      assert.match(refused.text, /seq cluster recover --dry-run/);
      await site.until('a stops leading', () => site.stage.roleOf(old.address, '') !== 'leader');
      await site.succeed('cluster', 'recover', '--dry-run');
    },
  ],
  [
    'admit waits for a node that automatic recovery takes back',
    ONE_LANE,
    async (site) => {
      await site.leaveNodeBehind();
      await site.succeed('node', 'admit', '--on', 'r3');
    },
  ],
  ...[true, false].map((autoRecover): ScriptedStory<TransitionSite> => [
    `admit names the recovery that a node has missed, if ${autoRecover ? 'no sequencer runs' : 'it was manual'}`,
    { ...ONE_LANE, autoRecover },
    async (site) => {
      await site.leaveNodeBehind();
      if (autoRecover) await site.killAll();
      const refused = await site.type(['node', 'admit', '--on', 'r3']);
      assert.deepEqual([refused.code, refused.exit], ['NODE_FOREIGN', 76]);
      assert.match(refused.text, /missed a recovery[^]*seq cluster recover --dry-run/);
      site.startAll();
      await site.succeed('cluster', 'recover', '--yes');
      await site.succeed('node', 'admit', '--on', 'r3');
    },
  ]),
];

export function rehearse(args: string[], commands: Commands): Promise<number> {
  return playStories(STORIES, TransitionSite, args, commands);
}
