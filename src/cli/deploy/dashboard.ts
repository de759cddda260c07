// A Grafana dashboard over the metrics of sequencers. From top to bottom it answers: does the cluster write, how fast,
// how do the nodes stand, what did leaders do, and what does each process need.
import { CLUSTER, jobMatcher, LANE, unlessCutOff, withOwnCluster } from './promql.js';

interface Panel {
  title: string;
  kind: 'stat' | 'timeseries' | 'state-timeline';
  unit?: string;
  /** A stat shows the names of its series, unless their value is what matters. */
  showsValue?: true;
  /** `SEL` stands for the labels that select job, cluster and lane, and `JOB` for the first alone. */
  queries: [legend: string, expr: string][];
}

const RATE = '[$__rate_interval]';
const quantile = (share: number, name: string, by: string) =>
  `histogram_quantile(${share}, sum by (${by}) (rate(${name}_bucket{SEL}${RATE})))`;

/** The worst verdict of the selected clusters and lanes. */
const VERDICT = [
  ...['CRIT', 'UNKNOWN', 'WARN', 'OK'].map(
    (verdict) => `max by (verdict) (${unlessCutOff(`seq_verdict{SEL,verdict="${verdict}"} == 1`, 'JOB')})`,
  ),
  'absent(seq_verdict{SEL,verdict="UNKNOWN"})',
].join(' or on () ');

/** Every replica counts each item. With groups, no process counts all lanes, so the leaders' counts are added up. */
const COMMITTED_ITEMS =
  `sum(max by (cluster, lane) (${withOwnCluster(`rate(seq_committed_items_total{SEL}${RATE})`)} or ` +
  `sum by (cluster) (${withOwnCluster(`rate(seq_lanes_led_items_total{SEL}${RATE})`)})))`;

const ofNodes = (metric: string): string => `max by (${CLUSTER}, node) (${metric}{SEL})`;

