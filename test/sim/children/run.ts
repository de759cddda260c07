// `npm run sim -- --children [--seeds N] [--from N]`, or `--seed N` for one seed with its plan.
import { parseArgs } from 'node:util';
import { drawPlan } from './plan.js';
import { runChildren } from './world.js';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { children: { type: 'boolean' }, seed: text, seeds: text, from: text } });
const from = Number(values.seed ?? values.from ?? 1);
const seeds = values.seed === undefined ? Number(values.seeds ?? 100) : 1;
const counts = { seeds, faults: 0, hangs: 0, undecidable: 0, blamedWronglyAtFirst: 0, anomalous: 0 };
const print = (line: string) => process.stdout.write(`${line}\n`);
for (let seed = from; seed < from + seeds; seed++) {
  const plan = drawPlan(seed);
  const { anomalies, trace, failures, foundAfterMs, wronglyBlamed } = await runChildren(plan);
  if (values.seed !== undefined) print(JSON.stringify({ plan, trace, failures, foundAfterMs, anomalies }));
  if (trace.faultAt !== undefined) counts.faults++;
  if (trace.faultAt !== undefined && plan.fault!.how.endsWith('hang')) counts.hangs++;
  if (trace.isUndecidable) counts.undecidable++;
  if (wronglyBlamed > 0) counts.blamedWronglyAtFirst++;
  if (anomalies.length === 0) continue;
  counts.anomalous++;
  print(`seed ${seed} (${plan.style}, ${JSON.stringify(plan.fault)}): ${anomalies[0]}`);
}
print(JSON.stringify(counts));
process.exitCode = counts.anomalous === 0 && seeds > 0 ? 0 : 1;
