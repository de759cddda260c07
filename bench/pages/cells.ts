// Looks up recorded results, and formats them as the cells of a Markdown table.
import type { Recording } from '../harness/recording.js';
import type { Outcome, Row, Unit } from '../harness/words.js';

export const NOT_MEASURED = 'not measured';

export interface ResultTable {
  /** The bench that measured the table. The caption names its release, processors and command. */
  bench: string;
  /** The first row is the heading. */
  build: (cells: Cells) => string[][];
}

/** Two significant digits below 100 and three above, because more would only show noise. */
export function formatValue(value: number | null | undefined, unit: Unit = ''): string {
  if (value == null || !Number.isFinite(value)) return NOT_MEASURED;
  if (unit === '×') return value.toFixed(value < 1.5 ? 2 : 1);
  if (unit === 'ms' && value >= 1000) return formatValue(value / 1000, 's');
  return `${value.toLocaleString('en-US', { maximumSignificantDigits: value < 100 ? 2 : 3 })} ${unit}`.trim();
}

/** For the cell of a ratio of rates. */
export const boldIfLoss = (cell: string): string => (Number(cell) < 1 ? `**${cell}**` : cell);

/**
 * The pattern is the beginning of a label, with `*` for any text and `$` for the end. If several labels match, only one
 * that equals the pattern is selected.
 */
function findByLabel<T>(items: readonly T[], labelOf: (item: T) => string, pattern: string): T | undefined {
  const expression = new RegExp(`^${pattern.replace(/[.+?()[\]]/g, '\\$&').replaceAll('*', '.*')}`);
  const matches = items.filter((item) => expression.test(labelOf(item)));
  return matches.length === 1 ? matches[0] : matches.find((item) => labelOf(item) === pattern);
}

/** The results of one bench. A result that the recording lacks becomes NOT_MEASURED. */
export class Cells {
  private readonly outcome: Pick<Outcome, 'tables' | 'ratios' | 'figures'>;

  constructor(
    { outcomes }: Recording,
    private readonly bench: string,
  ) {
    this.outcome = outcomes.find(({ name }) => name === bench) ?? { tables: [], ratios: [], figures: [] };
  }

  figure(pattern: string): string {
    const figure = findByLabel(this.outcome.figures, ({ what }) => what, pattern);
    return formatValue(figure?.value, figure?.unit);
  }

  /** `id` is without the name of the bench. */
  ratio(id: string): string {
    return formatValue(this.outcome.ratios.find((ratio) => ratio.id === `${this.bench}.${id}`)?.value, '×');
  }

  rate(table: string, side: string): string {
    return formatValue(this.findRow(table, side)?.perSecond);
  }

  latency(table: string, side: string, quantile: 'p50' | 'p99' = 'p50'): string {
    return formatValue(this.findRow(table, side)?.[quantile], 'ms');
  }

  /** The p50 and the p99 in ms, without the unit. */
  latencies(table: string, side: string): string {
    const row = this.findRow(table, side);
    return `${formatValue(row?.p50)}, ${formatValue(row?.p99)}`;
  }

  private findRow(table: string, side: string): Row | undefined {
    const rows = findByLabel(this.outcome.tables, ({ title }) => title, table)?.rows ?? [];
    return findByLabel(rows, (row) => row.side, side);
  }
}

export function fromBench(bench: string, build: ResultTable['build']): ResultTable {
  return { bench, build };
}
