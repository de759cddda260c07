// `npm run rehearse -- --everyday`: one or two everyday faults, and an operator who follows `status` (docs/PROOF.md).
//
// The operator reads only an 80×24 `status`, and takes its first step until the verdict is OK and no unfinished work is
// listed. It takes an alternative only if the first step needs a lost host, and goes on to the next finding only if all
// steps do. A story fails if the steps loop or lead nowhere, a command is refused, a step stops a lane, a screen
// repeats one of the causes that `screen.ts` recognises, or the final OK hides failing callers, a missing standby, a
// node without a vote, or a hold. With `--fault steps-reversed`, stories fail.
// With `--applications`, every sequencer also has a child, snapshots, a backup and `--keep`. The first fault is then a
// crashing, changed or unavailable child, a failing snapshot or backup, a dropped flag, a long stop or an emptied
// store. At the final OK, the replicas must have equal states, the stores must be trimmed, and the backup must be
// current. The child and the supervision of the backup process are simulated, and the operator fixes a child without
// running `seq replay`. The operator waits for as long as the screen says that a child's restart is delayed. It accepts
// one error, LANES_NOT_MOVED, and only if every lane commits while a child is still broken, because a move also waits
// for its new standby.
import { Prng } from '../../sim/random.js';
import type { Commands } from '../memory/commands.js';
import { MemoryStage } from '../memory/stage.js';
import { memoryStages, optionsOf, say } from '../run.js';
import { DEPLOYMENT } from '../scripted.js';
import { Failure } from '../site.js';
import type { Deployment, Story } from '../story.js';
import { Application, APPLICATION_FLAGS } from './application.js';
import { APPLICATION_FAULTS, EVERYDAY_FAULTS, type Fault } from './faults.js';
import { EverydayOperator } from './operator.js';
import { EverydaySite, type Layout } from './site.js';

const USAGE = `npm run rehearse -- --everyday [--from SEED] [--seeds N] [--only SEED,SEED] [--minutes M] [OPTION…]
  --applications  adds a child, snapshots, a backup and --keep, and begins with one of their faults
  --fault    puts a fault of test/rehearsal/faults.mjs into the source, such as steps-reversed
  --first    stops at the first story that fails
  --with=F   plays only the seeds that draw this fault, such as --with='lost node'
  --whole    prints every story, and not only the first of each kind of failure
  --trace    prints each story as it happens, with the logs of the sequencers`;

const FLEET = { lanes: '*' };

function drawDeployment(layout: Layout, faults: readonly string[], random: Prng): Deployment {
  const common = { ...DEPLOYMENT, autoRecover: random.chance(0.3), runFlags: ['--rest'] };
  if (layout === 'one lane')
    return { ...common, sequencers: Array.from({ length: random.int(2, 3) }, () => ({ lane: '' })) };
  // A drain retires a process on purpose, and a fleet of one is OK, as a single sequencer is.
  const length = layout === 'groups' ? 4 : faults.includes('drain') ? 3 : 2;
  return { ...common, lanes: ['l1', 'l2'], sequencers: Array.from({ length }, () => FLEET) };
}

function drawFaults(layout: Layout, hasApplication: boolean, random: Prng): string[] {
  const inLayout = (faults: Record<string, Fault>) =>
    Object.entries(faults).filter(([, { layouts }]) => layouts?.includes(layout) ?? true);
  const fitting = inLayout(EVERYDAY_FAULTS);
  const [first, { costsVote }] = random.pick(hasApplication ? inLayout(APPLICATION_FAULTS) : fitting);
  const [second] = random.pick(fitting.filter(([name, fault]) => name !== first && !(costsVote && fault.costsVote)));
  return random.chance(0.7) ? [first, second] : [first];
}

function drawStory(seed: number, hasApplication: boolean) {
  const random = new Prng(seed, 'everyday');
  const layout = random.pick<Layout>(['one lane', 'one lane', 'one lane', 'fleet', 'groups', 'groups']);
  const faults = drawFaults(layout, hasApplication, random);
  const deployment = drawDeployment(layout, faults, random);
  if (hasApplication) {
    deployment.initFlags = APPLICATION_FLAGS.init;
    deployment.runFlags = [...deployment.runFlags, ...APPLICATION_FLAGS.run];
  }
  const status = layout !== 'one lane' && random.chance(0.3) ? ['status', '--lanes', '*'] : ['status'];
  return { seed, hasApplication, random, layout, faults, deployment, status };
}

async function perform(story: ReturnType<typeof drawStory>, commands: Commands, traces: boolean) {
  const { seed, hasApplication, random, layout, faults, deployment, status } = story;
  const tell = traces ? (line: string) => say(`${(stage.now() / 1000).toFixed(3).padStart(9)}  ${line}`) : undefined;
  const stage: MemoryStage = new MemoryStage({ seed, deployment } as Story, commands, tell);
  const site = new EverydaySite(stage, deployment, tell);
  site.layout = layout;
  if (hasApplication) site.application = new Application(stage);
  const play = async (): Promise<undefined> => {
    await site.setUp();
    for (const name of faults) {
      await (EVERYDAY_FAULTS[name] ?? APPLICATION_FAULTS[name]!).strike(site, random);
      await stage.sleep(random.pick([0, 300]));
    }
    await new EverydayOperator(site, status).work();
    if (site.bug) throw new Failure(0, 'a sequencer meets a bug', site.bug.says);
  };
  const failure = await stage
    .during(play)
    .catch((error: Error) =>
      error instanceof Failure ? error : new Failure(0, `a process throws ${error}`, error.stack),
    );
  return { title: `${layout}: ${faults.join(', ')}`, failure, transcript: site.transcript };
}

/** Returns the exit code. */
export async function rehearse(args: string[], commands: Commands): Promise<number> {
  const wanted = args.find((arg) => arg.startsWith('--with='))?.slice('--with='.length);
  const options = optionsOf(args.filter((arg) => !/^--(everyday$|applications$|with=)/.test(arg)));
  if (options === undefined || options.real) {
    say(USAGE);
    return 64;
  }
  memoryStages(commands);
  const kinds = new Map<string, string[]>();
  let passed = 0;
  for (const seed of options.seeds) {
    if (process.uptime() > 60 * options.minutes || (options.first && kinds.size > 0)) break;
    const story = drawStory(Number(seed), args.includes('--applications'));
    if (wanted !== undefined && !story.faults.includes(wanted)) continue;
    const { title, failure, transcript } = await perform(story, commands, options.trace);
    if (failure === undefined) passed += 1;
    else say(`seed ${seed} (${title}) fails: ${failure.message.replace(/^\d+: /, '')}`);
    if (!options.trace && (options.whole || (failure && !kinds.has(failure.kind))))
      say(transcript.map((line) => `  ${line}\n`).join(''));
    if (failure) kinds.set(failure.kind, [...(kinds.get(failure.kind) ?? []), seed]);
  }
  for (const [kind, seeds] of [...kinds].sort()) say(`${seeds.length} × ${kind} (${seeds.slice(0, 6).join(', ')})`);
  say(`${passed} passed, ${[...kinds.values()].flat().length} failed`);
  return kinds.size === 0 ? 0 : 1;
}
