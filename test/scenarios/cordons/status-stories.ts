// What `seq status`, `seq lane ls` and `seq history` show people of a fleet, during maintenance and in outages.
import assert from 'node:assert/strict';
import type { ScriptedStory } from '../../rehearsal/scripted.js';
import type { CordonSite } from './site.js';

const FLEET = { lanes: ['l1', 'l2', 'l3', 'l4'], sequencers: [{ lanes: '*' }, { lanes: '*' }] };

async function screen(site: CordonSite, line: string, format = 'table'): Promise<string> {
  return (await site.type([...line.split(' '), '-o', format])).text;
}

export const STATUS_STORIES: ScriptedStory<CordonSite>[] = [
  [
    'status: a fleet is shown by its lanes and sequencers, also in an outage',
    FLEET,
    async (site) => {
      assert.match(await screen(site, 'status'), /^OK +4 lanes: all OK\n.*\nl4 .*\nSEQUENCER +STATE +LED/s);
      assert.match(await screen(site, 'status', 'plain'), /^verdict\tOK\tOK\t\w leads in epoch.*\nNODE\tSTATE/s);
      await site.stop('ab');
      await site.stage.sleep(20_000);
      assert.match(await screen(site, 'status'), /^CRIT +l1, l2, l3, l4: there is no leader.*\nl4 .*\na +gone/s);
      site.startAll();
      await site.settle();
      await Promise.all(['r1', 'r2'].map((id) => site.killServer(id)));
      await site.stage.sleep(20_000);
      assert.match(await screen(site, 'status'), /^CRIT +there is no quorum.*\nl4 .* ≥ \d/s);
      assert.match(await screen(site, 'status --lane l1'), /committed: +at least \d/);
    },
  ],
  [
    'status: unfinished work is listed, and nobody is told to start or forget a host under a cordon',
    FLEET,
    async (site) => {
      await site.cordon('a', '--reason', 'disk');
      await site.succeed('lane', 'freeze', '--lanes', 'l1,l2', '--for', '1h', '--reason', 'audit', '--yes');
      await site.succeed('hold', '--lane', 'l3', '--for', '1h', '--reason', 'network');
      await site.stop('a', 'SIGTERM');
      await site.stage.sleep(90_000);
      for (const line of ['status', 'status --lanes *', 'lane ls']) {
        const text = await screen(site, line, 'wide');
        assert.match(text, /unfinished: a is down and cordoned \(by \S+ at \S+: disk\)/);
        assert.match(text, /unfinished: l1, l2 are frozen.*\(by \S+ at \S+: audit\)/);
        assert.match(text, /unfinished: failover of l3 is paused.*\(by \S+ at \S+: network\)/);
      }
      const startOrForget = /seq run |start a on|store forget/;
      for (const line of ['status', 'status --lanes *', 'status --lane l4', 'check all', 'doctor'])
        assert.doesNotMatch(await screen(site, line, 'wide'), startOrForget);
      await site.succeed('cordon', 'a', '--undo');
      assert.match(await screen(site, 'status', 'wide'), startOrForget);
    },
  ],
  [
    'status: every command names the store for which a recovery waits',
    FLEET,
    async (site) => {
      await site.cutPower();
      site.start(site.processesOf('a')[0]!);
      await site.stage.sleep(20_000);
      for (const line of ['status', 'status --lanes *', 'lane ls'])
        assert.match(await screen(site, line), /the recovery waits for [^;]*\bb\b.*advice: +start b on/s);
    },
  ],
  [
    'status: a paused process whose store has refused a second start is to be resumed or ended',
    FLEET,
    async (site) => {
      const paused = site.processesOf('b')[0]!;
      paused.running!.signal('SIGSTOP');
      await site.stage.sleep(15_000);
      assert.match(await screen(site, 'status'), /advice: +start b on .*so resume it/s);
      site.start(Object.assign(await site.add(paused.duty, 'b'), { dir: paused.dir }));
      await site.stage.sleep(5000);
      for (const line of ['status', 'status --lane l1'])
        assert.match(
          await screen(site, line),
          /^[^\n]*\n( [^\n]*\n)*advice: +resume .* or end the process that holds the store of b/,
        );
      await site.stop('b');
    },
  ],
  [
    'status: without a leader, a drained process is named as retired, and is the last to be started',
    FLEET,
    async (site) => {
      await site.succeed('lane', 'drain', 'a', '--wait', '--yes');
      await site.settle();
      await site.stop('b');
      await site.stage.sleep(15_000);
      const text = (await screen(site, 'status')).replace(/\s+/g, ' ');
      assert.match(text, /a was retired by a drain.*?advice: start b on .*start a on \S+ only as a last resort/);
    },
  ],
  [
    'status: history marks the times that an idle fleet cannot know',
    { ...FLEET, runFlags: [] },
    async (site) => {
      await site.stage.sleep(60_000);
      await site.stop('ab');
      await site.stage.sleep(100_000);
      site.startAll();
      await site.settle();
      const text = await screen(site, 'history --lane l1 --since 1h', 'wide');
      assert.match(text, /≥ \d[^\n]*NO_LEADER began/);
      assert.doesNotMatch(text, /after the previous block|NO_LEADER ended after \d/);
    },
  ],
];
