// What `seq submit` shows of single lines: their results, and those that the producer has refused. With --results, text
// and NDJSON have one line of output for each line of input, written as it comes. A document gathers them.
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { csvText, printable, printableDocument, printableJson } from '../../core/text/printable.js';
import { advice } from '../../core/errors/steps.js';
import { hasFragileNumber, parseVerbatim } from '../../core/format/json/exact-json.js';
import { fieldOf } from '../../core/format/json/json-text.js';
import type { Outgoing, Settled } from '../../core/submit/call.js';
import type { OutputFormat } from '../support/flags/flags.js';
import { ReaderGone, writeOut } from '../support/terminal/output.js';
import type { Line } from '../output/outputs.js';
import { allKeys } from '../present/all-keys.js';
import { pickFields } from '../present/fields.js';
import { wireLine } from '../present/wire.js';

/** A document is held in memory. */
const MOST_GATHERED_BYTES = 64 * 1024 * 1024;
const MOST_NAMED = 10;

export class ItemOutcomes {
  readonly gathered: Line<'submit'>[] = [];
  private gatheredBytes = 0;
  private leftOut = 0;
  private readonly refused = { count: 0, named: [] as string[] };
  private readonly unknown = { count: 0, first: '' };
  private written: Promise<void> = Promise.resolve();

  /** `format` null: no results were asked for. */
  constructor(
    private readonly format: OutputFormat | null,
    private readonly noun: string,
    private readonly fields: string[] = [],
  ) {}

  /** True when it writes the results itself, so that stdout must hold nothing else. */
  get streams(): boolean {
    return this.format !== null && this.format !== 'json' && this.format !== 'yaml';
  }

  add(items: readonly Outgoing[], outcomes: readonly Settled[]): void {
    let text = '';
    for (const [at, outcome] of outcomes.entries()) {
      const { number, key } = items[at]!;
      if ('refused' in outcome) {
        if (++this.refused.count <= MOST_NAMED) this.refused.named.push(`${this.noun} ${number}: ${outcome.refused}`);
      } else if (outcome.resultUnknown !== undefined && ++this.unknown.count === 1)
        this.unknown.first = `${this.noun} ${number}: ${outcome.resultUnknown}`;
      if (this.format === 'ndjson') text += `${jsonLineOf(number, key, outcome, this.fields)}\n`;
      else if (this.format === 'csv') text += `${csvText(textOf(outcome))}\n`;
      else if (this.streams) text += `${textOf(outcome)}\n`;
      else if (this.format !== null) this.gather(number, key, outcome);
    }
    if (text === '') return;
    // A reader that has seen enough does not end the submission.
    this.written = this.written.then(() => writeOut(text)).catch(unlessReaderGone);
    this.written.catch(() => undefined);
  }

  /** Resolves when the reader has taken everything. Rejects when the output has failed. */
  flushed(): Promise<void> {
    return this.written;
  }

  warnings(): string[] {
    const { unknown, leftOut } = this;
    const are = unknown.count === 1 ? 'item is' : 'items are';
    return [
      ...(unknown.count > 0 ? [`${unknown.count} ${are} sequenced, but the result is unknown; ${unknown.first}`] : []),
      ...(leftOut > 0 ? [`the last ${leftOut} results do not fit into one JSON or YAML document: use -o ndjson`] : []),
    ];
  }

  /** The error with which the command ends after all other lines are in the chain. `sequenced`: by this run. */
  refusal(sequenced: number): SeqError | null {
    const { count, named } = this.refused;
    if (count === 0) return null;
    return new SeqError({
      code: 'ITEM_REFUSED',
      exit: EXIT.data,
      message: `the application refused ${count} ${this.noun}${count === 1 ? '' : 's'}; all others are sequenced`,
      why: named.join('; ') + (count > named.length ? `; and ${count - named.length} more` : ''),
      changed: sequenced > 0 ? 'some' : 'nothing',
      next: [advice(`correct the refused ${this.noun}s, and submit only those`)],
    });
  }

  private gather(number: number, key: string, outcome: Settled): void {
    this.gatheredBytes += key.length + ('refused' in outcome ? outcome.refused : (outcome.line ?? '')).length;
    if (this.gatheredBytes > MOST_GATHERED_BYTES) this.leftOut++;
    else this.gathered.push(rowOf(number, key, outcome));
  }
}

function rowOf(number: number, key: string, outcome: Settled): Line<'submit'> {
  // The result is last, because it may be long.
  const { result, ...receipt } = allKeys(outcome);
  const line = fragileLineOf(outcome);
  return { number, key, ...receipt, result: line === undefined ? result : parseVerbatim(fieldOf(line, 'result')!) };
}

function jsonLineOf(number: number, key: string, outcome: Settled, fields: string[]): string {
  const line = wireLine('submit', rowOf(number, key, outcome));
  const row = fields.length > 0 ? (pickFields(line, fields) ?? {}) : line;
  return printableDocument(JSON.stringify(row));
}

/** The sequencer's line, if its result has a number that must be printed from its text. */
function fragileLineOf(outcome: Settled): string | undefined {
  const line = 'refused' in outcome ? undefined : outcome.line;
  return line !== undefined && hasFragileNumber(line) ? line : undefined;
}

/** The result as the child wrote it. The other two begin with a word, as no JSON value does. */
function textOf(outcome: Settled): string {
  if ('refused' in outcome) return printable(`refused: ${outcome.refused}`);
  const json = fieldOf(outcome.line ?? '{}', 'result');
  return json === undefined ? printable(`unknown: ${outcome.resultUnknown}`) : printableJson(json);
}

function unlessReaderGone(error: unknown): void {
  if (!(error instanceof ReaderGone)) throw error;
}
