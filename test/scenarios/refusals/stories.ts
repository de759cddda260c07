// A change that is refused changes nothing, and one that is interrupted is reported. `npm run rehearse -- --refusals`.
import assert from 'node:assert/strict';
import { parseConfiguration } from '../../../src/core/protocol/configuration.js';
import type { Commands } from '../../rehearsal/memory/commands.js';
import type { MemoryStage } from '../../rehearsal/memory/stage.js';
import { playStories, ScriptedSite, type ScriptedStory } from '../../rehearsal/scripted.js';

class RefusalSite extends ScriptedSite {
  declare readonly stage: MemoryStage;

  async setUp(): Promise<void> {
    const { lanes, ownLanes, sequencers, autoRecover } = this.deployment;
    for (const id of ['r1', 'r2', 'r3']) this.listed.set(id, await this.startServer(id));
    await this.succeed('cluster', 'init', ...(autoRecover ? [] : ['--no-auto-recover']));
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

  /** A fleet takes the default lane some time after its own lanes. */
  async untilDefaultLaneIsLed(): Promise<void> {
    await this.until('the default lane is led', async () => (await this.views('')).every(({ lock }) => lock !== null));
    await this.stage.sleep(500);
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
    'the command that turns automatic recovery on is killed',
    { ...TWO_HOSTS, autoRecover: false },
    async (site) => {
      await site.untilDefaultLaneIsLed();
      const isOnIn = async (lane: string): Promise<boolean> =>
        (await site.views(lane)).some(({ config }) => parseConfiguration(config)?.settings.autoRecover);
      for (let afterMs = 5; !(await isOnIn('eu-1')) && !(await isOnIn('')); afterMs *= 1.5) {
        assert.equal((await site.type(switchTo('on'), afterMs)).exit, undefined, 'no state in between was reached');
        await site.stage.sleep(2000);
      }
      assert(await site.isHalfApplied());
      await site.succeed(...switchTo('on'));
      await site.expectPowerCutHeals();
    },
  ],
  [
    'a lane is removed while a sequencer of that lane alone runs',
    { lanes: ['eu-1', 'us-1'], sequencers: [{ lanes: 'eu-*' }, { lane: 'us-1' }] },
    async (site) => {
      assert.match((await site.succeed('lane', 'rm', 'us-1', '--dry-run')).text, /stop b first/);
      const remove = await site.confirmed('lane', 'rm', 'eu-1', 'us-1', '--timeout', '5s');
      await site.expectRefusal('LANE_IN_USE', ...remove);
      for (const lane of site.lanes) await site.commit(lane);
      const removal = site.succeed(...remove);
      await site.stage.sleep(1000);
      await site.end(site.services[1]!, 'SIGTERM');
      await removal;
    },
  ],
  [
    'a node is replaced by a server that one of two leaders cannot reach',
    TWO_HOSTS,
    async (site) => {
      const replace = ['node', 'replace', '--on', 'r3', '--to', await site.startServer('new')];
      await site.untilDefaultLaneIsLed();
      site.stage.block('b', 'new');
      await site.expectRefusal('NODE_UNREACHABLE', ...(await site.confirmed(...replace)));
      assert.doesNotMatch(JSON.stringify((await site.views('eu-1')).map(({ config }) => config)), /new\.test/);
      site.stage.block('b');
      await site.succeed(...(await site.confirmed(...replace)));
    },
  ],
  [
    'a setting is changed by a pattern while one of its lanes has no leader',
    TWO_HOSTS,
    async (site) => {
      await site.end(site.services[1]!, 'SIGTERM');
      await site.untilDefaultLaneIsLed();
      const set = ['cluster', 'set', '--lanes', '*', '--dedup-window', '48h'];
      assert.match((await site.succeed(...set, '--dry-run')).text, /us-1 cannot be changed now.* PARTIAL/);
      assert.equal((await site.type([...set, '--yes'])).code, 'PARTIAL');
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
