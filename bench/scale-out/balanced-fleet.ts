// A fleet of up to three groups of two processes, behind a real HAProxy with the configuration of docs/HTTP.md.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../src/lab/free-port.js';
import { laneNames } from '../../src/lab/plan.js';
import { PrivateCluster } from '../../src/lab/private-cluster.js';

export const LANES: readonly string[] = laneNames(Number(process.env['BENCH_LANES'] ?? 60));
const TIMEOUT_MS = 120_000;

export interface BalancedFleet {
  cluster: PrivateCluster;
  /** Of the balancer. */
  url: string;
  running(): string[];
  stop(): Promise<void>;
}

export async function startBalancedFleet(haproxy: string, groups: number, child: string[]): Promise<BalancedFleet> {
  const cluster = await PrivateCluster.start({
    sequencers: 6,
    groups: 3,
    lanes: LANES.length,
    // Idle lanes make blocks and renew leases, and all ten servers share this machine.
    ttlMs: 15_000,
    blockTimeMs: 5000,
    eager: true,
    bootstrap: false,
    runArgs: ['--node-timeout', '2s', '--apply', '--snapshot-every', '50', '--', process.execPath, ...child],
  });
  const url = `http://127.0.0.1:${await freePort()}`;
  const file = join(cluster.directory, 'haproxy.cfg');
  const recipe = /^```haproxy\n(.*?)^ {2}server /ms.exec(readFileSync('docs/HTTP.md', 'utf8'))![1]!;
  const servers = cluster.sequencers.map(({ name, port }) => `  server ${name} 127.0.0.1:${port}\n`);
  writeFileSync(file, recipe.replace(/bind \S+/, `bind ${new URL(url).host}`) + servers.join(''));
  const balancer = spawn(haproxy, ['-db', '-f', file], { env: { METRICS_TOKEN: 'unused' }, stdio: 'ignore' });
  process.once('exit', () => balancer.kill('SIGKILL'));

  const running = (): string[] =>
    cluster.sequencers.map(({ name }) => name).filter((name) => cluster.state(name) === 'running');
  const command = (...args: string[]): Promise<unknown> => cluster.ask([...args, '--node-timeout', '2s'], TIMEOUT_MS);
  const waitForBalancer = async (): Promise<void> => {
    const unseen = new Set(running());
    const seesAll = async (): Promise<true | undefined> => {
      const { ok, headers } = await fetch(`${url}/readyz`, { method: 'HEAD' });
      if (ok) unseen.delete(headers.get('seq-id') ?? '');
      return unseen.size === 0 || undefined;
    };
    await cluster.waitFor('every process in the balancer', TIMEOUT_MS, seesAll, 50);
  };
  await command('cluster', 'init');
  for (const { name } of cluster.sequencers.slice(0, 2 * groups)) await cluster.startProcess(name);
  await waitForBalancer();
  await command('lane', 'add', ...LANES);
  for (const lane of LANES)
    await cluster.waitFor(lane, TIMEOUT_MS, async () => (await submit(url, lane, 'first', 'x')) === '' || undefined);
  await waitForBalancer();
  const stop = (): Promise<void> => {
    balancer.kill('SIGKILL');
    return cluster.close();
  };
  return { cluster, url, running, stop };
}

/** One request without retries. Resolves with '' if the item has its result, and otherwise with what went wrong. */
export async function submit(url: string, lane: string, key: string, body: string): Promise<string> {
  try {
    const request = { method: 'POST', headers: { 'idempotency-key': key }, body };
    const response = await fetch(`${url}/v1/lanes/${lane}/submit?wait=result`, request);
    const text = await response.text();
    return text.includes('"result":') ? '' : `${response.status} ${text}`;
  } catch (error) {
    return String((error as Error).cause ?? error);
  }
}
