// `npm run rehearse`: plays the stories of some seeds, and prints those that fail (docs/PROOF.md).
//
// After each power cut, the simulated operator runs `seq status`, takes the first possible step, then the first step
// that this command prints, and so on. The operator pastes commands and follows advice by its typed action, such as
// starting a sequencer, but reads no sentences. Operators differ. Some paste a command without reading the advice above
// it (unless the advice names a sequencer that they can start immediately). Others have a host repaired before they
// continue, ignore a warning, or read slowly and forget a lost store without being asked to.
// A story fails under any of these conditions. Condition 0 is a bug in any process.
// 1. A key is duplicated, a `next` step accepts a loss, or a receipt is lost. A loss is allowed only if no reachable
//    store or node has the block, and the dry run of a confirmed plan stated the risk as `unknown`, or as `possible`
//    above a lower height. A plan that said `none` allows no loss. Giving a lane a new chain with `seq lane add` counts
//    as such a statement. If forgotten stores displace receipts, a fork must be reported, and the receipts must return
//    if the operator keeps their chain.
// 2. The steps do not reach an OK within ten commands.
// 3. After an OK, an item does not commit in every lane, a retried key gets no receipt, an added lane is not listed, or
//    a power cut is not recovered although `status` said that it would be. That promise does not cover the return of a
//    store from which a rival recovery continued.
// 4. A command reports `changed: nothing`, but the members, settings, lanes, holds or roster have changed.
// 5. An operator was needed, although automatic recovery was on, every store was back and there was no hold. Or a moved
//    cluster does not commit.
// 6. The fence of a lane or a lock does not increase. After the clocks were set back, this is required only while no
//    store is lost or skipped, and never across a fork.
// 7. `status` reports a fork although no forgotten store has recovered the cluster, or a `next` step chooses one side
//    of a fork.
// 8. A copy contacts an unlisted server, a drill's store gets onto production's roster, or a healthy cluster accepts a
//    drill, changes its term or stops.
// 9. `cluster init` succeeds after a store with a chain has returned, `status` hides a second chain, or a start report
//    stops a cluster that has committed.
// A story is counted separately if it meets one stated limit: forgotten stores have recovered, a store was destroyed,
// and no remaining store holds a displaced receipt.
import { writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { captureOutput, type Commands } from './memory/commands.js';
import { MemoryStage } from './memory/stage.js';
import { useNoFiles } from './memory/time.js';
import { Play } from './play.js';
import { shorten } from './shorten.js';
import { EndsEarly, Failure, Site, StatedLimit } from './site.js';
import type { Stage } from './stage.js';
import { drawStory, type Story } from './story.js';
import { WRITTEN_STORIES } from './written-stories.js';

const USAGE = `npm run rehearse -- [--from SEED] [--seeds N] [--only SEED,SEED] [--minutes M] [OPTION…]
  --damage   plays stories of damaged nodes instead of recoveries
  --everyday plays stories of everyday faults instead of recoveries
  --minutes  begins no story after this time
  --fault    puts a fault of test/rehearsal/faults.mjs back, in virtual time
  --first    stops at the first story that fails
  --only     also takes the names in test/rehearsal/written-stories.ts
  --real     the short form of the stories, on real processes (after npm run build)
  --whole    does not shorten a story that fails
  --trace    prints a story that fails with the logs of the sequencers; with --whole or --real, each as it happens`;

const PROGRESS_EVERY = 100;

interface Outcome {
  failure: Failure | undefined;
  transcript: string[];
  endsEarly: boolean;
  limit?: StatedLimit;
  /** See `Site.tally`. */
  tally: string[];
}

type Tell = ((line: string) => void) | undefined;
type StageOf = (story: Story, tell: Tell) => Stage;

export function say(line: string): void {
  for (let rest = Buffer.from(`${line}\n`); rest.length > 0;) {
    try {
      rest = rest.subarray(writeSync(1, rest));
    } catch (error) {
      // The reader of a pipe is behind.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    }
  }
}

async function perform(story: Story, stageOf: StageOf, traces = false): Promise<Outcome> {
  const tell = traces ? (line: string) => say(`${(stage.now() / 1000).toFixed(3).padStart(9)}  ${line}`) : undefined;
  const stage = stageOf(story, tell);
  const site = new Site(stage, story.deployment, tell);
  const outcome: Outcome = { failure: undefined, transcript: site.transcript, tally: site.tally, endsEarly: false };
  try {
    await stage.during(() => new Play(site).play(story.events));
  } catch (error) {
    if (error instanceof EndsEarly) outcome.endsEarly = true;
    else if (error instanceof StatedLimit) outcome.limit = error;
    else if (error instanceof Failure) outcome.failure = error;
    else outcome.failure = new Failure(0, `a process throws ${String(error)}`, (error as Error).stack);
  }
  return outcome;
}

export function optionsOf(args: string[]) {
  const text = { type: 'string' } as const;
  const on = { type: 'boolean', default: false } as const;
  try {
    const options = { from: text, seeds: text, only: text, minutes: text, real: on, whole: on, trace: on, first: on };
    const { from = '1', seeds, only, minutes, ...switches } = parseArgs({ args, options }).values;
    const listed = only?.split(',');
    const numbered = listed?.filter((name) => !Object.hasOwn(WRITTEN_STORIES, name)) ?? [];
    if (![from, seeds ?? '1', minutes ?? '1', ...numbered].every((value) => /^\d{1,15}$/.test(value))) return undefined;
    const most = minutes === undefined ? 200 : Infinity;
    const drawn = listed ?? countFrom(Number(from), Number(seeds ?? most));
    return { ...switches, seeds: drawn, minutes: Number(minutes ?? Infinity) };
  } catch {
    return undefined;
  }
}

function* countFrom(first: number, count: number): Generator<string> {
  for (let seed = first; seed < first + count; seed++) yield String(seed);
}

export function memoryStages(commands: Commands): StageOf {
  captureOutput();
  useNoFiles();
  // Commands copy the environment, and the real one is slow to read.
  process.env = { ...process.env };
  return (story, tell) => new MemoryStage(story, commands, tell);
}

/** `programFor` may name another bin/run.js for a command. */
export async function realStages(programFor?: (words: readonly string[]) => string | undefined): Promise<StageOf> {
  const { RealStage } = await import('./real-stage.js');
  // Only `exit` ends the processes of a story.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  return (story, tell) => new RealStage(story, tell, programFor);
}

/** Returns the exit code. */
export async function rehearse(args: string[], commands: Commands): Promise<number> {
  const options = optionsOf(args);
  if (options === undefined) {
    say(USAGE);
    return 64;
  }
  const stageOf = options.real ? await realStages() : memoryStages(commands);
  const isWhole = options.whole || options.real;
  const kinds = new Map<string, string[]>();
  const tally = new Map<string, number>();
  const counts = { passed: 0, failed: 0, limited: 0, early: 0 };
  for (const seed of options.seeds) {
    if (process.uptime() > 60 * options.minutes || (options.first && counts.failed > 0)) break;
    const story = WRITTEN_STORIES[seed] ?? drawStory(Number(seed), options.real);
    const outcome = await perform(story, stageOf, options.trace && isWhole);
    const { failure, limit } = outcome;
    counts[failure ? 'failed' : limit ? 'limited' : 'passed'] += 1;
    if (limit) say(`seed ${seed} meets a stated limit: ${limit.message}`);
    counts.early += Number(outcome.endsEarly);
    if ((counts.passed + counts.failed + counts.limited) % PROGRESS_EVERY === 0)
      say(`up to seed ${seed}: ${counts.failed} failed`);
    for (const what of outcome.tally) tally.set(what, (tally.get(what) ?? 0) + 1);
    if (failure === undefined) continue;
    const kind = `${failure.condition}: ${failure.kind}`;
    kinds.set(kind, [...(kinds.get(kind) ?? []), seed]);
    say(`seed ${seed} fails condition ${failure.message}`);
    if (isWhole ? options.trace : kinds.get(kind)!.length > 1 && !options.trace) continue;
    const failsAlike = async (shorter: Story) => (await perform(shorter, stageOf)).failure?.kind === failure.kind;
    const shown = isWhole ? outcome : await perform(await shorten(story, failsAlike), stageOf, options.trace);
    if (options.trace) continue;
    say(`${shown.transcript.map((line) => `  ${line}\n`).join('')}  # ${shown.failure?.message}\n`);
  }
  for (const [kind, seeds] of [...kinds].sort()) say(`${seeds.length} × ${kind} (${seeds.slice(0, 6).join(', ')})`);
  for (const [what, count] of [...tally].sort()) say(`${count} ${what}`);
  if (counts.early > 0) say(`${counts.early} stories end early, where no step could help`);
  say(`${counts.limited} stories meet a stated limit, and are not counted below`);
  say(`${counts.passed} passed, ${counts.failed} failed`);
  return counts.failed === 0 ? 0 : 1;
}
