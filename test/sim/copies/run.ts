// `npm run sim -- --copies [--seed S] [--seeds N] [--first]`. With `--first`, it ends at the first anomaly.
import { parseArgs } from 'node:util';
import { runStory } from './story.js';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const { values } = parseArgs({ options: { copies: flag, first: flag, seed: text, seeds: text } });
const counts = { seeds: 0, aboveCap: 0, withLoss: 0, anomalous: 0 };
const print = (line: string) => process.stdout.write(`${line}\n`);
for (let seed = Number(values.seed ?? 1); counts.seeds < Number(values.seeds ?? 1); seed++) {
  const { anomalies, isAboveCap, lostReceipts } = await runStory(seed);
  counts.seeds++;
  if (isAboveCap) counts.aboveCap++;
  if (lostReceipts > 0) counts.withLoss++;
  if (anomalies.length === 0) continue;
  counts.anomalous++;
  print(`seed ${seed}:\n  second-copy: ${anomalies.join('; ')}`);
  if (values.first) break;
}
print(JSON.stringify(counts));
process.exitCode = counts.anomalous === 0 && counts.seeds > 0 ? 0 : 1;
