// `npm run rehearse -- --damage`: random damage to the nodes, and an operator who runs `seq repair` (docs/PROOF.md).
//
// A story fails unless:
// - One confirmed `seq repair` leads to a clean `seq repair verify`, wherever nothing conflicts, the command can reach
//   an intact copy of every block, and each node to rebuild has a quorum of other voters. In every other case, the
//   printed steps must lead there. That includes an entry that was added above the head and deleted again, because only
//   a write reveals it.
// - A repair never exits with 0 while damage remains, and never blames a lock that nobody holds.
// - A rebuilt node holds the blocks that wait for the standby, and no receipt moves.
// `--real` plays the same stories on Redis servers. With it, `--program=PATH` runs an earlier release, and
// `--sequencer=PATH` does so for the sequencers only. `--fault corrupt-entry-costs-vote` puts the rule of release 0.8.0
// back, and must fail. The stores stay intact, so no story loses a block for good.
import { DEFAULT_LIMITS, quorumOf } from '../../../src/core/timings/config.js';
import { Prng } from '../../sim/random.js';
import type { Commands } from '../memory/commands.js';
import { memoryStages, optionsOf, realStages, say } from '../run.js';
import { DEPLOYMENT } from '../scripted.js';
import { Failure } from '../site.js';
import type { Deployment, Story } from '../story.js';
import { DAMAGES, DIVERGENCES } from './kinds.js';
import { RepairOperator } from './operator.js';
import { DamageSite } from './site.js';

const USAGE = `npm run rehearse -- --damage [--from SEED] [--seeds N] [--only SEED,SEED] [--minutes M] [OPTION…]
  --first           stops at the first story that fails
  --real            uses real processes (after npm run build)
  --program=PATH    with --real, runs this bin/run.js, such as that of an earlier release
  --sequencer=PATH  does the same for the sequencers only
  --fault NAME      puts a fault of test/rehearsal/faults.mjs back, in virtual time
  --whole           prints every story, and not only the first of each kind of failure
  --trace           prints each story as it happens, with the logs of the sequencers`;

/** More than the nodes retain, so that some blocks wait for the standby. */
const BLOCKS_WITHOUT_STANDBY = DEFAULT_LIMITS.retainBlocks + 20;

const LAYOUTS: Record<string, Pick<Deployment, 'sequencers'> & Partial<Deployment>> = {
  'one lane': { sequencers: [{ lane: '' }, { lane: '' }] },
  'named lane': { ownLanes: ['own'], autoRecover: false, sequencers: [{ lane: 'own' }, { lane: 'own' }] },
  fleet: { lanes: ['l1', 'l2'], sequencers: [{ lanes: '*' }, { lanes: '*' }] },
};

function drawStory(seed: number) {
  const random = new Prng(seed, 'damage');
  const layout = random.pick(['one lane', 'one lane', 'one lane', 'named lane', 'fleet']);
  const nodes = random.pick([3, 3, 5]);
  const isTrimmed = random.chance(0.25);
  // With `--retain-uncopied 0`, no blocks wait for a standby. Such a story is long, so it is rare.
  const isStandbyAway = !isTrimmed && new Prng(seed, 'standby').chance(0.05);
  const runFlags = isTrimmed ? ['--retain-uncopied=0', '--retain-blocks', '10'] : [];
  const deployment = {
    ...DEPLOYMENT,
    nodes,
    runFlags,
    autoRecover: random.chance(0.4),
    ...LAYOUTS[layout]!,
  };
  const sequencers = random.pick(['stopped', 'stopped', 'running', 'running', 'restarted']);
  const names = random.shuffled(Array.from({ length: nodes }, (_, at) => `r${at + 1}`));
  const damaged = names.slice(0, random.chance(0.6) ? random.int(1, 2) : random.int(1, nodes));
  const minority = sequencers === 'running' ? [] : damaged.slice(0, nodes - quorumOf(nodes));
  const diverged = minority.filter(() => random.chance(0.4));
  const drawDamage = () => (random.chance(0.25) ? 'corrupt payload' : random.pick(Object.keys(DAMAGES)));
  // Two rivals at one height would be one block, on more nodes than a crash leaves it on.
  const divergences = random.shuffled(Object.keys(DIVERGENCES));
  const faults = [
    ...diverged.map((node, at) => ({ node, kind: divergences[at]! })),
    ...damaged
      .flatMap((node) => [...(diverged.includes(node) ? [] : [node]), ...(random.chance(0.2) ? [node] : [])])
      .map((node) => ({ node, kind: drawDamage() })),
  ];
  const hasLoad = sequencers !== 'stopped' && random.chance(0.5);
  const title = `${layout}, ${nodes} nodes, ${sequencers}: ${faults.map(({ node, kind }) => `${node} ${kind}`).join(', ')}`;
  return { title, random, deployment, sequencers, faults, hasLoad, isKilled: random.chance(0.25), isStandbyAway };
}

