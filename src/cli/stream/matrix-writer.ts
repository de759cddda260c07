// Writes the rows of a long matrix as lines, as they arrive. Short matrices, tables and JSON are one answer. This class
// decides which, and keeps memory bounded.
import { blanked, csvCell, printableDocument } from '../../core/text/printable.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { OutputFormat } from '../support/flags/flags.js';
import { requireKnownFields } from '../support/flags/known-fields.js';
import { requireDeclaredFields } from '../support/flags/declared-fields.js';
import { pickFields } from '../present/fields.js';
import type { Kind, Line } from '../output/outputs.js';
import { wireLine } from '../present/wire.js';
import type { Cell } from '../present/result.js';

/** Above this many heights, lines are written as they arrive. */
const STREAM_ABOVE = 5000;
const MOST_ROWS = 100_000;
const PIECE = 64 * 1024;

export interface MatrixWriterOptions<Row, K extends Kind> {
  kind: K;
  format: OutputFormat;
  fields: string[];
  quiet: boolean;
  /** Names of all columns. */
  columns: readonly string[];
  cells: (row: Row) => Record<string, Cell>;
  data: (row: Row) => Line<K>;
  /** The output line of a row, made directly. Equal to the line that `data` gives. */
  line?: (row: Row) => string;
  heights: number;
  write: (text: string) => Promise<void>;
}

export class MatrixWriter<Row, K extends Kind> {
  readonly streams: boolean;
  readonly heights: number;
  private text = '';
  private held = 0;
  private readonly keys: string[];

  constructor(private readonly options: MatrixWriterOptions<Row, K>) {
    const { format, heights, fields, quiet } = options;
    this.heights = heights;
    this.streams = heights > STREAM_ABOVE && (format === 'ndjson' || format === 'plain' || format === 'csv');
    const all = options.columns;
    this.keys = fields.length > 0 ? fields : [...all];
    if (format === 'ndjson') requireDeclaredFields(fields, [options.kind], 'line');
    if (!this.streams || format === 'ndjson') return;
    requireKnownFields(fields, all);
    if (quiet) return;
    const header = format === 'csv' ? this.keys.join(',') : this.keys.map((key) => key.toUpperCase()).join('\t');
    this.text = `${header}\n`;
  }

  /** Returns a promise when the caller must wait. */
  take(row: Row): Promise<void> | undefined {
    const { format, fields, line } = this.options;
    if (format === 'ndjson' && fields.length === 0 && line !== undefined) {
      this.text += `${line(row)}\n`;
    } else if (format === 'ndjson') {
      const data = wireLine(this.options.kind, this.options.data(row));
      this.text += `${JSON.stringify(fields.length > 0 ? pickFields(data, fields) : data)}\n`;
    } else {
      const cells = this.options.cells(row);
      const values = this.keys.map((key) => String(cells[key] ?? ''));
      this.text += `${format === 'csv' ? values.map(csvCell).join(',') : values.map(blanked).join('\t')}\n`;
    }
    return this.text.length >= PIECE ? this.flush() : undefined;
  }

  /** A row that is kept in memory. Throws before the rows would fill the memory. */
  checked(row: Row): Row {
    this.held += 1;
    if (this.held <= MOST_ROWS) return row;
    throw new SeqError({
      code: 'DOCUMENT_TOO_LARGE',
      message: `the result has more than ${MOST_ROWS} heights, which is too large for -o ${this.options.format}`,
      why: 'this format must hold the entire result in memory',
      changed: 'nothing',
      next: [
        advice('use -o ndjson, which streams the result'),
        advice('--differing'),
        advice('narrow the range with --from, --to or --limit'),
      ],
    });
  }

  async flush(): Promise<void> {
    const { text } = this;
    this.text = '';
    if (text !== '') await this.options.write(this.options.format === 'ndjson' ? printableDocument(text) : text);
  }
}
