// Wrong flags on one host, with the shipped commands and hosts in virtual time. `npm run rehearse -- --settings [TEXT]`
// plays the stories whose names contain TEXT. Children and backups run in memory, and the stage has no TLS.
import assert from 'node:assert/strict';
import { HOST_SETTINGS } from '../../../src/core/inspect/view/findings/host-settings.js';
import type { Answer } from '../../rehearsal/answer.js';
import type { Commands } from '../../rehearsal/memory/commands.js';
import { playStories, type ScriptedStory } from '../../rehearsal/scripted.js';
import { PEER_URL, ROWS, type Outcome, type Row } from './rows.js';
import { CHILD_ARGUMENT, SettingsSite, TOKEN } from './site.js';

type Play = (site: SettingsSite) => Promise<void>;

const ONE_LANE = { autoRecover: false, sequencers: [{ lane: '' }, { lane: '' }] };
const GROUPS = {
  autoRecover: false,
  lanes: ['l1', 'l2'],
  sequencers: Array.from({ length: 4 }, () => ({ lanes: 'l*' })),
};

async function tryRow(site: SettingsSite, name: string, value: Row[0], outcome: Outcome): Promise<void> {
  const host = site.host('a');
  await site.restart('a', { [name]: value === PEER_URL ? `http://${site.host('b').address}` : value });
  if (outcome === 'refused') return site.until('the start is refused', () => (host.last?.exit ?? 0) > 0);
  await site.makeLeader('a');
  if (outcome === 'harmless') await site.expectQuiet();
  else assert.match(await site.expectReported(outcome), /\ba\b/);
  const isHarmless = outcome === 'harmless';
  for (const lane of isHarmless ? site.servedLanes() : []) await site.commit(lane);
  if (isHarmless || name === 'apply') assert.equal(await site.hasWorkingChild(), isHarmless, 'the child works');
  if (name === 'backup') assert.equal(await site.hasWorkingBackup(), isHarmless, 'the backup works');
  assert.equal(host.last, undefined);
}

async function tryEveryRow(site: SettingsSite): Promise<void> {
  for (const [name, rows] of Object.entries(ROWS))
    for (const [value, oneLane, groups = oneLane] of rows) {
      const outcome = site.isFleet ? groups : oneLane;
      try {
        await tryRow(site, name, value, outcome);
        // The usual flags end every finding, without a further one about the mistaken value.
        if (outcome === 'harmless' || outcome === 'refused') continue;
        await site.restart('a');
        await site.expectQuiet();
        if (name === 'apply') assert(await site.hasWorkingChild());
        if (name === 'backup') assert(await site.hasWorkingBackup());
      } catch (error) {
        assert.fail(`--${name} ${value} (${outcome}): ${(error as Error).message} ${site.host('a').last?.code}`);
      }
    }
}

async function tryMistypedGroup(site: SettingsSite): Promise<void> {
  const expectCorrected = async (): Promise<void> => {
    await site.stage.sleep(20_000);
    const starts = (await site.ask(['status', '-o', 'wide'])).text.match(/seq run --again.*/g) ?? [];
    assert.match(starts[0] ?? '', /--group (?!oen)/);
    for (const start of starts) assert.match(start, /--(group|intended) /);
  };
  await site.restart('a', { group: 'oen' });
  await expectCorrected();
  await site.end(site.host('a'), 'SIGTERM');
  await expectCorrected();
}

const INTENDED = [
  ['backup', { backup: null }, 'BACKUP_DROPPED'],
  ['child', { apply: null }, 'CHILD_MISSING'],
  ['http', { http: null }, 'ADDRESS_LOST'],
  ['group', { group: 'oen' }, 'GROUP_MEMBER_LOST'],
] as const;

