// Seeds that depend on the code (commit-seed.ts). Half of them lose memory, and half have processes that differ in who
// the nodes are.
import { expect } from 'vitest';
import { commitSeed } from '../support/commit-seed.js';
import { check } from './checkers/index.js';
import { withDefaults } from './defaults.js';
import type { Anomaly } from './history.js';
import { minimise } from './minimise.js';
import { anomalyLines, asTest } from './narrate.js';
import { drawScenario, type PlanOptions } from './plan.js';
import { run } from './world.js';

/** Leaves room for the seeds that follow. */
const firstSeed = (): number => commitSeed() * 4096;

/** Runs a regression seed as it was drawn. */
export async function failures(seed: number, memory: boolean, members = false): Promise<{ anomalies: Anomaly[] }> {
  const { history } = await run(drawScenario(seed, { memory, members }));
  return { anomalies: check(history) };
}

async function explain(seed: number, options: PlanOptions, anomalies: Anomaly[]): Promise<string> {
  const small = await minimise(withDefaults(drawScenario(seed, options)), anomalies[0]!.checker, 40);
  return [
    `npm run sim -- --seed ${seed}${options.memory ? ' --memory' : ''}${options.members ? ' --members' : ''}`,
    ...anomalyLines(anomalies),
    asTest(small.scenario, `seed ${seed}: ${anomalies[0]!.what}`),
  ].join('\n');
}

/** It takes numbers and not a time, so that a faster machine tries the same seeds. `end` is exclusive. */
export async function checkNewSeeds(start: number, end: number): Promise<void> {
  const first = firstSeed();
  let simulatedMs = 0;
  for (let seeds = start; seeds < end; seeds++) {
    const memory = seeds % 2 === 1;
    const members = seeds % 4 < 2;
    const result = await run(withDefaults(drawScenario(first + seeds, { memory, members })));
    const anomalies = check(result.history);
    simulatedMs += result.simulatedMs;
    if (anomalies.length > 0) expect.fail(await explain(first + seeds, { memory, members }, anomalies));
  }
  process.stdout.write(
    `simulation: seeds ${first + start} … ${first + end - 1}, ${Math.round(simulatedMs / 1000)} simulated ` +
      `seconds, 0 anomalies\n`,
  );
  expect(simulatedMs).toBeGreaterThan(0);
}