async function play(site: DamageSite, story: ReturnType<typeof drawStory>): Promise<void> {
  const { random, sequencers, faults, hasLoad, isKilled, isStandbyAway } = story;
  const { stage } = site;
  await site.setUp();
  const lanes = site.servedLanes();
  const grow = async (blocks: number) => {
    for (let block = 0; block < blocks; block++) for (const lane of lanes) await site.commit(lane);
  };
  await grow(random.int(3, 14));
  if (faults.some(({ kind }) => kind === 'orphan')) {
    await site.stopAll();
    site.startAll();
    await grow(3);
  }
  if (isStandbyAway) {
    await site.stopStandby();
    await grow(1);
    for (let block = 0; block < BLOCKS_WITHOUT_STANDBY; block++) await site.ledger.submit(lanes[0]!, 1000);
  }
  await stage.sleep(random.pick([50, 700]));
  if (sequencers !== 'running') await site.stopAll();
  for (const { node, kind } of faults) {
    const lane = random.chance(0.7) ? lanes[0]! : lanes.at(-1)!;
    site.note(`# ${kind} on ${node}${lane && ` in ${lane}`}`);
    site.mayNeedSteps ||= kind === 'conflict' || kind === 'deleted stray entry';
    await site.damage(node, lane, DAMAGES[kind] ?? DIVERGENCES[kind]!, random);
  }
  if (sequencers === 'restarted') site.startAll();
  let isLoaded = hasLoad;
  const load = (async () => {
    for (; isLoaded; await stage.sleep(150)) for (const lane of lanes) await site.ledger.submit(lane, 0);
  })();
  load.catch(() => undefined);
  if (site.isServing) await stage.sleep(random.pick([0, 500, 2500]) + (sequencers === 'restarted' ? 1500 : 0));

  const [longest] = site.services.toSorted(
    (a, b) => (site.headOf(b, lanes[0]!) ?? 0) - (site.headOf(a, lanes[0]!) ?? 0),
  );
  const store = !site.isServing && random.chance(0.3) ? longest!.dir : undefined;
  const repairAll = async () => {
    for (const lane of lanes) await new RepairOperator(site, lane, store).work();
  };
  // A real process needs some hundred milliseconds to start.
  const killedAfterMs = stage.slowness === 1 ? random.between(2, 60) : random.between(200, 900);
  if (isKilled) await new RepairOperator(site, lanes[0]!, store).repair(killedAfterMs);
  await repairAll();
  isLoaded = false;
  await load;

  site.startAll();
  // Only a write shows that an entry above the head was deleted, so that damage appears now.
  if (faults.some(({ kind }) => kind === 'deleted stray entry')) {
    for (const lane of lanes) await site.ledger.submit(lane, 3000);
    await repairAll();
    site.startAll();
  }
  await grow(1);
  if (site.bug) throw new Failure(0, 'a sequencer meets a bug', site.bug.says);
}

/** Returns the exit code. */
export async function rehearse(args: string[], commands: Commands): Promise<number> {
  const [program, sequencer] = ['--program=', '--sequencer='].map((flag) =>
    args.find((arg) => arg.startsWith(flag))?.slice(flag.length),
  );
  const options = optionsOf(args.filter((arg) => !/^--(damage$|program=|sequencer=)/.test(arg)));
  if (options === undefined || ((program ?? sequencer) !== undefined && !options.real)) {
    say(USAGE);
    return 64;
  }
  const stageOf = options.real
    ? await realStages(([command]) => (command === 'run' && sequencer) || program)
    : memoryStages(commands);
  const kinds = new Map<string, string[]>();
  const tally = new Map<string, number>();
  let passed = 0;
  for (const seed of options.seeds) {
    if (process.uptime() > 60 * options.minutes || (options.first && kinds.size > 0)) break;
    const story = drawStory(Number(seed));
    const tell = options.trace ? (line: string) => say(`${(stage.now() / 1000).toFixed(3)}  ${line}`) : undefined;
    const stage = stageOf({ seed: Number(seed), deployment: story.deployment } as Story, tell);
    const site = new DamageSite(stage, story.deployment, tell);
    const failure = await stage
      .during(() => play(site, story))
      .catch((error: Error) => (error instanceof Failure ? error : new Failure(0, String(error), error.stack)));
    for (const what of site.tally) tally.set(what, (tally.get(what) ?? 0) + 1);
    if (failure) say(`seed ${seed} (${story.title}) fails: ${failure.message.replace(/^\d+: /, '')}`);
    else passed += 1;
    if (!options.trace && (options.whole || (failure && !kinds.has(failure.kind))))
      say(site.transcript.map((line) => `  ${line}\n`).join(''));
    if (failure) kinds.set(failure.kind, [...(kinds.get(failure.kind) ?? []), seed]);
  }
  for (const [kind, seeds] of [...kinds].sort()) say(`${seeds.length} × ${kind} (${seeds.slice(0, 6).join(', ')})`);
  for (const [what, count] of [...tally].sort()) say(`${count} ${what}`);
  say(`${passed} passed, ${[...kinds.values()].flat().length} failed`);
  return kinds.size === 0 ? 0 : 1;
}
