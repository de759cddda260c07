// Renders the files that show the recorded results. In a page, a generated block lies between the lines
// `<!-- bench: NAME -->` and `<!-- end -->`.
import { readFileSync } from 'node:fs';
import type { Recording } from '../harness/recording.js';
import { AVAILABILITY_TABLES } from './availability-tables.js';
import { NOT_MEASURED, type TableBuilder } from './cells.js';
import { COMPARISON_TABLES } from './comparison-tables.js';
import { COST_TABLES } from './cost-tables.js';
import { HISTORY_TABLES } from './history-tables.js';
import { drawPeersChart } from './peers-chart.js';
import { STORE_TABLES } from './store-tables.js';

const PAGES = ['README.md', 'docs/BENCHMARKS.md', 'docs/UPGRADING.md'];
const BLOCK = /^(<!-- bench: (.+) -->)\n[^]*?^(<!-- end -->)/gm;

const TABLES: Record<string, TableBuilder> = {
  ...COMPARISON_TABLES,
  ...AVAILABILITY_TABLES,
  ...COST_TABLES,
  ...STORE_TABLES,
  ...HISTORY_TABLES,
};

const TEXTS: Record<string, (recording: Recording) => string> = {
  machine: ({ machine: { processors, memory }, outcomes }) =>
    `${describeBuilds(outcomes)} Servers, sequencers and clients shared one machine (${memory}, CPU cores: ${processors}).`,
  software: ({ machine: { system, node, redis, 'nats-server': nats = NOT_MEASURED, etcd = NOT_MEASURED } }) =>
    `The software was ${system?.split(',')[0]}, Node.js ${node}, Redis ${redis}, NATS ${nats} and etcd ${etcd}.`,
  commands: ({ outcomes }) => ['```sh', ...outcomes.map(({ command }) => command), '```'].join('\n'),
};

/** Names the build of most benches, and then each bench that ran on another one. */
function describeBuilds(outcomes: Recording['outcomes']): string {
  const benchesOf = (build: string): string[] =>
    outcomes.filter((outcome) => outcome.build === build).map(({ name }) => `\`${name}\``);
  const [main = NOT_MEASURED, ...others] = [...new Set(outcomes.map(({ build }) => build))].sort(
    (a, b) => benchesOf(b).length - benchesOf(a).length,
  );
  const exceptions = others.map((build) => ` Those of ${benchesOf(build).join(', ')} are of ${build}.`);
  return `${others.length === 0 ? 'All' : 'Most'} figures are of release ${main}.${exceptions.join('')}`;
}

function formatTable([heading = [], ...rows]: string[][]): string {
  const formatRow = (cells: string[]): string => `| ${cells.join(' | ')} |`;
  const isNumeric = (column: number): boolean => column > 0 && /^\**\d/.test(rows[0]?.[column] ?? '');
  const rule = `|${heading.map((_, column) => (isNumeric(column) ? '--:' : '---')).join('|')}|`;
  return [formatRow(heading), rule, ...rows.map(formatRow)].join('\n');
}

function renderBlock(name: string, recording: Recording): string {
  const content = TABLES[name] ? formatTable(TABLES[name](recording)) : TEXTS[name]?.(recording);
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