const STORIES: [name: string, play: Play][] = [
  ['every setting is harmless, refused or named', tryEveryRow],
  [
    'no sequencer has --http any more, and the finding names them all',
    async (site) => {
      for (const { id } of site.services) await site.restart(id, { http: null });
      await site.stage.sleep(3000);
      const reason = await site.expectReported('ADDRESS_LOST');
      assert.match(reason, /no sequencer (of the lane )?accepts callers now; \w on \S+ .*also runs? without --http/);
    },
  ],
  [
    'a finding survives a restart, changes neither wait nor a check, and --intended ends it for good',
    async (site) => {
      for (const [name, flags, code] of INTENDED.slice(0, site.isFleet ? 4 : 3)) {
        await site.restart('a');
        for (const [start, intended] of [null, null, name, null].entries()) {
          await site.restart('a', { ...flags, intended });
          await site.makeLeader('a');
          await site.stage.sleep(1000);
          const views = site.isFleet ? [[], ['--lanes', '*'], ['--lane', 'l1']] : [[]];
          for (const view of start < 2 ? views : []) assert.match(await site.expectReported(code, ...view), /host-a/);
          const { reported } = await site.status();
          assert.equal(
            reported.some((one) => one.code === code),
            start < 2,
            `${code} after start ${start}`,
          );
          // Released findings report the other two mistakes as well.
          if (name !== 'backup' && name !== 'child') continue;
          await site.succeed('wait', '--for', 'healthy', '--timeout', '2s');
          await site.succeed('check', 'leader');
        }
      }
    },
  ],
  [
    'rolling restarts, a host that is patched, a backup that changes hosts and a new host raise no new finding',
    async (site) => {
      const codes = await site.codesDuring(async () => {
        for (const { id } of site.services) await site.restart(id, { ttl: '4s', keep: '30d' });
        await site.succeed('cordon', 'a', '--yes');
        await site.end(site.host('a'), 'SIGTERM');
        await site.stage.sleep(8000);
        await site.restart('a');
        await site.succeed('cordon', 'a', '--undo', '--yes');
        await site.restart('b', { backup: '/mnt/b' });
        await site.restart('a', { backup: null });
        await site.restart('b', { backup: '/mnt/b' });
        await site.restart('b', { backup: null, intended: 'backup' });
        await site.restart('b', { backup: null });
        site.start(await site.add(site.deployment.sequencers[0]!));
        await site.expectQuiet();
      });
      assert.deepEqual(
        codes.filter((code) => code in HOST_SETTINGS.findings),
        [],
      );
    },
  ],
  [
    'a sequencer that crashes and restarts under a new id leaves a recent incident, and no ghost',
    async (site) => {
      const recentOf = async (...view: string[]): Promise<unknown[]> => {
        const recent = (await site.succeed('status', ...view)).data!['recent'] as Record<string, unknown>[];
        return recent.map(({ kind, subject, lanes }) => [kind, subject, lanes]);
      };
      await site.restart('a');
      await site.makeLeader('a');
      await site.stage.sleep(20_000);
      assert.deepEqual(await recentOf(), []);
      await site.end(site.host('a'), 'SIGKILL');
      await site.restart('a', { id: 'renamed' });
      await site.stage.sleep(20_000);
      await site.expectQuiet();
      for (const view of site.isFleet ? [[], ['--lanes', '*'], ['--lane', 'l1']] : [[]]) {
        assert.deepEqual(await recentOf(...view), [['gap', 'a', [site.lane]]]);
        assert.doesNotMatch(JSON.stringify((await site.succeed('status', ...view)).data), /"id":"a"/);
      }
      if (site.isFleet) assert.deepEqual(await recentOf('--lane', 'l2'), []);
    },
  ],
  [
    'the timeline has what a restart changed, and the nodes have no secret',
    async (site) => {
      await site.restart('a', { backup: null, ttl: '4s' });
      await site.restart('b');
      const { data } = await site.succeed('history', '--since', '1h', ...(site.isFleet ? ['--lane', 'l1'] : []));
      const entries = (data!['timeline'] as { subject: string; text: string }[]).filter(
        (one) => one.subject === 'restart',
      );
      assert.deepEqual(
        entries.map(({ text }) => text),
        ['a on host-a restarted with other settings: dropped --backup /mnt/a; added --ttl 4s'],
      );
      const published = JSON.stringify(await site.views(''));
      assert.match(published, /http-token-file/);
      for (const secret of [TOKEN, CHILD_ARGUMENT, 'ledger', 'seq.key']) assert(!published.includes(secret), secret);
    },
  ],
];

/** Lines of progress come before the JSON. */
function warningsIn({ text }: Answer): string {
  return JSON.parse(text.slice(text.indexOf('{'))).warnings.join('\n');
}

async function placeAmongUnequalGroups(site: SettingsSite): Promise<void> {
  const move = ['lane', 'move', 'l1', '--to', 'two', '--across-groups'];
  for (const id of ['c', 'd']) await site.restart(id, { keep: '30d' });
  for (const flags of [['--dry-run'], []])
    assert.match(warningsIn(await site.succeed(...move, ...flags)), /two has --keep 30d.*\n.*two backs up to \/mnt\/c/);
  // Group one has no lanes now, so it would get the next ones.
  await site.restart('a', { backup: null });
  const added = await site.succeed('lane', 'add', 'l3');
  assert.deepEqual(added.data!['lanes'], [{ name: 'l3', how: 'made', group: 'two' }]);
  assert.match(warningsIn(added), /^l3: group one has less load, but was avoided because .*--backup.*$/);
  await site.end(site.host('d'), 'SIGTERM');
  for (const flags of [['--dry-run'], []])
    assert.match(
      warningsIn(await site.succeed('lane', 'add', 'l4', ...flags)),
      /^l4: .*--backup.* in group one .*group two/,
    );
}

async function addBesideLoneLane(site: SettingsSite): Promise<void> {
  const patternsFor = async (lane: string, ...view: string[]): Promise<string[]> => {
    const { steps } = await site.type(['status', ...view]);
    const starts = steps.flatMap(({ text }) => /seq run .*--lanes (\S+)/.exec(text)?.[1] ?? []);
    return starts.map((pattern) => (pattern === lane ? 'own' : pattern));
  };
  await site.succeed('lane', 'add', 'x');
  for (const view of [[], ['--lane', 'x']])
    assert.deepEqual(await patternsFor('x', ...view), ["'_default,*'", "'_default,*'", 'own']);
  site.start(await site.add({ lane: 'x' }));
  await site.commit('x');
  await site.succeed('lane', 'add', 'y');
  for (const view of [[], ['--lane', 'y']]) assert.deepEqual(await patternsFor('y', ...view), ['own']);
}

/** Returns the exit code. */
export function rehearse(args: string[], commands: Commands): Promise<number> {
  const stories = STORIES.flatMap(([name, play]): ScriptedStory<SettingsSite>[] => [
    [`one lane: ${name}`, ONE_LANE, play],
    [`groups: ${name}`, GROUPS, play],
  ]);
  stories.push(['groups: no step repeats a mistyped --group', GROUPS, tryMistypedGroup]);
  stories.push(['groups: a move and a new lane warn of what the group lacks', GROUPS, placeAmongUnequalGroups]);
  stories.push(['one lane: no step for a new lane takes over a lone lane', ONE_LANE, addBesideLoneLane]);
  return playStories(stories, SettingsSite, args, commands);
}
