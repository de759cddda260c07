// Writes a stream of blocks or items in one of the formats, in pieces of bounded size, and waits for a slow reader.
// json and yaml are one document and therefore bounded. All other formats can run for ever in constant memory.
import { csvText } from '../../core/text/printable.js';
import { advice } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import { cursorText } from '../../core/format/chain/cursor.js';
import type { OutputFormat } from '../support/flags/flags.js';
import { requireKnownFields } from '../support/flags/known-fields.js';
import { pickFields } from '../present/fields.js';
import {
  BLOCK_COLUMNS,
  BLOCK_FIELDS,
  blockCells,
  blockData,
  ITEM_COLUMNS,
  ITEM_FIELDS,
  itemCell,
  itemData,
  itemLine,
  itemsOf,
  type BlockData,
  type ItemData,
  type ShownItem,
} from '../present/stream/tail-lines.js';
import type { Column } from '../present/result.js';

const PIECE = 64 * 1024;
const MOST_DOCUMENT_BYTES = 64 * 1024 * 1024;

export interface TailWriterOptions {
  write: (text: string | Uint8Array) => Promise<void>;
  format: OutputFormat;
  items: boolean;
  raw: boolean;
  /** Each line has its lane without --fields, too. */
  hasLanes?: boolean;
  fields: string[];
  quiet: boolean;
  /** Lines at most. */
  limit: number;
}

export class TailWriter {
  /** Lines (blocks or items) so far. */
  count = 0;
  /** What a document will hold; empty for streams. */
  readonly collected = { blocks: [] as BlockData[], items: [] as ItemData[] };
  private collectedBytes = 0;
  private text = '';
  private pieces: Buffer[] = [];
  private pieceBytes = 0;
  private readonly document: boolean;
  private readonly columns: Column[];

  constructor(private readonly options: TailWriterOptions) {
    const { format, items, raw, fields, quiet } = options;
    this.document = !raw && (format === 'json' || format === 'yaml');
    requireKnownFields(fields, selectableFields(options));
    const all: Column[] = [...(options.hasLanes ? [{ key: 'lane' }] : []), ...(items ? ITEM_COLUMNS : BLOCK_COLUMNS)];
    this.columns =
      fields.length > 0
        ? fields.map((key) => ({ key }))
        : format === 'wide' || format === 'plain' || format === 'csv'
          ? all
          : all.filter((c) => !c.wide);
    if (raw || quiet) return;
    if (format === 'table' || format === 'wide')
      this.text = `${this.columns.map((c) => c.key.toUpperCase()).join('  ')}\n`;
    if (format === 'csv') this.text = `${this.columns.map((c) => c.key).join(',')}\n`;
  }

  get full(): boolean {
    return this.count >= this.options.limit;
  }

  /** `skip`: how many items of the block the reader has already. */
  async take(block: CommittedBlock, skip: number, lane: string): Promise<void> {
    if (this.options.items || this.options.raw) {
      for (const item of itemsOf(block)) {
        if (this.full) return;
        if (item.index < skip) continue;
        this.count += 1;
        this.takeItem(block, item, lane);
        if (this.text.length >= PIECE || this.pieceBytes >= PIECE) await this.flush();
      }
    } else if (!this.full) {
      this.count += 1;
      this.takeBlock(block, lane);
      if (this.text.length >= PIECE) await this.flush();
    }
  }

  async flush(): Promise<void> {
    if (this.text !== '') {
      const text = this.text;
      this.text = '';
      await this.options.write(text);
    }
    if (this.pieceBytes > 0) {
      const pieces = Buffer.concat(this.pieces);
      this.pieces = [];
      this.pieceBytes = 0;
      await this.options.write(pieces);
    }
  }

  private takeItem(block: CommittedBlock, item: ShownItem, lane: string): void {
    const { height } = block;
    const { raw, format, fields, hasLanes } = this.options;
    if (raw) {
      this.pieces.push(item.bytes, NEWLINE);
      this.pieceBytes += item.bytes.length + 1;
    } else if (this.document) this.collect(this.collected.items, itemWithCursor(block, item, lane), item.bytes.length);
    else if (format === 'ndjson') this.text += this.json(itemWithCursor(block, item, lane));
    else if (format === 'plain' && fields.length === 0)
      this.text += (hasLanes && lane ? `${lane}\t` : '') + itemLine(height, item);
    else this.text += this.row(this.columns.map(({ key }) => itemCell(key, block, item, lane)));
  }

  private takeBlock(block: CommittedBlock, lane: string): void {
    const { format, fields, hasLanes } = this.options;
    const shownLane =
      hasLanes || fields.some((field) => field === 'lane' || field === 'blocks.lane') ? lane : undefined;
    if (this.document) this.collect(this.collected.blocks, blockData(block, shownLane), block.data.length);
    else if (format === 'ndjson') this.text += this.json(blockData(block, shownLane));
    else {
      // Encoding the payload is the expensive part of a block.
      const cells: Record<string, unknown> = fields.includes('data')
        ? blockData(block, lane)
        : { ...blockCells(block), lane };
      this.text += this.row(this.columns.map(({ key }) => String(cells[key])));
    }
  }

  private row(values: string[]): string {
    if (this.options.format === 'csv') return `${values.map(csvText).join(',')}\n`;
    if (this.options.format === 'plain') return `${values.join('\t')}\n`;
    return `${values.map((v, at) => v.padEnd((this.columns[at] as Column).key.length)).join('  ')}\n`;
  }

  private json(data: BlockData | ItemData): string {
    const { fields } = this.options;
    return `${JSON.stringify(fields.length > 0 ? pickFields(data, fields) : data)}\n`;
  }

  private collect<Entry>(list: Entry[], data: Entry, bytes: number): void {
    this.collectedBytes += bytes + 300;
    if (this.collectedBytes > MOST_DOCUMENT_BYTES) {
      throw new SeqError({
        code: 'DOCUMENT_TOO_LARGE',
        message:
          `the result exceeds ${MOST_DOCUMENT_BYTES / 1024 / 1024} MiB, which is too large for -o ` +
          `${this.options.format}`,
        why: 'this format must hold the entire result in memory',
        changed: 'nothing',
        next: [
          advice('use -o ndjson, which streams the result'),
          advice('narrow the range with --from, --to or --limit'),
        ],
      });
    }
    list.push(data);
  }
}

function selectableFields({ format, items, raw }: TailWriterOptions): string[] {
  if (raw) return [];
  const [list, fields] = items ? ['items', ITEM_FIELDS] : ['blocks', BLOCK_FIELDS];
  if (format === 'json' || format === 'yaml') return [list, ...fields.map((field) => `${list}.${field}`)];
  return items && format !== 'ndjson' ? [...fields, 'item'] : fields;
}

function itemWithCursor(block: CommittedBlock, item: ShownItem, lane: string): ItemData {
  return itemData(block.height, item, { cursor: cursorText(block, item.index), lane, timestamp: block.timestamp });
}

const NEWLINE = Buffer.from('\n');