const ROWS: readonly (readonly [title: string, panels: readonly Panel[]])[] = [
  [
    'Is the cluster committing?',
    [
      { title: 'Verdict', kind: 'stat', queries: [['{{verdict}}', VERDICT]] },
      {
        title: 'Findings',
        kind: 'stat',
        queries: [['{{code}}', `max by (code) (${unlessCutOff('seq_finding{SEL} or seq_notice{SEL}', 'JOB')})`]],
      },
      {
        title: 'Node failures tolerated',
        kind: 'stat',
        showsValue: true,
        queries: [['margin', `min(${unlessCutOff('seq_margin{SEL}', 'JOB')})`]],
      },
      {
        title: 'Who leads',
        kind: 'state-timeline',
        queries: [['{{instance}}', 'seq_role{SEL,role="leader"} or seq_lanes{SEL,role="leader"} > bool 0']],
      },
    ],
  ],
  [
    'How fast?',
    [
      {
        title: 'Committed items',
        kind: 'timeseries',
        unit: 'ops',
        queries: [['items', COMMITTED_ITEMS]],
      },
      {
        title: 'Commit latency',
        kind: 'timeseries',
        unit: 's',
        queries: [
          ['median', quantile(0.5, 'seq_commit_seconds', 'le')],
          ['99 of 100', quantile(0.99, 'seq_commit_seconds', 'le')],
        ],
      },
      {
        title: 'Store sync latency',
        kind: 'timeseries',
        unit: 's',
        queries: [['{{instance}} 99 of 100', quantile(0.99, 'seq_store_sync_seconds', 'le, instance')]],
      },
      {
        title: 'Items waiting for a block',
        kind: 'timeseries',
        queries: [['{{instance}}', 'seq_inbox_items{SEL}']],
      },
    ],
  ],
  [
    'Nodes',
    [
      { title: 'Answers', kind: 'state-timeline', queries: [['{{node}}', ofNodes('seq_node_up')]] },
      {
        title: 'Latency',
        kind: 'timeseries',
        unit: 's',
        queries: [['{{node}} from {{instance}}', 'seq_node_latency_seconds{SEL}']],
      },
      { title: 'Lag', kind: 'timeseries', queries: [['{{node}}', ofNodes('seq_node_lag_blocks')]] },
      {
        title: 'Connections lost',
        kind: 'timeseries',
        queries: [['{{node}} from {{instance}}', `increase(seq_node_reconnects_total{SEL}${RATE})`]],
      },
      {
        title: 'Memory used',
        kind: 'timeseries',
        unit: 'bytes',
        queries: [
          ['{{node}}', ofNodes('seq_node_memory_used_bytes')],
          ['{{node}} limit', ofNodes('seq_node_memory_limit_bytes')],
        ],
      },
      {
        title: 'Clock offset from the median',
        kind: 'timeseries',
        unit: 's',
        queries: [
          ['{{node}}', ofNodes('seq_node_clock_difference_seconds')],
          ['{{instance}}', 'seq_clock_difference_seconds{SEL}'],
        ],
      },
    ],
  ],
  [
    'Leadership',
    [
      {
        title: 'Promotions',
        kind: 'timeseries',
        queries: [['{{result}} by {{instance}}', `increase(seq_elections_total{SEL}${RATE})`]],
      },
      {
        title: 'Phases of a takeover',
        kind: 'timeseries',
        unit: 's',
        queries: [
          [
            '{{phase}} on {{instance}}',
            `rate(seq_takeover_seconds_sum{SEL}${RATE}) / rate(seq_takeover_seconds_count{SEL}${RATE})`,
          ],
        ],
      },
      {
        title: 'Lease left',
        kind: 'timeseries',
        unit: 's',
        queries: [['{{instance}}', 'seq_lease_seconds{SEL} or seq_lanes_lease_seconds{SEL}']],
      },
      {
        // Not an increase: the series of a code begins with its first end, so that one would not show.
        title: 'Terms ended since process start',
        kind: 'timeseries',
        queries: [['{{code}} on {{instance}}', 'seq_stepdowns_total{SEL}']],
      },
    ],
  ],
  [
    'Processes',
    [
      {
        title: 'HTTP requests',
        kind: 'timeseries',
        unit: 'reqps',
        queries: [['{{route}} {{status}}', `sum by (route, status) (rate(seq_http_requests_total{SEL}${RATE}))`]],
      },
      {
        title: 'HTTP latency, p99',
        kind: 'timeseries',
        unit: 's',
        queries: [['{{route}}', quantile(0.99, 'seq_http_request_seconds', 'le, route')]],
      },
      {
        title: 'Memory',
        kind: 'timeseries',
        unit: 'bytes',
        queries: [['{{instance}}', 'seq_resident_memory_bytes{SEL}']],
      },
      {
        title: 'Space for the store',
        kind: 'timeseries',
        unit: 'bytes',
        queries: [['{{instance}}', 'seq_store_free_bytes{SEL}']],
      },
      {
        title: 'Height',
        kind: 'timeseries',
        queries: [
          // Each group has other lanes, so the sums of a fleet's processes cannot be merged.
          ['committed {{instance}}', `max by (${LANE}) (seq_committed_height{SEL}) or seq_lanes_committed_height{SEL}`],
          ['store of {{instance}}', 'seq_store_height{SEL} or seq_lanes_store_height{SEL}'],
        ],
      },
      {
        title: 'Versions',
        kind: 'stat',
        queries: [['{{version}}', 'count by (version) (seq_build_info{SEL})']],
      },
    ],
  ],
  [
    'Processes with many lanes',
    [
      { title: 'Lanes led', kind: 'timeseries', queries: [['{{instance}}', 'seq_lanes{SEL,role="leader"}']] },
      { title: 'Lanes without a leader', kind: 'timeseries', queries: [['{{instance}}', 'seq_lanes_leaderless{SEL}']] },
      {
        title: 'Busiest lanes',
        kind: 'timeseries',
        unit: 'ops',
        queries: [['{{lane}}', 'max by (lane) (seq_lane_items_per_second{SEL})']],
      },
    ],
  ],
  [
    'Callers and consumers',
    [
      {
        title: 'Submitted items',
        kind: 'timeseries',
        unit: 'ops',
        queries: [['{{caller}}', 'sum by (caller) (seq_caller_items_per_second{SEL})']],
      },
      {
        title: 'Rejected requests',
        kind: 'timeseries',
        unit: 'reqps',
        queries: [['{{caller}}', 'sum by (caller) (seq_caller_errors_per_second{SEL})']],
      },
      {
        title: 'Consumer lag',
        kind: 'timeseries',
        unit: 's',
        queries: [['{{caller}}', 'max by (caller) (seq_consumer_lag_seconds{SEL})']],
      },
    ],
  ],
];

