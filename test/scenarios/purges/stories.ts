// Purges and PUTs with the shipped commands and hosts in virtual time: `npm run rehearse -- --purges [TEXT] [--verbose]` plays
// the stories whose names contain TEXT.
import assert from 'node:assert/strict';
import type { Commands } from '../../rehearsal/memory/commands.js';
import type { MemoryStage } from '../../rehearsal/memory/stage.js';
import { playStories, type ScriptedStory } from '../../rehearsal/scripted.js';
import type { MemoryNodeState } from '../../support/memory/memory-node.js';
import { PurgeSite } from './site.js';

type PurgeStory = ScriptedStory<PurgeSite>;

const FLEET = { lanes: '*' };
const SETTLE_MS = 8000;

function statesOf({ stage }: PurgeSite, lane: string): MemoryNodeState[] {
  return [...(stage as MemoryStage)['servers'].values()].flatMap((one) => (one.lanes ? one.lane(lane).state : []));
}

const listing = (site: PurgeSite, word: string): number =>
  statesOf(site, '').filter(({ lanes }) => lanes.get('gone')?.includes(word)).length;
const retired = (site: PurgeSite): number =>
  statesOf(site, 'gone').filter(({ record }) => record?.cluster.startsWith('retired:')).length;

const STEPS: Record<string, (site: PurgeSite) => boolean> = {
  'closed on one node': (site) => listing(site, ' closed ') > 0,
  'closed on a quorum': (site) => listing(site, ' closed ') > 1,
  'retired on one node': (site) => retired(site) > 0,
  'retired on a quorum': (site) => retired(site) > 1,
  'deleted on one node': (site) => statesOf(site, 'gone').some(({ entries }) => entries.length === 0),
  'marked on one node': (site) => listing(site, ' purge=') > 0,
  'marked on a quorum': (site) => listing(site, ' purge=') > 1,
  'synced by one store': (site) => site.services.some((one) => site.hasMark(one)),
};

const interruptions = Object.entries(STEPS).flatMap(([step, isReached]) =>
  (['a kill', 'a power cut', 'a power cut with old dumps'] as const).map((fault): PurgeStory => [
    `${fault} when ${step}`,
    {},
    async (site) => {
      if (fault === 'a power cut with old dumps') for (const name of site.members()) await site.stage.dump(name);
      const command = site.launch(await site.confirmed('lane', 'rm', 'gone', '--purge'));
      await site.until(step, () => isReached(site), step === 'synced by one store' ? 0.5 : 0.05);
      command.signal('SIGKILL');
      await (fault === 'a kill' ? site.killAll() : site.cutPower());
      const isDurable = site.services.some((one) => site.hasMark(one));
      const mayDelete = isDurable || listing(site, ' purge=') > 1;
      site.startAll();
      await site.commit('live');
      await site.untilListed();
      if (mayDelete) await site.expectPurged();
      else
        assert(
          site.services.every((one) => site.holds(one)),
          'a store has deleted the lane without a mark',
        );
      assert.deepEqual(await site.purge(), []);
      await site.expectPurged();
    },
  ]),
);

const eitherWay = [true, false].flatMap((autoRecover): PurgeStory[] => [
  [
    `a store returns late, after a power cut (automatic recovery: ${autoRecover})`,
    { autoRecover },
    async (site) => {
      await site.end(site.services[1]!, 'SIGTERM');
      assert.deepEqual(await site.purge(), ['b']);
      await site.cutPower();
      if (!autoRecover) await site.recover(site.services);
      site.startAll();
      await site.expectPurged();
    },
  ],
  [
    `a drill's store is started on production (automatic recovery: ${autoRecover})`,
    { autoRecover },
    async (site) => {
      const drill = await site.drill();
      site.launch(drill.runWords(drill.services[0]!));
      await site.stage.sleep(SETTLE_MS);
      if (autoRecover) {
        await site.cutPower();
        site.launch(drill.runWords(drill.services[0]!));
        await site.stage.sleep(SETTLE_MS);
        site.startAll();
      }
      await site.commit('gone');
      assert(!site.services.some((one) => site.hasMark(one)));
    },
  ],
  [
    `production's store is started on a drill, twice (automatic recovery: ${autoRecover})`,
    { autoRecover },
    async (site) => {
      const drill = await site.drill();
      const stray = site.services[1]!;
      await site.end(stray, 'SIGTERM');
      for (let start = 0; start < 2; start++) {
        const running = drill.launch(site.runWords(stray));
        await site.stage.sleep(SETTLE_MS);
        running.signal('SIGKILL');
        await running.ended;
      }
      assert(site.holds(stray) && !site.hasMark(stray));
    },
  ],
]);

function put({ stage, services }: PurgeSite, at: number, lane: string): Promise<unknown> {
  const { admin } = (stage as MemoryStage)['web'].at(services[at]!.address)!.lanes;
  return admin!.add(lane, { by: 'token', host: '192.0.2.7', command: 'PUT' });
}

