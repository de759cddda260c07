// `npm run sim -- --backfills [--seed S] [--seeds N] [--first]`. With `--first`, it ends at the first anomaly.
import { parseArgs } from 'node:util';
import { runStory } from './story.js';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values } = parseArgs({ options: { backfills: flag, first: flag, seed: text, seeds: text } });
const counts = { seeds: 0, suspended: 0, endedOnProof: 0, anomalous: 0 };
const print = (line: string) => process.stdout.write(`${line}\n`);
for (let seed = Number(values.seed ?? 1); counts.seeds < Number(values.seeds ?? 1); seed++) {
  const { anomalies, wasSuspended, endedOnProof } = await runStory(seed);
  counts.seeds++;
  if (wasSuspended) counts.suspended++;
  if (endedOnProof) counts.endedOnProof++;
  if (anomalies.length === 0) continue;
  counts.anomalous++;
  print(`seed ${seed}:\n  backfill: ${anomalies.join('; ')}`);
  if (values.first) break;
}
print(JSON.stringify(counts));
process.exitCode = counts.anomalous === 0 && counts.seeds > 0 ? 0 : 1;
