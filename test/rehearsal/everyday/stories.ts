// `npm run rehearse -- --everyday`: one or two everyday faults, and an operator who follows `status` (docs/PROOF.md).
import { Prng } from '../../sim/random.js';
import type { Commands } from '../memory/commands.js';
import { MemoryStage } from '../memory/stage.js';
import { memoryStages, optionsOf, say } from '../run.js';
import { DEPLOYMENT } from '../scripted.js';
import { Failure } from '../site.js';
import type { Deployment, Story } from '../story.js';
import { EVERYDAY_FAULTS } from './faults.js';
import { EverydayOperator } from './operator.js';
import { EverydaySite, type Layout } from './site.js';

const USAGE = `npm run rehearse -- --everyday [--from SEED] [--seeds N] [--only SEED,SEED] [--minutes M] [OPTION…]
  --fault    puts a fault of test/rehearsal/faults.mjs into the source, such as steps-reversed
  --first    stops at the first story that fails
  --with=F   plays only the seeds that draw this fault, such as --with='lost node'
  --whole    prints every story, and not only the first of each kind of failure
  --trace    prints each story as it happens, with the logs of the sequencers`;

const FLEET = { lanes: '*' };

function drawDeployment(layout: Layout, faults: readonly string[], random: Prng): Deployment {
  const common = { ...DEPLOYMENT, autoRecover: random.chance(0.3), runFlags: ['--eager', '--rest'] };
  if (layout === 'one lane')
    return { ...common, sequencers: Array.from({ length: random.int(2, 3) }, () => ({ lane: '' })) };
  // A drain retires a process on purpose, and a fleet of one is OK, as a single sequencer is.
  const length = layout === 'groups' ? 4 : faults.includes('drain') ? 3 : 2;
  return { ...common, lanes: ['l1', 'l2'], sequencers: Array.from({ length }, () => FLEET) };
}

function drawFaults(layout: Layout, random: Prng): string[] {
  const fitting = Object.entries(EVERYDAY_FAULTS).filter(([, { layouts }]) => layouts?.includes(layout) ?? true);
  const [first, { costsVote }] = random.pick(fitting);
  const [second] = random.pick(fitting.filter(([name, fault]) => name !== first && !(costsVote && fault.costsVote)));
  return random.chance(0.7) ? [first, second] : [first];
}

function drawStory(seed: number) {
  const random = new Prng(seed, 'everyday');
  const layout = random.pick<Layout>(['one lane', 'one lane', 'one lane', 'fleet', 'groups', 'groups']);
  const faults = drawFaults(layout, random);
  const deployment = drawDeployment(layout, faults, random);
  const status = layout !== 'one lane' && random.chance(0.3) ? ['status', '--lanes', '*'] : ['status'];
  return { random, layout, faults, deployment, status };
}

async function perform(seed: number, commands: Commands, traces: boolean) {
  const { random, layout, faults, deployment, status } = drawStory(seed);
  const tell = traces ? (line: string) => say(`${(stage.now() / 1000).toFixed(3).padStart(9)}  ${line}`) : undefined;
  const stage: MemoryStage = new MemoryStage({ seed, deployment } as Story, commands, tell);
  const site = new EverydaySite(stage, deployment, tell);
  site.layout = layout;
  const play = async (): Promise<undefined> => {
    await site.setUp();
    for (const name of faults) {
      await EVERYDAY_FAULTS[name]!.strike(site, random);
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
  const options = optionsOf(args.filter((arg) => !/^--(everyday$|with=)/.test(arg)));
  if (options === undefined || options.real) {
    say(USAGE);
    return 64;
  }
  memoryStages(commands);
  const kinds = new Map<string, string[]>();
  let passed = 0;
  for (const seed of options.seeds) {
    if (process.uptime() > 60 * options.minutes || (options.first && kinds.size > 0)) break;
    if (wanted !== undefined && !drawStory(Number(seed)).faults.includes(wanted)) continue;
    const { title, failure, transcript } = await perform(Number(seed), commands, options.trace);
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
