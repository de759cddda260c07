// What share of a sequencer's CPU time does all measuring take? Profiles two sequencers under one-item requests, with a
// consumer each and a scrape every 15 s. A sample counts if measuring code is on its stack. The total is the main
// thread's samples that are not idle, so it leaves out the threads of the disk and of the garbage collector.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { Profiler, Runtime } from 'node:inspector';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ConnectionPool } from '../src/core/net/http-pool.js';
import { sendToRoute } from '../src/core/sequencer-api/call-route.js';
import { laneNames } from '../src/lab/plan.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { DATA, nextKey } from './client/product.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';

const CALLERS = 64;
const SCRAPE_MS = 15_000;
const WARM_UP_MS = 8000;
const PARTS = {
  load: /lane\/load\/|format\/load-summary|event-loop-monitor/,
  callers: /serve\/callers\//,
  metrics: /serve\/metrics\/|prom-client/,
  'findings and timeline': /host\/events\/|core\/inspect\//,
  trace: /recent-submissions/,
};

const sourceMaps = new Map<string, SourceMap>();

function sourceOf({ url, lineNumber, columnNumber }: Runtime.CallFrame): string {
  const path = `${url.startsWith('file:') ? fileURLToPath(url) : url}.map`;
  if (!sourceMaps.has(path) && existsSync(path))
    sourceMaps.set(path, new SourceMap(JSON.parse(readFileSync(path, 'utf8')) as SourceMapPayload));
  const entry = sourceMaps.get(path)?.findEntry(lineNumber, columnNumber);
  return entry && 'originalSource' in entry ? entry.originalSource : url;
}

/** In percent, by the outermost part on the stack. */
function measureShares({ nodes }: Profiler.Profile): Map<string, number> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const busy = nodes.filter(({ callFrame }) => callFrame.functionName !== '(idle)');
  const total = busy.reduce((sum, { hitCount = 0 }) => sum + hitCount, 0);
  const shares = new Map<string, number>();
  const visit = ({ callFrame, hitCount = 0, children = [] }: Profiler.ProfileNode, outer?: string): void => {
    const source = sourceOf(callFrame);
    // A hook of the HTTP server calls the rest of the request, which is not measuring.
    const inherited = source.includes('/fastify/lib/hooks') ? undefined : outer;
    const part = inherited ?? Object.entries(PARTS).find(([, files]) => files.test(source))?.[0];
    if (part) shares.set(part, (shares.get(part) ?? 0) + (100 * hitCount) / total);
    for (const id of children) visit(byId.get(id)!, part);
  };
  visit(nodes[0]!);
  if (shares.size === 0) throw new Error('no sample is in measuring code, so the source maps must be missing');
  return shares;
}

async function submitUntil(over: AbortSignal, addresses: readonly string[]): Promise<void> {
  const agents = new ConnectionPool({}, CALLERS);
  const call = async (url: string): Promise<void> => {
    while (!over.aborted) {
      const headers = { 'idempotency-key': nextKey() };
      const answer = await sendToRoute('submit', { url, agents, headers, body: DATA, timeoutMs: 30_000 });
      if (answer.outcome !== 'answered' || answer.status !== 200) throw new Error(`a submission to ${url} failed`);
    }
  };
  await Promise.all(addresses.map(call)).finally(() => agents.close());
}

async function profile(on: Measuring, name: string, lanes: number): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'seq-profile-'));
  const env = { NODE_OPTIONS: `--import ${resolve('bench/support/profile.mjs')}`, PROFILE_DIR: dir };
  const cluster = await PrivateCluster.start({ sequencers: 2, eager: true, ttlMs: 5000, env, ...(lanes && { lanes }) });
  const over = new AbortController();
  try {
    await cluster.ask(['wait', '--for', 'healthy', '--timeout', '1m'], 70_000);
    const ids = cluster.sequencers.map((one) => one.name);
    const paths = lanes ? laneNames(lanes).map((lane) => `/lanes/${lane}`) : [''];
    const addresses = Array.from({ length: CALLERS }, (_, at) => cluster.url(ids[at % 2]!) + paths[at % paths.length]!);
    for (const address of addresses.slice(0, 2)) {
      const feed = await fetch(`${address}/v1/blocks?from=1`, { signal: over.signal });
      void feed.body!.pipeTo(new WritableStream()).catch(() => undefined);
    }
    const scrapeAndWait = async (ms: number): Promise<void> => {
      await Promise.all([delay(ms), ...ids.map((id) => cluster.http(id, 'GET', '/metrics', { limitMs: SCRAPE_MS }))]);
    };
    const record = async (): Promise<void> => {
      await scrapeAndWait(WARM_UP_MS);
      for (const id of ids) await cluster.kill(id, 'SIGUSR2');
      await delay(1000);
      for (let round = 0; round < on.pick(2, 1); round++) await scrapeAndWait(SCRAPE_MS);
      for (const id of ids) await cluster.kill(id, 'SIGUSR2');
      over.abort();
    };
    await Promise.all([submitUntil(over.signal, addresses), record()]);
    for (const id of ids) {
      const path = join(dir, `${cluster.pid(id)}.json`);
      await cluster.waitFor(`the profile of ${id}`, 30_000, () => existsSync(path) || undefined);
      const shares = [...measureShares(JSON.parse(readFileSync(path, 'utf8')) as Profiler.Profile)];
      const value = shares.reduce((sum, [, share]) => sum + share, 0);
      on.say(shares.map(([part, share]) => `${part} ${share.toFixed(2)} %`).join(', '));
      on.figure({ what: `measuring in ${id}, ${name}`, value, unit: '%', goal: atMost(4) });
    }
  } finally {
    over.abort();
    await cluster.close();
    rmSync(dir, { recursive: true });
  }
}

export const bench: Bench = {
  title: "the share of measuring in a sequencer's CPU time",
  limitS: 180,
  async run(on) {
    if (on.wants('one lane')) await profile(on, 'one lane', 0);
    if (on.wants('64 lanes')) await profile(on, '64 lanes', CALLERS);
  },
};
