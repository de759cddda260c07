// What does overload do to a lane, to its neighbour and to throughput? `--only` takes `load`, `load 10x`, `hot lanes`,
// `failover`, `throughput`, or one row such as `throughput slow eager`. BENCH_SECONDS sets the length of a load or of
// one round of throughput, and BENCH_ITEMS the size of the submitted file.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildPreviousRelease } from './harness/previous-release.js';
import { quantile, spread } from './harness/statistics.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { startBuild, type Build, type BuildOptions } from './journal/build.js';
import { usage } from './support/process.js';
import { SEQ } from './support/program.js';

const ITEM_MS = 5;
const CAPACITY_PER_S = 1000 / ITEM_MS;
const TICK_MS = 50;
/** A result within this time counts as normal latency. */
const NORMAL_MS = 100;
const CALLERS = 8;
const HOT_LANES = 8;

/** It waits instead of spinning, so that it takes no CPU time from the sequencers. */
const CHILD = `const say = (message) => process.stdout.write(JSON.stringify(message) + '\\n');
const cell = new Int32Array(new SharedArrayBuffer(4));
say({ type: 'hello', protocol: 2 });
require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { type, lane, items } = JSON.parse(line);
  if (type === 'open') say({ type: 'opened', lane, height: 0 });
  if (type !== 'committed') return;
  Atomics.wait(cell, 0, 0, items.length * process.argv[1]);
  say({ type: 'ack', lane, results: items.map(() => 1) });
});`;
const childFlags = (itemMs: number): string[] => ['--apply', '--', process.execPath, '-e', CHILD, String(itemMs)];

interface Reply {
  url: string;
  /** `ok`, or the code of the error or of the missing result. */
  outcome: string;
  epoch: number | undefined;
  ms: number;
  at: number;
}

/** The last item stands for the request, because items are committed in order. */
async function post(url: string, items: number): Promise<Reply> {
  const sentAt = performance.now();
  const request = { method: 'POST', headers: { 'content-type': 'application/x-ndjson' } };
  const text = await (await fetch(url, { ...request, body: '{"data":"x"}\n'.repeat(items) })).text();
  const { error, resultCode, epoch } = JSON.parse(text.slice(text.trimEnd().lastIndexOf('\n') + 1));
  const at = performance.now();
  return { url, outcome: error?.code ?? resultCode ?? 'ok', epoch, ms: at - sentAt, at };
}

async function withBuild(options: Partial<BuildOptions>, measure: (build: Build) => Promise<void>): Promise<void> {
  const build = await startBuild({ name: 'this build', bin: SEQ, ...options });
  await measure(build).finally(() => build.stop());
}

async function openLoop(on: Measuring, times: number, { urls, leaderPid }: Build, hotLanes = 1): Promise<void> {
  const seconds = Number(process.env['BENCH_SECONDS'] ?? on.pick(60, 10));
  const items = (times * TICK_MS) / ITEM_MS;
  const busyUrls = Array.from({ length: hotLanes }, (_, at) => `${urls[0]}/v1/lanes/lane-${at}/submit`);
  const quietUrl = `${urls[0]}/v1/lanes/lane-${hotLanes}/submit?wait=result`;
  for (const url of [...busyUrls, quietUrl]) while ((await post(url, 1)).outcome !== 'ok') await sleep(TICK_MS);
  const sent = { busy: [] as Promise<Reply>[], quiet: [] as Promise<Reply>[] };
  const rssMb: number[] = [];
  const startedAt = performance.now();
  for (let tick = 1; tick * TICK_MS <= seconds * 1000; tick++) {
    sent.busy.push(post(busyUrls[tick % hotLanes]!, items));
    if (tick % 5 === 0) sent.quiet.push(post(quietUrl, 1));
    rssMb.push(usage(leaderPid).rssMb);
    await sleep(Math.max(0, startedAt + tick * TICK_MS - performance.now()));
  }
  const endedAt = performance.now();
  let probe: Reply;
  do probe = await sleep(TICK_MS).then(() => post(`${busyUrls[0]}?wait=result`, 1));
  while (probe.outcome !== 'ok' || probe.ms > NORMAL_MS);

  const [busy, quiet] = await Promise.all([Promise.all(sent.busy), Promise.all(sent.quiet)]);
  const served = busy.filter(({ outcome }) => outcome === 'ok');
  const share = (served.filter(({ at }) => at <= endedAt).length * items) / (seconds * CAPACITY_PER_S);
  const p99 = (replies: Reply[]): number =>
    quantile(
      replies.map(({ ms }) => ms),
      0.99,
    );
  const terms = new Set([...busy, ...quiet].flatMap(({ url, epoch }) => (epoch ? `${url} ${epoch}` : [])));
  const failures = [...busy.filter(({ outcome }) => outcome !== 'BUSY'), ...quiet].filter(
    (one) => one.outcome !== 'ok',
  );
  const rows = [
    ['receipts over capacity', share, '×', atLeast(0.85)],
    ['p99 of receipts', p99(served), 'ms', atMost(4000)],
    ['p99 of results in the quiet lane', p99(quiet), 'ms', atMost(1000)],
    ['failures, except BUSY in the busy lane', failures.length, '', atMost(0)],
    ['terms lost', terms.size - hotLanes - 1, '', atMost(0)],
    ['memory at the end over half-way', rssMb.at(-1)! / rssMb[rssMb.length >> 1]!, '×', atMost(1.1)],
    ['from the end of the load to normal latency', probe.at - endedAt, 'ms', atMost(5000)],
  ] as const;
  const name = `${times}× load${hotLanes > 1 ? ` on ${hotLanes} lanes of ${urls.length} processes` : ''}`;
  for (const [what, value, unit, goal] of rows) on.figure({ what: `${name}: ${what}`, value, unit, goal });
}

