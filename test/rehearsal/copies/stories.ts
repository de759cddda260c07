// `npm run rehearse -- --copies`: the nodes trim while a standby is stopped, and then one machine is lost. Below the cap
// no receipt may be lost. Above it, `status` must have warned, and the printed steps must lead out (docs/PROOF.md).
import assert from 'node:assert/strict';
import { DEFAULT_LIMITS } from '../../../src/core/timings/config.js';
import { Prng } from '../../sim/random.js';
import type { Commands } from '../memory/commands.js';
import { MemoryStage } from '../memory/stage.js';
import { memoryStages, optionsOf, say } from '../run.js';
import { DEPLOYMENT } from '../scripted.js';
import type { Story } from '../story.js';
import { CopiesSite, LAYOUTS } from './site.js';

const USAGE = `npm run rehearse -- --copies [--from SEED] [--seeds N] [--only SEED,SEED] [--minutes M] [OPTION…]
  --fault    puts a fault of test/rehearsal/faults.mjs into the source, such as uncopied-blocks-trimmed
  --first    stops at the first story that fails
  --whole    also names the stories that pass
  --trace    prints each story as it happens, with the logs of the sequencers`;

/** The cap holds about 140 of a story's blocks. */
const RUN_FLAGS = ['--rest', '--retain-uncopied', '64KiB'];
const BACKUP_FLAGS = ['--backup', '/backup', '--backup-every', '1h'];
const BLOCK_PAUSE_MS = 5;
/** The leader has published what it trimmed by then. */
const REPORT_MS = 10_000;

function drawStory(seed: number) {
  const random = new Prng(seed, 'copies');
  const isAboveCap = random.chance(0.35);
  return {
    layout: random.pick(Object.keys(LAYOUTS) as (keyof typeof LAYOUTS)[]),
    autoRecover: random.chance(0.5),
    backup: random.pick(['none', 'none', 'shared', 'only the leader'] as const),
    signal: random.pick(['SIGTERM', 'SIGKILL'] as const),
    isAboveCap,
    blocks: DEFAULT_LIMITS.retainBlocks + (isAboveCap ? random.int(200, 260) : random.int(30, 80)),
    restarts: random.pick([[], ['leader'], ['nodes'], ['leader', 'nodes'], ['nodes', 'leader']]),
    lost: random.pick(['leader', 'leader', 'leader and node', 'leader and node', 'standby'] as const),
  };
}

/** Returns how the story ended, for the tally. */
async function play(site: CopiesSite, story: ReturnType<typeof drawStory>): Promise<string> {
  await site.setUp();
  const leader = site.withRole('leader')!;
  const standby = site.withRole('follower')!;
  const restartLeader = async (): Promise<void> => {
    await site.end(leader, story.signal);
    await site.stage.sleep(1000);
    site.start(leader);
  };
  await site.end(standby, story.signal);
  if (story.backup === 'only the leader') {
    site.flags.set(leader.id, BACKUP_FLAGS);
    await restartLeader();
  }
  await site.fill(story.blocks - 10, BLOCK_PAUSE_MS);
  for (const what of story.restarts) {
    await (what === 'leader' ? restartLeader() : restartNodes(site));
    await site.fill(1);
  }
  await site.fill(10, BLOCK_PAUSE_MS);

  await site.stage.sleep(REPORT_MS);
  const floor = Math.min(...(await site.views(site.lane)).map((view) => view.floor));
  const storedTo = site.headOf(standby, site.lane)!;
  const isExposed = floor > Math.max(storedTo, await site.stage.backedUpTo(site.lane));
  assert(story.isAboveCap || !isExposed, 'below the cap, the nodes have trimmed blocks that only one store has');
  const { text } = await site.type(['status', ...site.scope, '-o', 'json']);
  const wrongReport = `status ${isExposed ? 'does not report' : 'wrongly reports'} blocks without a second copy`;
  assert.equal(text.includes('"SINGLE_COPY"'), isExposed, wrongReport);

  if (story.lost === 'standby') {
    // Its replacement must get the whole chain, so that it survives the leader in turn.
    site.stage.removeStore(standby.dir);
    site.start(standby);
    await site.settle();
  }
  await site.lose(leader);
  site.stage.removeStore(leader.dir);
  if (story.lost === 'leader and node') await site.killServer('r1');
  // Above the cap, the standby may need a backup that it was not given, as the lossless step of a plan says.
  if (story.isAboveCap && story.backup === 'only the leader') site.flags.set(standby.id, BACKUP_FLAGS);
  site.start(standby);
  const hasGap = isExposed && story.lost !== 'standby';
  if (hasGap) {
    await site.settle();
    assert.equal(await site.abandonGap(), storedTo);
    await site.stage.sleep(3000);
    site.startSurvivors();
  }
  await site.checkReceipts();
  assert.equal(site.bug, undefined);
  return hasGap
    ? 'abandon a gap after a warning'
    : `keep every receipt ${story.isAboveCap ? 'above' : 'below'} the cap`;
}

async function restartNodes(site: CopiesSite): Promise<void> {
  const lanes = [...new Set([site.lane, ...site.deployment.lanes.flatMap((lane) => [lane, ''])])];
  for (const name of site.members()) {
    await site.killServer(name);
    await site.startServer(name);
    for (const lane of lanes)
      await site.until(`${name} is re-admitted`, async () =>
        (await site.views(lane)).every(({ admission }) => admission === 'admitted'),
      );
    await site.stage.sleep(2000);
  }
}

/** Returns the exit code. */
export async function rehearse(args: string[], commands: Commands): Promise<number> {
  const options = optionsOf(args.filter((arg) => arg !== '--copies'));
  if (options === undefined || options.real) {
    say(USAGE);
    return 64;
  }
  memoryStages(commands);
  const tell = options.trace ? say : undefined;
  const endings: string[] = [];
  let failed = 0;
  for (const seed of options.seeds) {
    if (process.uptime() > 60 * options.minutes || (options.first && failed > 0)) break;
    const story = drawStory(Number(seed));
    const runFlags = [...RUN_FLAGS, ...(story.backup === 'shared' ? BACKUP_FLAGS : [])];
    const deployment = { ...DEPLOYMENT, autoRecover: story.autoRecover, ...LAYOUTS[story.layout], runFlags };
    const stage = new MemoryStage({ seed: Number(seed), deployment } as Story, commands, tell);
    try {
      endings.push(await stage.during(() => play(new CopiesSite(stage, deployment, tell), story)));
      if (options.whole) say(`seed ${seed} ${JSON.stringify(story)} passes`);
    } catch (error) {
      failed += 1;
      say(`seed ${seed} ${JSON.stringify(story)} fails: ${(error as Error).message}`);
    }
  }
  for (const ending of new Set(endings)) say(`${endings.filter((one) => one === ending).length} stories ${ending}`);
  say(`${endings.length} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}