/** New lanes then get cluster ids and fences of their own. */
async function recoverAndLoseNode(site: PurgeSite): Promise<void> {
  await site.cutPower();
  site.startAll();
  await site.commit('live');
  await site.stage.sleep(SETTLE_MS);
  await site.killServer('r3');
}

const creations: PurgeStory[] = [
  [
    'a PUT is killed at its first write while a node is down',
    {},
    async (site) => {
      await recoverAndLoseNode(site);
      void put(site, 0, 'new');
      await site.until('the first mark', () => statesOf(site, 'new').some(({ record }) => record !== null), 0.05);
      await site.end(site.services[0]!, 'SIGKILL');
      await put(site, 1, 'new');
      await site.commit('new');
      assert.match((await site.succeed('history')).text, /PUT from 192\.0\.2\.7/);
    },
  ],
  [
    'two PUTs race while a node is down',
    {},
    async (site) => {
      await recoverAndLoseNode(site);
      for (let delayMs = 0; delayMs < 12; delayMs++) {
        const lane = `new-${delayMs}`;
        await Promise.all([put(site, 0, lane), site.stage.sleep(delayMs).then(() => put(site, 1, lane))]);
        assert.equal(new Set(statesOf(site, lane).map(({ record }) => record!.config)).size, 1);
        await site.commit(lane);
      }
    },
  ],
  [
    'a PUT on full nodes is refused, and succeeds later',
    {},
    async (site) => {
      site.deployment.maxmemory = 1;
      await assert.rejects(put(site, 0, 'new'), { code: 'NO_QUORUM', changed: 'nothing' });
      delete site.deployment.maxmemory;
      await put(site, 1, 'new');
      await site.commit('new');
    },
  ],
];

const STORIES: PurgeStory[] = [
  ...interruptions,
  ...eitherWay,
  [
    'a plain removal deletes nothing, and is purged after the nodes have lost its records',
    {},
    async (site) => {
      await site.succeed(...(await site.confirmed('lane', 'rm', 'gone')));
      await site.cutPower();
      site.startAll();
      await site.expectNameTaken();
      assert(site.services.every((one) => site.holds(one)));
      assert.match((await site.type(['lane', 'rm', 'gone', '--purge', '--dry-run'])).text, /removed\s+unknown/);
      const { text } = await site.succeed(...(await site.confirmed('lane', 'rm', 'gone', '--purge')));
      assert.deepEqual(JSON.parse(text).warnings, []);
      await site.expectPurged();
    },
  ],
  [
    'sequencers that do not run the lane, and a copy from before the purge',
    {},
    async (site) => {
      const [a, b] = site.services;
      await site.killAll();
      a!.duty = { lane: '' };
      b!.duty = { lane: 'live' };
      site.startAll();
      await site.commit('live');
      site.stage.copyStore(a!.dir, (await site.add({ lanes: 'other' })).dir, 'copy');
      assert.deepEqual(await site.purge(), []);
      site.startAll();
      await site.expectPurged();
    },
  ],
  [
    'a sequencer of that lane alone returns, and is refused',
    { autoRecover: false, sequencers: [FLEET, { lane: 'gone' }] },
    async (site) => {
      await site.end(site.services[1]!, 'SIGTERM');
      assert.deepEqual(await site.purge(), ['b']);
      site.startAll();
      await site.expectPurged();
      assert.equal(site.services[1]!.last?.code, 'LANE_REMOVED');
    },
  ],
  [
    'no sequencer runs, so the purge is not reported as done',
    {},
    async (site) => {
      await site.killAll();
      assert.equal((await site.type(await site.confirmed('lane', 'rm', 'gone', '--purge'))).code, 'PARTIAL');
      site.startAll();
      await site.expectPurged();
    },
  ],
  [
    'one node misses the purge, and another is down when a store returns',
    {},
    async (site) => {
      await site.stage.sleep(SETTLE_MS);
      await site.end(site.services[1]!, 'SIGTERM');
      await site.stage.dump('r3');
      await site.killServer('r3');
      assert.deepEqual(await site.purge(), ['b']);
      await site.startServer('r3');
      await site.succeed('wait', '--for', 'restart-safe', '--timeout', '60s');
      await site.until('r3 has the mark', () => listing(site, ' purge=') === 3);
      await site.stage.sleep(1000);
      await site.killServer('r1');
      site.startAll();
      await site.expectPurged();
    },
  ],
  [
    'a recovery does without the only store that knows a purged name',
    { autoRecover: false },
    async (site) => {
      const [a, b] = site.services;
      await site.end(b!, 'SIGTERM');
      await site.succeed('lane', 'add', 'brief');
      await site.purge('brief');
      await site.cutPower();
      await site.recover([b!]);
      site.start(a!);
      await site.until('the name is restored', () => statesOf(site, '').every(({ lanes }) => lanes.has('brief')));
      await site.expectNameTaken('brief');
    },
  ],
  ...creations,
];

/** Returns the exit code. */
export function rehearse(args: string[], commands: Commands): Promise<number> {
  return playStories(STORIES, PurgeSite, args, commands);
}
