// Renders the files that show the recorded results. In a page, a generated block lies between the lines
// `<!-- bench: NAME -->` and `<!-- end -->`.
import { readFileSync } from 'node:fs';
import type { Recording } from '../harness/recording.js';
import { AVAILABILITY_TABLES } from './availability-tables.js';
import { Cells, NOT_MEASURED, type ResultTable } from './cells.js';
import { COMPARISON_TABLES } from './comparison-tables.js';
import { COST_TABLES } from './cost-tables.js';
import { buildHeadlineRates, describeHeadlineFailover } from './headline.js';
import { drawPeersChart } from './peers-chart.js';

const PAGES = ['README.md', 'docs/BENCHMARKS.md'];
/** The benches behind the tables of the README. */
const HEADLINE_BENCHES = ['client', 'many-lanes', 'failover'];
const BLOCK = /^(<!-- bench: (.+) -->)\n[^]*?^(<!-- end -->)/gm;

const TABLES: Record<string, ResultTable> = {
  ...COMPARISON_TABLES,
  ...AVAILABILITY_TABLES,
  ...COST_TABLES,
};

const TEXTS: Record<string, (recording: Recording) => string> = {
  'headline machine': describeHeadlineMachine,
  'headline rates': (recording) => formatTable(buildHeadlineRates(recording)),
  'headline failover': describeHeadlineFailover,
  software: ({ machine: { memory, system, node, redis, 'nats-server': nats = NOT_MEASURED, etcd = NOT_MEASURED } }) =>
    `The machine had ${memory} of memory, and ran ${system?.split(',')[0]}, Node.js ${node}, Redis ${redis}, NATS ${nats} and etcd ${etcd}.`,
};

function describeHeadlineMachine({ outcomes }: Recording): string {
  const shown = outcomes.filter(({ name }) => HEADLINE_BENCHES.includes(name));
  const processors = [...new Set(shown.map((outcome) => outcome.processors))].join(' or ');
  return `The figures are of release ${listReleases(shown)}. Servers, sequencers and clients shared one machine (CPU cores: ${processors}).`;
}

function listReleases(outcomes: Recording['outcomes']): string {
  return [...new Set(outcomes.map(({ build }) => build.split(' ')[0]))].sort().join(' or ');
}

function formatTable([heading = [], ...rows]: string[][]): string {
  const formatRow = (cells: string[]): string => `| ${cells.join(' | ')} |`;
  const isNumeric = (column: number): boolean => column > 0 && /^\**\d/.test(rows[0]?.[column] ?? '');
  const rule = `|${heading.map((_, column) => (isNumeric(column) ? '--:' : '---')).join('|')}|`;
  return [formatRow(heading), rule, ...rows.map(formatRow)].join('\n');
}

/** Benches are renewed one by one, so each table says what it was measured on. */
function renderTable({ bench, build }: ResultTable, recording: Recording): string {
  const outcome = recording.outcomes.find(({ name }) => name === bench);
  const caption = outcome ? `Release ${outcome.build} on ${outcome.processors}: \`${outcome.command}\`` : NOT_MEASURED;
  return `${formatTable(build(new Cells(recording, bench)))}\n\n${caption}`;
}

function renderBlock(name: string, recording: Recording): string {
  const content = TABLES[name] ? renderTable(TABLES[name], recording) : TEXTS[name]?.(recording);
  if (content === undefined) throw new Error(`a page has the block '${name}', which bench/pages does not define`);
  return content;
}

/** The new content of each file, by its path from the root of the repository, which must be the working directory. */
export function renderPages(recording: Recording): [path: string, content: string][] {
  const fill = (_: string, begin: string, name: string, end: string): string =>
    [begin, renderBlock(name, recording), end].join('\n\n');
  return [
    ...PAGES.map((path): [string, string] => [path, readFileSync(path, 'utf8').replace(BLOCK, fill)]),
    ['docs/pictures/peers.svg', drawPeersChart(recording)],
  ];
}
