// @module-tag slow
// Which alerts fire and page, and what the dashboard's verdict is, when several sequencers report on one situation.
// promtool evaluates the printed rules in virtual time.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allCodes } from '../../src/cli/codes/codes.js';
import { PAGING } from '../../src/cli/deploy/alert-table.js';
import { alertRules } from '../../src/cli/deploy/alerts.js';
import { panelQueries } from '../support/servers/prometheus.js';
import { newHome } from '../support/spawn-seq.js';

/** By series. A number is constant, and a text is promtool's notation for nine scrapes. */
type Samples = Record<string, number | string>;

interface Target {
  cluster?: string;
  verdict?: string;
  usableNodes?: number;
  samples?: Samples;
  /** From the third scrape on. */
  isDown?: boolean;
}

function finding(code: string, verdict: string, harm: number, more: Samples = {}): Target {
  const labels = `{code="${code}",verdict="${verdict}"}`;
  return { verdict, samples: { [`seq_finding${labels}`]: 1, [`seq_finding_harm${labels}`]: harm, ...more } };
}

const CUT_OFF: Target = { ...finding('NO_QUORUM', 'CRIT', 1, { seq_lanes_leaderless: 9 }), usableNodes: 0 };
const ONE_NODE_DOWN: Target = { ...finding('NODE_DOWN', 'WARN', 0), usableNodes: 2 };
const OUTAGE = { SeqNoQuorum: 'now', SeqLanesLeaderless: 'now' };
const LEADERLESS = { seq_lanes_leaderless: 2, seq_lanes_evaluated: 9 };

const SITUATIONS: [name: string, targets: Target[], verdict: string, pages: Record<string, string>][] = [
  [
    'the standby reaches no node',
    [finding('NO_STANDBY', 'WARN', 0), CUT_OFF],
    'WARN',
    { SeqNoStandby: 'later', SeqSequencerCutOff: 'never' },
  ],
  [
    'the standby has a wrong password',
    [{}, { ...finding('NODE_DENIED', 'UNKNOWN', 0), usableNodes: 0 }],
    'OK',
    { SeqSequencerCutOff: 'never' },
  ],
  ['the standby misses one node', [{}, ONE_NODE_DOWN], 'OK', { SeqSequencerCutOff: 'never' }],
  ['both miss one node', [ONE_NODE_DOWN, ONE_NODE_DOWN], 'WARN', { SeqNodeDown: 'later' }],
  ['both reach no node', [CUT_OFF, CUT_OFF], 'CRIT', OUTAGE],
  ['one is cut off and the other dies', [CUT_OFF, { isDown: true }], 'CRIT', { ...OUTAGE, SeqSequencerDown: 'never' }],
  ['an outage beside a healthy cluster', [CUT_OFF, { cluster: 'd.1' }], 'CRIT', OUTAGE],
  ['one sequencer dies', [{ isDown: true }, {}], 'OK', { SeqSequencerDown: 'never' }],
  ['all sequencers die', [{ isDown: true }], 'UNKNOWN', { SeqUnknown: 'now', SeqSequencerDown: 'never' }],
  [
    'all die beside a healthy cluster',
    [{ isDown: true }, { cluster: 'd.1' }],
    'OK',
    { SeqUnknown: 'now', SeqSequencerDown: 'never' },
  ],
  ["the standby's disk is slow", [finding('DISK_SLOW', 'WARN', 0)], 'WARN', { SeqDiskSlow: 'never' }],
  ["the leader's disk is slow", [finding('DISK_SLOW', 'WARN', 1)], 'WARN', { SeqDiskSlow: 'now' }],
  [
    'many stepdowns',
    [{ samples: { 'seq_elections_total{result="won"}': '0+1x8', seq_recent_failovers: 0 } }],
    'OK',
    {},
  ],
  ['three crashes', [{ samples: { seq_recent_failovers: 3 } }], 'OK', { SeqFlapping: 'now' }],
  ['lanes are being handed over', [{ samples: LEADERLESS }], 'OK', {}],
  [
    'lanes have no leader',
    [finding('NO_LEADER', 'CRIT', 1, LEADERLESS)],
    'CRIT',
    { SeqNoLeader: 'now', SeqLanesLeaderless: 'now' },
  ],
];

function seriesOf(target: Target, instance: number, scrapeLabel: string): { series: string; values: string }[] {
  const { cluster = 'c.1', verdict = 'OK', usableNodes = 3, isDown = false } = target;
  const ofScrape = `job="seq",instance="${instance}"${scrapeLabel && `,cluster="${scrapeLabel}"`}`;
  const labels = `${ofScrape},${scrapeLabel && 'exported_'}cluster="${cluster}"`;
  const samples: Samples = { seq_reading_failed: 0, ...target.samples };
  for (const one of ['OK', 'WARN', 'CRIT', 'UNKNOWN'])
    samples[`seq_verdict{verdict="${one}"}`] = Number(one === verdict);
  for (const node of [1, 2, 3]) samples[`seq_node_admitted{node="r${node}"}`] = Number(node <= usableNodes);
  return [
    { series: `up{${ofScrape}}`, values: isDown ? '1 1 0x6' : '1x8' },
    ...Object.entries(samples).map(([name, value]) => ({
      series: name.includes('{') ? name.replace('{', `{${labels},`) : `${name}{${labels}}`,
      values: typeof value === 'string' ? value : `${value}x${isDown ? '1 stale' : 8}`,
    })),
  ];
}

const rules = alertRules({ job: 'seq', runbooks: '', target: '' }, allCodes());

test.each<[string, (instance: number) => string]>([
  ['no label cluster', () => ''],
  ['one label cluster', () => 'prod'],
  ['another label cluster for each sequencer', (instance) => `zone-${instance}`],
])('the situations, when the scrape adds %s', (_, scrapeLabel) => {
  const tests = SITUATIONS.map(([name, targets, verdict, pages]) => ({
    name,
    interval: '15s',
    input_series: targets.flatMap((target, at) => seriesOf(target, at, scrapeLabel(at))),
    promql_expr_test: [
      {
        eval_time: '90s',
        expr: 'max by (alertname, page) (max_over_time(ALERTS{alertstate="firing"}[2m]))',
        exp_samples: Object.entries(pages).map(([alert, page]) => ({
          labels: `{alertname="${alert}",page="${page}"}`,
          value: 1,
        })),
      },
      {
        eval_time: '90s',
        expr: `max by (verdict) (${panelQueries().get('Verdict')![0]})`,
        exp_samples: [{ labels: `{verdict="${verdict}"}`, value: 1 }],
      },
    ],
  }));
  const cwd = newHome();
  writeFileSync(join(cwd, 'rules.yml'), JSON.stringify({ groups: [{ name: 'seq', rules }] }));
  writeFileSync(
    join(cwd, 'tests.yml'),
    JSON.stringify({ rule_files: ['rules.yml'], evaluation_interval: '15s', tests }),
  );
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', 'tests.yml'], { cwd, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
});

test('the table of paging names only alerts that exist', () => {
  expect(rules.map(({ alert }) => alert)).toEqual(expect.arrayContaining(Object.keys(PAGING)));
});