async function submitThroughFailover(on: Measuring, { urls, home, pids, command }: Build): Promise<void> {
  const count = Number(process.env['BENCH_ITEMS'] ?? on.pick(50_000, 12_000));
  const lines = Array.from({ length: count }, (_, at) => `item ${at}`);
  writeFileSync(join(home, 'items'), `${lines.join('\n')}\n`);
  const startedAt = performance.now();
  const killed = sleep(0.4 * count * ITEM_MS).then(async () => {
    // The first block is not limited yet, and may have cost the first leader its term.
    const leader = (await fetch(`${urls[1]}/leader`)).ok ? 1 : 0;
    process.kill(pids[leader]!, 'SIGKILL');
    return urls[1 - leader]!;
  });
  const [, survivor] = await Promise.all([command('submit', join(home, 'items')), killed]);
  const value = performance.now() - startedAt;
  on.figure({ what: `seq submit of ${count} items at ${ITEM_MS} ms each, with a failover`, value, unit: 'ms' });
  const { height } = (await (await fetch(`${survivor}/v1/status`)).json()) as { height: number };
  const feed = await (await fetch(`${survivor}/v1/items?to=${height}`)).text();
  const chain = feed.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line).data));
  const wrong = lines.filter((line, at) => chain[at] !== line).length + Math.max(0, chain.length - count);
  on.figure({ what: 'items missing, repeated or out of order', value: wrong, unit: '', goal: atMost(0) });
}

/** Items a second. The first call ends with a block, so that every round starts at the same point of the block time. */
async function closedLoop(url: string, items: number, seconds: number): Promise<number> {
  const { at: startedAt } = await post(url, items);
  let done = 0;
  const call = async (): Promise<void> => {
    while (performance.now() - startedAt < seconds * 1000) if ((await post(url, items)).outcome === 'ok') done += items;
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  return (1000 * done) / (performance.now() - startedAt);
}

async function compareThroughput(on: Measuring, child: string, mode: string): Promise<void> {
  const { version, folder } = await buildPreviousRelease();
  const flags = mode === 'eager' ? ['--eager'] : [];
  if (child !== 'none') flags.push(...childFlags(child === 'slow' ? ITEM_MS : 0));
  // Receipts may run ahead of a child, so only results show its throughput.
  const path = child === 'none' ? '/v1/submit' : '/v1/submit?wait=result';
  // A timer sets the pace of the other rows, so they do not vary and need no warm-up.
  const isCpuBound = mode === 'eager' && child !== 'slow';
  // The last block time of a round is only partly used, which distorts a short round of a slow child.
  const timedSeconds = child === 'slow' && mode === 'timed' ? 15 : on.pick(5.5, 2.5);
  const seconds = Number(process.env['BENCH_SECONDS'] ?? (isCpuBound ? 1 : timedSeconds));
  const round = ({ urls }: Build): Promise<number> => closedLoop(urls[0] + path, child === 'slow' ? 40 : 500, seconds);
  const ratios: number[] = [];
  await withBuild({ name: version, bin: join(folder, 'bin/run.js'), flags }, (old) =>
    withBuild({ flags }, async (now) => {
      for (let left = isCpuBound ? on.pick(12, 4) : 1; left > 0; left--) {
        const before = await round(old);
        const after = await round(now);
        on.say(`${version}: ${Math.round(before)} items/s, this build: ${Math.round(after)}`);
        ratios.push(after / before);
      }
    }),
  );
  const what = `items/s over ${version} (child: ${child}, blocks: ${mode})`;
  on.ratio({ id: `overload.${child}.${mode}`, what, ...spread(ratios.slice(isCpuBound ? 2 : 0)), goal: atLeast(0.95) });
}

export const bench: Bench = {
  title: 'overload of a slow child',
  limitS: 300,
  async run(on) {
    const flags = ['--eager', '--max-queue-time', '2s', ...childFlags(ITEM_MS)];
    for (const times of [2, 10])
      if (on.wants(`load ${times}x`)) await withBuild({ lanes: 2, flags }, (build) => openLoop(on, times, build));
    if (on.wants('hot lanes'))
      await withBuild({ lanes: HOT_LANES + 1, processes: 2, flags }, (build) => openLoop(on, 2, build, HOT_LANES));
    if (on.wants('failover'))
      await withBuild({ flags: childFlags(ITEM_MS) }, (build) => submitThroughFailover(on, build));
    for (const child of ['slow', 'fast', 'none'])
      for (const mode of ['eager', 'timed'])
        if (on.wants(`throughput ${child} ${mode}`)) await compareThroughput(on, child, mode);
  },
};
