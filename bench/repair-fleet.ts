// One `seq repair --lanes` rebuilds a corrupt stream in every tenth lane of a running fleet. What does the command cost,
// and how long does a commit wait meanwhile? The full form has 1,000 lanes.
import { setTimeout } from 'node:timers/promises';
import { mapConcurrently } from '../src/core/base/concurrency.js';
import { corruptBlock } from '../test/support/states/corrupt-block.js';
import { RunningFleet } from './fleet/running-fleet.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';
import { itemsBody, submitClient, type Client } from './support/load.js';
import { runSeq, type Run } from './support/program.js';

const IDS = ['seq-a', 'seq-b', 'seq-c'];
const ITEM_BYTES = 1024;
const BLOCKS_OF_DAMAGED_LANE = 100;
const BLOCKS_OF_INTACT_LANE = 10;
const SUBMIT_INTERVAL_MS = 500;
const COMMAND_TIMEOUT_MS = 300_000;

interface LanesDocument {
  data: { digest: string; lanes: { changed?: string }[] };
}

export const bench: Bench = {
  title: 'repair of a corrupt block in every tenth lane of a fleet, by one command',
  limitS: 180,
  fullLimitS: 600,
  async run(on: Measuring): Promise<void> {
    const fleet = await RunningFleet.start(on.pick(1000, 100), IDS, ['--ttl', '3s', '--block-time', '1s']);
    try {
      await measure(on, fleet);
    } finally {
      await fleet.stop();
    }
  },
};

async function measure(on: Measuring, fleet: RunningFleet): Promise<void> {
  const damaged = fleet.lanes.filter((_, at) => at % 10 === 0);
  await mapConcurrently(fleet.lanes, 16, async (lane) => {
    const client = clientOf(fleet, lane);
    const blocks = damaged.includes(lane) ? BLOCKS_OF_DAMAGED_LANE : BLOCKS_OF_INTACT_LANE;
    for (let sent = 0; sent < blocks;) sent += await client.send();
    client.close();
  });
  for (const [at, lane] of damaged.entries()) await corruptBlock(fleet.clients[at % 3]!, lane, 5);

  const seq = (...words: string[]): Promise<Run> =>
    runSeq([...words, '--lanes', 'tile-*', '--json', ...fleet.flags], {
      limitMs: COMMAND_TIMEOUT_MS,
      keep: 1 << 22,
      watchMemory: true,
    });
  const busy = [...damaged, ...fleet.lanes.filter((_, at) => at % 50 === 1)];
  const stopSubmitting = submitSteadily(fleet, busy);
  const plan = await seq('repair', 'plan');
  const repair = await seq('repair', '--confirm', (JSON.parse(plan.output) as LanesDocument).data.digest);
  const slowestMs = await stopSubmitting();
  const repaired = (JSON.parse(repair.output) as LanesDocument).data.lanes.filter(({ changed }) => changed === 'some');
  if (repaired.length < damaged.length) throw new Error(`only ${repaired.length} lanes were repaired`);
  await seq('stream', 'verify');

  const what = `repair of ${damaged.length} among ${fleet.lanes.length} lanes`;
  on.figure({ what: `${what}: the plan alone`, value: plan.ms / 1000, unit: 's' });
  on.figure({ what: `${what}: time`, value: repair.ms / 1000, unit: 's', goal: atMost(60) });
  on.figure({ what: `${what}: peak memory`, value: repair.peakMb, unit: 'MB', goal: atMost(300) });
  on.figure({
    what: `${what}: slowest commit of ${busy.length} lanes`,
    value: slowestMs,
    unit: 'ms',
    goal: atMost(1000),
  });
}

function clientOf(fleet: RunningFleet, lane: string): Client {
  return submitClient(fleet.port(fleet.order(lane)[0]!), itemsBody(1, ITEM_BYTES), 1, lane);
}

/** The returned function stops the submissions, and gives the longest wait for a receipt, retries included. */
function submitSteadily(fleet: RunningFleet, lanes: readonly string[]): () => Promise<number> {
  let isStopped = false;
  let slowestMs = 0;
  const running = lanes.map(async (lane, at) => {
    const client = clientOf(fleet, lane);
    await setTimeout((at / lanes.length) * SUBMIT_INTERVAL_MS);
    for (; !isStopped; await setTimeout(SUBMIT_INTERVAL_MS)) {
      const startedAt = performance.now();
      while ((await client.send().catch(() => setTimeout(5, 0))) === 0 && !isStopped);
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
    }
    client.close();
  });
  return async () => {
    isStopped = true;
    await Promise.all(running);
    return slowestMs;
  };
}
