// A real Prometheus and a real Alertmanager beside a real lab: the trouble of each runbook raises its alert, and the
// alert ends when the page was followed. Planned work never pages. test/cli/alerts.test.ts shows in virtual time that
// the rules also fire within a minute at the manual's interval of 15 s.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePort } from '../../src/lab/free-port.js';
import { eventually } from '../support/patience.js';
import { startPrometheus, type Prometheus } from '../support/servers/prometheus.js';
import { done, follow, healthy, labDown, labUp, pages, rows, seq, STATES } from '../support/manual/runbooks.js';
import { scaled } from '../support/scale.js';
import { newHome } from '../support/spawn-seq.js';

/** The alert of each page. []: its state is no trouble. */
const RAISED: Record<string, string[]> = {
  'No leader': ['SeqUnknown', 'SeqSequencerDown'],
  'No quorum': ['SeqNoQuorum'],
  'A power cut': ['SeqNoQuorum', 'SeqSequencerDown'],
  'A quorum lost its data': ['SeqNoQuorum'],
  'A divergent node': ['SeqStreamDamaged'],
  // No sequencer runs in these states, so none can tell more than that.
  'A pending block': ['SeqUnknown', 'SeqSequencerDown'],
  'A conflict': ['SeqUnknown', 'SeqSequencerDown'],
  Flapping: ['SeqFlapping'],
  'A slow or hanging node': ['SeqNodeDown'],
  'A wrong epoch': ['SeqUnknown', 'SeqSequencerDown'],
  'No standby': ['SeqNoStandby', 'SeqSequencerDown'],
  'Submissions are slow': ['SeqCpuStarved'],
  'Planned maintenance of a sequencer': [],
  'A rolling restart of Redis': [],
  // The leader fills it within seconds: shorter than any alert waits.
  'A node was wiped, or restored from an old dump': [],
  'A node is out of memory': ['SeqMemoryFull'],
  'A clock was wrong': ['SeqClockOff'],
  'A host is gone for good': ['SeqStoreAbsent'],
  'Freezing a lane': [],
  'Grow and shrink a cluster': [],
  'Moving a node': [],
};
/** What else makes the state last, or makes it trouble. */
const ALSO: Record<string, () => Promise<void>> = {
  // The stepdowns of the page's state are planned, and do not count.
  async Flapping() {
    for (let crash = 0; crash < 3; crash++) {
      const [status] = await seq('status -c lab -o json');
      const { id } = (JSON.parse(status!.stdout) as { data: { leader: { id: string } } }).data.leader;
      await done(`lab kill ${id}`, `lab start ${id}`, 'wait -c lab --for healthy --timeout 1m');
    }
  },
};
/** The alerts of events end some minutes later, whatever anybody does. */
const NOT_EVENTS = 'alertname!~"Seq(Flapping|OutOfMemory|DamagedEntry|TermEnded|Alarm)"';

const QUIET_MINUTES = scaled(10);

let checks: Server | undefined;
let alertmanager: ChildProcess | undefined;
let alertmanagerAddress: string;
let prometheus: Prometheus;

async function startAlertmanager(): Promise<void> {
  const cwd = newHome();
  alertmanagerAddress = `127.0.0.1:${await freePort()}`;
  writeFileSync(join(cwd, 'config.yml'), '{"route":{"receiver":"nobody"},"receivers":[{"name":"nobody"}]}');
  const flags = [
    '--config.file=config.yml',
    `--web.listen-address=${alertmanagerAddress}`,
    '--cluster.listen-address=',
    '--storage.path=data',
    '--log.level=error',
  ];
  alertmanager = spawn('prometheus-alertmanager', flags, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  await once(alertmanager, 'spawn');
}

async function activeInAlertmanager(): Promise<string[]> {
  const response = await fetch(`http://${alertmanagerAddress}/api/v2/alerts?active=true`);
  return ((await response.json()) as { labels: { alertname: string } }[]).map(({ labels }) => labels.alertname);
}

beforeAll(async () => {
  await labUp();
  await startAlertmanager();
  // In place of the textfile collector: the check runs whenever it is scraped.
  checks = createServer((_request, response) => {
    void seq('check stream -c lab --depth 500 -o prometheus').then(([answer]) => response.end(answer?.stdout ?? ''));
  }).listen(0, '127.0.0.1');
  await once(checks, 'listening');
  const urls = [...(await rows()).values()].map(({ url }) => url).filter((url) => url.startsWith('http'));
  expect(urls).toHaveLength(2);
  prometheus = await startPrometheus(urls, {
    alertmanager: alertmanagerAddress,
    checks: `127.0.0.1:${(checks.address() as AddressInfo).port}`,
  });
}, 600_000);

afterAll(async () => {
  await prometheus?.stop();
  alertmanager?.kill();
  checks?.closeAllConnections();
  checks?.close();
  await labDown();
}, 600_000);

describe('alerts of a lab', () => {
  test('runbooks: each page is here', () => {
    expect(Object.keys(RAISED)).toEqual(pages.map(({ title }) => title));
  });

  test(
    `alerts: ${QUIET_MINUTES} minutes in which nothing happens → none`,
    async () => {
      await healthy();
      await delay(QUIET_MINUTES * 60_000);
      expect(await prometheus.query(`count_over_time(ALERTS{alertstate="firing"}[${QUIET_MINUTES}m])`)).toEqual([]);
    },
    3 * QUIET_MINUTES * 60_000,
  );

  test.each(pages)(
    'alerts: $title → raised, told to somebody, and ended by the page',
    async (page) => {
      const wanted = RAISED[page.title] ?? [];
      await healthy();
      const startedAt = Date.now();
      const earlier = await prometheus.firing();
      expect(await prometheus.firing(NOT_EVENTS)).toEqual([]);
      await STATES[page.title]?.();
      await ALSO[page.title]?.();
      await eventually(async () => {
        await delay(500);
        expect(await prometheus.firing()).toEqual(expect.arrayContaining(wanted));
        expect(await activeInAlertmanager()).toEqual(expect.arrayContaining(wanted));
      });
      await follow(page);
      await prometheus.untilQuiet(NOT_EVENTS);
      const paged = (await prometheus.paged(startedAt)).filter((name) => !earlier.includes(name));
      process.stdout.write(`${page.title}: paged ${paged.join(', ') || 'nobody'}\n`);
      if (wanted.length === 0) expect(paged).toEqual([]);
      expect(await prometheus.copyAlerts(startedAt)).toEqual([]);
    },
    900_000,
  );
});
