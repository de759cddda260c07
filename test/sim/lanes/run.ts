// The program behind `npm run sim -- --lanes`. It runs the seeds S, S+1, … The first one that fails is made small,
// and the story of its lane is told (--all: with every call).
import { parseArgs } from 'node:util';
import { withFleetDefaults } from '../defaults.js';
import { anomalyLines, narrate } from '../narrate.js';
import { WAITED } from './lost-store.js';
import { balancedTo } from './moves.js';
import { drawAutoFleet, drawDifferingFleet, drawFleet, drawGroupFleet, type FleetPlan } from './plan.js';
import { runFleet } from './world.js';

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
const { values: args } = parseArgs({
  options: {
    lanes: flag,
    groups: flag,
    differing: flag,
    seed: text,
    seeds: text,
    seconds: text,
    'keep-going': flag,
    first: flag,
    all: flag,
    'auto-recover': flag,
    'as-drawn': flag,
  },
});
const first = Number(args.seed ?? 1);
const seconds = Number(args.seconds ?? Infinity);
const seeds = Number(args.seeds ?? (seconds === Infinity ? 1 : Infinity));
if (!Number.isSafeInteger(first) || !(seeds > 0) || !(seconds > 0)) {
  say(
    'usage: npm run sim -- --lanes [--groups|--differing] [--auto-recover] [--seed S] [--seeds N]' +
      ' [--seconds T] [--keep-going|--first] [--all] [--as-drawn]',
  );
  process.exit(64);
}

/** Drops each fault without which this checker still finds something. */
async function explain(failing: FleetPlan, checker: string): Promise<void> {
  const failedLane = async (plan: FleetPlan) =>
    (await runFleet(plan)).lanes.find(({ anomalies }) => anomalies.some((one) => one.checker === checker));
  let small = failing;
  for (const fault of failing.faults) {
    const without = { ...small, faults: small.faults.filter((one) => one !== fault) };
    if (await failedLane(without)) small = without;
  }
  const { name, history, anomalies } = (await failedLane(small))!;
  say(`\nlane ${name} of ${JSON.stringify(small)}`);
  for (const line of [...narrate(history, { all: args.all === true }), ...anomalyLines(anomalies)]) say(line);
}

const sum = {
  seeds: 0,
  lanes: 0,
  simulatedMs: 0,
  receipts: 0,
  moves: 0,
  recoveries: 0,
  wiped: 0,
  waits: 0,
  failing: 0,
};
function tellSum(): void {
  const { user, system } = process.cpuUsage();
  say(
    `${sum.seeds} seeds, ${sum.lanes} lanes, ${Math.round(sum.simulatedMs / 1000)} simulated seconds, ` +
      `${sum.receipts} receipts, ${sum.moves} moves for balance, ${sum.recoveries} recoveries (${sum.wiped} of empty ` +
      `servers, ${sum.waits} after waiting for a store), anomalies in ${sum.failing} seeds; ` +
      `${Math.round((user + system) / 1e6)} s of processor time`,
  );
}

let stop = false;
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => (stop = true));
for (let seed = first; sum.seeds < seeds && !stop && performance.now() < seconds * 1000; seed++) {
  if (sum.seeds > 0 && sum.seeds % 500 === 0) tellSum();
  const isAuto = args['auto-recover'] === true;
  const draw = args.differing ? drawDifferingFleet : args.groups ? drawGroupFleet : isAuto ? drawAutoFleet : drawFleet;
  const drawn = draw(seed, isAuto);
  const plan = args['as-drawn'] ? drawn : withFleetDefaults(drawn);
  const { lanes, simulatedMs } = await runFleet(plan);
  sum.seeds++;
  sum.lanes += lanes.length;
  sum.simulatedMs += simulatedMs;
  for (const entry of lanes.flatMap(({ history }) => history.entries)) {
    if (entry.is === 'answer' && entry.receipt) sum.receipts++;
    if (balancedTo(entry)) sum.moves++;
  }
  const notes = lanes[0]!.history.entries.flatMap((entry) => (entry.is === 'fault' ? entry.text : []));
  if (notes.some((note) => /^recovered [^0]/.test(note))) sum.recoveries++;
  if (notes.includes('every server loses its data')) sum.wiped++;
  if (notes.includes(WAITED)) sum.waits++;
  const failed = lanes.find(({ anomalies }) => anomalies.length > 0);
  if (failed === undefined) continue;
  sum.failing++;
  say(`seed ${seed}, lane ${failed.name}:`);
  for (const line of anomalyLines(failed.anomalies)) say(`  ${line}`);
  if (args['keep-going']) continue;
  if (!args.first) await explain(plan, failed.anomalies[0]!.checker);
  break;
}
tellSum();
process.exitCode = sum.failing === 0 ? 0 : 1;