const COLUMNS = 24;
const HEIGHT = 7;

export function dashboard(job: string): object {
  // Grafana would expand `$name`, `${name}` and `[[name]]`, so their first character is written as a PromQL escape.
  const ofJob = jobMatcher(job).replace(/\$(?=[\w{])|\[(?=\[)/g, (sign) => (sign === '$' ? '\\u0024' : '\\u005b'));
  const selected = `${ofJob},cluster=~"$cluster",lane=~"$lane"`;
  let id = 0;
  let y = 0;
  const panels = ROWS.flatMap(([title, row]) => {
    const top = {
      type: 'row',
      id: ++id,
      title,
      collapsed: false,
      panels: [],
      gridPos: { x: 0, y: y++, w: COLUMNS, h: 1 },
    };
    const perLine = row.length % 3 === 0 ? 3 : 4;
    const w = COLUMNS / perLine;
    const made = row.map((panel, at) => ({
      type: panel.kind,
      id: ++id,
      title: panel.title,
      datasource: { type: 'prometheus', uid: '${datasource}' },
      gridPos: { x: (at % perLine) * w, y: y + Math.floor(at / perLine) * HEIGHT, w, h: HEIGHT },
      fieldConfig: { defaults: defaultsOf(panel), overrides: [] },
      ...(panel.kind === 'stat'
        ? {
            options: {
              textMode: panel.showsValue ? 'value' : 'name',
              colorMode: 'none',
              reduceOptions: { calcs: ['lastNotNull'] },
            },
          }
        : {}),
      targets: panel.queries.map(([legend, expr], index) => ({
        refId: String.fromCharCode(65 + index),
        expr: expr.replace(/SEL|JOB/g, (word) => (word === 'SEL' ? selected : ofJob)),
        legendFormat: legend,
        // Over a range, a stat would still show a verdict that has ended.
        instant: panel.kind === 'stat',
      })),
    }));
    y += Math.ceil(row.length / perLine) * HEIGHT;
    return [top, ...made];
  });
  return {
    uid: 'seq',
    title: 'seq',
    schemaVersion: 39,
    tags: ['seq'],
    time: { from: 'now-1h', to: 'now' },
    refresh: '15s',
    templating: {
      list: [
        { name: 'datasource', type: 'datasource', query: 'prometheus' },
        variable('cluster', `label_values(seq_info{${ofJob}}, cluster)`, '.+'),
        // A cluster without lanes has no such label.
        variable('lane', `label_values(seq_info{${ofJob}}, lane)`, '.*'),
        // For `exported_cluster`, where the scrape gives several clusters the same label `cluster`.
        { name: 'filters', type: 'adhoc', datasource: { type: 'prometheus', uid: '${datasource}' } },
      ],
    },
    panels,
  };
}

function defaultsOf({ kind, unit }: Panel): object {
  if (kind !== 'state-timeline') return unit === undefined ? {} : { unit };
  // Grafana's own thresholds would paint 0 and 1 alike.
  const options = { 0: { text: 'no', color: 'transparent' }, 1: { text: 'yes', color: 'green' } };
  return { color: { mode: 'palette-classic' }, mappings: [{ type: 'value', options }] };
}

function variable(name: string, query: string, allValue: string): object {
  return {
    name,
    type: 'query',
    query,
    datasource: { type: 'prometheus', uid: '${datasource}' },
    includeAll: true,
    multi: true,
    allValue,
    current: { text: 'All', value: '$__all' },
    refresh: 2,
  };
}
