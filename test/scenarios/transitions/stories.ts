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
    await this.succeed('cluster', 'init', ...(autoRecover ? ['--auto-recover'] : []));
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
];

export function rehearse(args: string[], commands: Commands): Promise<number> {
  return playStories(STORIES, TransitionSite, args, commands);
}
