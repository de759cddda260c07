// Three fleet processes with a child and a backup, whose lanes an application creates and purges over HTTP.
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { SequencerClient } from '../../src/index.js';
import { laneNames } from '../../src/lab/plan.js';
import { PrivateCluster } from '../../src/lab/private-cluster.js';
import { DATA, nextKey } from '../client/product.js';
import { SEQ_SETTINGS } from '../client/seq.js';
import { linesOf } from '../fleet/running-fleet.js';

export const TIMEOUT_MS = 300_000;
export const BACKUP_EVERY_MS = 5000;
const LIVE_LANE = laneNames(1)[0]!;
/** Rarely, because the blocks of the live lane count as growth too. */
const LIVE_ITEM_EVERY_MS = 10_000;
const PLANNED_ENDS = ['REQUESTED', 'SIGTERM', 'STOPPED'];
const COUNTER = `import { serve } from '${pathToFileURL('dist/app.js').href}';
serve({ version: '1', initial: () => ({ count: 0 }), apply: (state) => ++state.count });`;

interface HeapBytes {
  total: number;
  /** The code that V8 compiles over time is growth, but no leak. */
  withoutCode: number;
}

interface LiveLaneReport {
  failures: number;
  maxWaitMs: number;
}

export class MatchFleet {
  readonly names: string[];
  private lanesNamed = 0;
  private clientsMade = 0;

  private constructor(
    readonly cluster: PrivateCluster,
    readonly backup: string,
    private readonly dir: string,
    private readonly token: string,
  ) {
    this.names = cluster.sequencers.map(({ name }) => name);
  }

  static async start(): Promise<MatchFleet> {
    const dir = mkdtempSync(join(tmpdir(), 'seq-bench-churn-'));
    process.once('exit', () => rmSync(dir, { recursive: true, force: true, maxRetries: 10 }));
    const token = randomUUID();
    const tokenFile = join(dir, 'tokens');
    writeFileSync(tokenFile, `${randomUUID()}\n${token} lanes:*,submit:*,read:*,metrics\n`, { mode: 0o600 });
    const backup = join(dir, 'backup');
    const runArgs = ['--backup', backup, '--backup-every', `${BACKUP_EVERY_MS}ms`];
    runArgs.push('--apply', '--', process.execPath, '--input-type=module', '-e', COUNTER);
    const env = {
      SEQ_HTTP_TOKEN_FILE: tokenFile,
      NODE_OPTIONS: `--import ${pathToFileURL('bench/churn/heap.mjs').href}`,
      BENCH_HEAP_DIR: dir,
    };
    const cluster = await PrivateCluster.start({
      ...SEQ_SETTINGS,
      persist: 'none',
      sequencers: 3,
      lanes: 1,
      runArgs,
      env,
    });
    const fleet = new MatchFleet(cluster, backup, dir, token);
    for (const name of fleet.names) await fleet.waitUntilReady(name);
    return fleet;
  }

  nextLane(): string {
    return `tile-match-${++this.lanesNamed}`;
  }

  /** Clients take turns at which process they list first. */
  async withClient<T>(
    lane: string,
    work: (client: SequencerClient) => Promise<T>,
    options: { giveUpMs?: number } = {},
  ): Promise<T> {
    const { names, cluster, token } = this;
    const first = this.clientsMade++;
    const urls = names.map((_, at) => cluster.url(names[(first + at) % names.length]!));
    const client = new SequencerClient({ urls, lane, token, ...options });
    return work(client).finally(() => client.close());
  }

  async waitUntilReady(name: string): Promise<void> {
    const headers = { authorization: `Bearer ${this.token}` };
    const isReady = async () =>
      (await this.cluster.http(name, 'GET', '/readyz', { headers }).catch(() => {}))?.status === 200 || undefined;
    await this.cluster.waitFor(`${name} to be ready`, TIMEOUT_MS, isReady, 50);
  }

  /** Purges one more lane, and waits until no store is pending. Stores apply purges in order. */
  async waitForStores(): Promise<string> {
    const lane = this.nextLane();
    const purge = async (client: SequencerClient): Promise<void> => {
      await client.addLane(lane);
      const isPurged = async () =>
        (await client.removeLane(lane, { purge: true })).pendingStores?.length === 0 || undefined;
      await this.cluster.waitFor(`every store to delete ${lane}`, TIMEOUT_MS, isPurged, 500);
    };
    // A store confirms a purge only after it has copied all earlier removals.
    await this.withClient(lane, purge, { giveUpMs: TIMEOUT_MS });
    return lane;
  }

  /** In every process. */
  async snapshot(lane: string): Promise<void> {
    const options = { headers: { authorization: `Bearer ${this.token}` }, limitMs: TIMEOUT_MS };
    for (const name of this.names) {
      // A follower may not have applied the lane's first block yet.
      const isTaken = async () =>
        (await this.cluster.http(name, 'POST', `/v1/lanes/${lane}/snapshots`, options)).status < 300 || undefined;
      await this.cluster.waitFor(`a snapshot of ${lane} in ${name}`, TIMEOUT_MS, isTaken, 200);
    }
  }

  async heapBytes(name: string): Promise<HeapBytes> {
    const pid = this.cluster.pid(name);
    const file = join(this.dir, String(pid));
    rmSync(file, { force: true });
    process.kill(pid, 'SIGUSR2');
    await this.cluster.waitFor(`the heap size of ${name}`, TIMEOUT_MS, () => existsSync(file) || undefined);
    return JSON.parse(readFileSync(file, 'utf8')) as HeapBytes;
  }

  /** Submits to a lane that stays open for as long as `work` runs. */
  async watchLiveLane(work: () => Promise<void>): Promise<LiveLaneReport> {
    const report = { failures: 0, maxWaitMs: 0 };
    let isWorking = true;
    const submitting = this.withClient(LIVE_LANE, async (client) => {
      while (isWorking) {
        await sleep(LIVE_ITEM_EVERY_MS);
        const sentAt = performance.now();
        const [receipt] = await client.submit({ key: nextKey(), data: DATA }, { wait: 'result' }).catch(() => []);
        report.maxWaitMs = Math.max(report.maxWaitMs, performance.now() - sentAt);
        if (receipt?.result === undefined) report.failures += 1;
      }
    });
    await Promise.all([submitting, work().finally(() => (isWorking = false))]);
    return report;
  }

  /** Returns the codes of the terms that have ended since then without being asked to. */
  lostTerms(sinceMs: number): string[] {
    return this.names
      .flatMap((name) => linesOf(this.cluster.logFile(name)))
      .filter(({ at, event, code }) => at >= sinceMs && event === 'leadership-ended' && !PLANNED_ENDS.includes(code!))
      .map(({ code }) => code!);
  }

  stop(): Promise<void> {
    return this.cluster.close();
  }
}
