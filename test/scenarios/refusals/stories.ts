// A change that is refused changes nothing, and one that is interrupted is reported. `npm run rehearse -- --refusals`.
import assert from 'node:assert/strict';
import type { Commands } from '../../rehearsal/memory/commands.js';
import { playStories, ScriptedSite, type ScriptedStory } from '../../rehearsal/scripted.js';

class RefusalSite extends ScriptedSite {
  async setUp(): Promise<void> {
    const { lanes, ownLanes, sequencers, autoRecover } = this.deployment;
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(autoRecover ? ['--auto-recover'] : []));
    await this.succeed('lane', 'add', ...lanes);
    for (const lane of ownLanes) await this.succeed('cluster', 'init', '--lane', lane);
    this.lanes = [...lanes];
    for (const duty of sequencers) await this.add(duty);
    this.startAll();
    for (const lane of lanes) await this.commit(lane);
  }

  async expectRefusal(code: string, ...words: string[]): Promise<void> {
    const answer = await this.type([...words, '-o', 'json']);
    assert.deepEqual([answer.code, answer.changed], [code, 'nothing'], answer.says);
  }

  async isHalfApplied(): Promise<boolean> {
    return (await this.type(['status', '-o', 'json'])).text.includes('AUTO_RECOVERY_PARTIAL');
  }

  async expectPowerCutHeals(): Promise<void> {
    await this.stage.sleep(5000);
    assert(!(await this.isHalfApplied()));
    await this.cutPower();
    this.startAll();
    for (const lane of this.lanes) await this.commit(lane);
  }
}

const TWO_HOSTS = { lanes: ['eu-1', 'us-1'], sequencers: [{ lanes: 'eu-*' }, { lanes: 'us-*' }] };
const switchTo = (value: string): string[] => ['cluster', 'set', '--auto-recover', value, '--yes'];

const STORIES: ScriptedStory<RefusalSite>[] = [
  [
    'automatic recovery is turned off while a lane has no leader',
    TWO_HOSTS,
    async (site) => {
      await site.end(site.services[1]!, 'SIGKILL');
      await site.stage.sleep(10_000);
      await site.expectRefusal('LANES_LEFT', ...switchTo('off'));
      site.startAll();
      await site.commit('us-1');
      await site.expectPowerCutHeals();
    },
  ],
  [
    'automatic recovery is turned on while a lane has no leader',
    { ...TWO_HOSTS, autoRecover: false },
    async (site) => {
      await site.end(site.services[1]!, 'SIGKILL');
      await site.stage.sleep(10_000);
      await site.expectRefusal('LANES_LEFT', ...switchTo('on'));
    },
  ],
  [
    'the command that turns automatic recovery off is killed',
    TWO_HOSTS,
    async (site) => {
      for (let afterMs = 5; !(await site.isHalfApplied()); afterMs *= 1.5) {
        assert.equal((await site.type(switchTo('off'), afterMs)).exit, undefined, 'no state in between was reported');
        await site.stage.sleep(2000);
      }
      assert.match((await site.type(['doctor'])).text, /AUTO_RECOVERY_PARTIAL/);
      assert.match((await site.type(['status', '-o', 'wide'])).text, /^settings: .* auto-recover half applied$/m);
      await site.succeed(...switchTo('on'));
      await site.expectPowerCutHeals();
    },
  ],
  [
    'one of two new lanes is a cluster of its own',
    { ...TWO_HOSTS, ownLanes: ['own'] },
    async (site) => {
      await site.expectRefusal('LANE_OTHER_CLUSTER', 'lane', 'add', 'eu-2', 'own');
      await site.stage.sleep(1000);
      assert.deepEqual(
        (await site.views('eu-2')).map(({ cluster }) => cluster),
        ['', '', ''],
      );
    },
  ],
];

export function rehearse(args: string[], commands: Commands): Promise<number> {
  return playStories(STORIES, RefusalSite, args, commands);
}
