// A real Prometheus with the rules of `seq alerts print`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { allCodes } from '../../../src/cli/codes/codes.js';
import { alertRules } from '../../../src/cli/deploy/alerts.js';
import { dashboard } from '../../../src/cli/deploy/dashboard.js';
import { freePort } from '../../../src/lab/free-port.js';
import { eventually, until } from '../patience.js';
import { StagingError } from '../staging.js';

const INTERVAL_SECONDS = 3;

interface Sample {
  metric: Record<string, string>;
  value: [at: number, value: string];
}

export interface Prometheus {
  query(expr: string): Promise<Sample[]>;
  /** The names of the alerts that fire now. `matchers` is PromQL, such as `page="now"`. */
  firing(matchers?: string): Promise<string[]>;
  /** The names of the alerts that have paged since the start, or since `sinceMs`, even if they have resolved. */
  paged(sinceMs?: number): Promise<string[]>;
  /** The alerts about lost copies of blocks that have been pending or firing since then. They do not page. */
  copyAlerts(sinceMs?: number): Promise<string[]>;
  /** Waits until the rules have seen the present state, and no alert that matches is pending or firing. */
  untilQuiet(matchers?: string): Promise<void>;
  stop(): Promise<void>;
}

interface PrometheusOptions {
  token?: string;
  /** What the scrape adds to every sample. */
  labels?: Record<string, string>;
  intervalSeconds?: number;
  /** HOST:PORT of an Alertmanager. */
  alertmanager?: string;
  /** HOST:PORT of a server with the output of `seq check`, which is scraped every 15 s. */
  checks?: string;
}

/** `urls` are the sequencers' addresses, which must survive their restarts. Resolves after the first good scrape. */
export async function startPrometheus(urls: readonly string[], options: PrometheusOptions = {}): Promise<Prometheus> {
  const dir = mkdtempSync(join(tmpdir(), 'seq-prometheus-'));
  writeConfiguration(dir, urls, options);
  const address = `127.0.0.1:${await freePort()}`;
  const child = spawn(
    'prometheus',
    ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`],
    {
      cwd: dir,
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-4000)));
  const closed = once(child, 'close');
  const query = async (expr: string): Promise<Sample[]> => {
    const body = new URLSearchParams({ query: expr });
    const response = await fetch(`http://${address}/api/v1/query`, { method: 'POST', body });
    if (!response.ok) throw new Error(`${expr}: ${await response.text()}`);
    return ((await response.json()) as { data: { result: Sample[] } }).data.result;
  };
  const names = async (alerts: string): Promise<string[]> =>
    (await query(`count by (alertname) (${alerts})`)).map(({ metric }) => metric['alertname']!).sort();
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
    rmSync(dir, { recursive: true, force: true });
  };
  await until('Prometheus to scrape', async () => {
    if (child.exitCode !== null) throw log.includes('address already in use') ? new StagingError(log) : new Error(log);
    return (await query('up{job="seq"} == 1').catch(() => [])).length > 0;
  }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const scrapedAt = Date.now();
  return {
    query,
    firing: (matchers = '') => names(`ALERTS{alertstate="firing",${matchers}}`),
    paged: (sinceMs = scrapedAt) =>
      names(`count_over_time(ALERTS{alertstate="firing",page="now"}[${Date.now() - sinceMs + 1}ms])`),
    copyAlerts: (sinceMs = scrapedAt) =>
      names(`count_over_time(ALERTS{alertname=~"SeqSingleCopy|SeqBackupLost"}[${Date.now() - sinceMs + 1}ms])`),
    async untilQuiet(matchers = '') {
      // One interval for a scrape, and one for the evaluation after it.
      await delay(2000 * (options.intervalSeconds ?? INTERVAL_SECONDS));
      await eventually(async () => {
        await delay(500);
        expect(await names(`ALERTS{${matchers}}`)).toEqual([]);
      });
    },
    stop,
  };
}

function writeConfiguration(dir: string, urls: readonly string[], options: PrometheusOptions): void {
  const { token, labels, alertmanager, checks, intervalSeconds = INTERVAL_SECONDS } = options;
  const rules = alertRules({ job: 'seq', runbooks: 'RUNBOOKS.md', target: '' }, allCodes());
  const job = {
    job_name: 'seq',
    authorization: token && { credentials: token },
    static_configs: [{ targets: urls.map((url) => new URL(url).host), labels }],
  };
  const global = { scrape_interval: `${intervalSeconds}s`, evaluation_interval: `${intervalSeconds}s` };
  writeFileSync(join(dir, 'rules.yml'), JSON.stringify({ groups: [{ name: 'seq', rules }] }));
  const at = (address?: string): object => ({ static_configs: [{ targets: address ? [address] : [] }] });
  const configuration = {
    global,
    rule_files: ['rules.yml'],
    alerting: { alertmanagers: [at(alertmanager)] },
    scrape_configs: [job, { job_name: 'checks', scrape_interval: '15s', scrape_timeout: '14s', ...at(checks) }],
  };
  writeFileSync(join(dir, 'config.yml'), JSON.stringify(configuration));
}

/** The queries of the dashboard by the title of their panel, with all clusters and lanes selected. */
export function panelQueries(): Map<string, string[]> {
  const { panels } = dashboard('seq') as { panels: { title: string; targets?: { expr: string }[] }[] };
  const filled = (expr: string): string => expr.replace(/\$(cluster|lane)/g, '.*').replaceAll('$__rate_interval', '1m');
  return new Map(panels.map(({ title, targets = [] }) => [title, targets.map(({ expr }) => filled(expr))]));
}
