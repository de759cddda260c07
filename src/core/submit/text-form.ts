// Checks that an input is lines of text. Its bytes are sequenced unchanged, because they are the sender's data, but the
// user is warned of a byte-order mark, CR LF and CR before the first item is sent. `--text` converts it to UTF-8 lines.
import { TextDecoder } from 'node:util';
import { advice, blank, program } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';
import { declaredEncoding } from '../text/saved-text.js';

/** What was found in the first bytes. CR LF and blank lines are looked for everywhere. */
export type TextForm = 'byte-order-mark' | 'crlf' | 'cr' | 'blank-lines';

const BYTE_ORDER_MARK = Buffer.from([0xef, 0xbb, 0xbf]);
const CR = 0x0d;
const LF = 0x0a;
/** Enough to see how the text is written. */
const START_BYTES = 4096;
/** As in git. */
const NUL_SEARCH_BYTES = 8000;

/** Throws NOT_TEXT if the start of the input has a NUL byte or declares UTF-16. */
export async function requireText(chunks: AsyncIterable<Buffer>): Promise<void> {
  for await (const start of withStart(chunks)) {
    const isUtf16 = declaredEncoding(start) !== 'utf-8';
    if (!isUtf16 && !start.subarray(0, NUL_SEARCH_BYTES).includes(0)) return;
    throw new SeqError({
      code: 'NOT_TEXT',
      message: isUtf16 ? 'the input is UTF-16' : 'the input is not text, because it has a NUL byte near its start',
      why: 'cutting it at newline bytes would commit broken items, which cannot be removed',
      changed: 'nothing',
      next: isUtf16
        ? [advice('add --text to convert the input to UTF-8 lines')]
        : [
            advice('unpack a compressed file first, as in: gzip -dk FILE'),
            advice('convert UTF-16 without a byte-order mark first, as in: iconv -f UTF-16LE -t UTF-8 FILE'),
            advice('use --binary for items of any bytes, each after its 4-byte big-endian length'),
          ],
    });
  }
}

/** Empty: lines of bytes that need nothing. */
export function textForms(start: Buffer): TextForm[] {
  const forms: TextForm[] = [];
  if (start.subarray(0, 3).equals(BYTE_ORDER_MARK)) forms.push('byte-order-mark');
  const end = start.indexOf(LF);
  if (end > 0 && start[end - 1] === CR) forms.push('crlf');
  if (endsLinesWithCr(start)) forms.push('cr');
  return forms;
}

/** A CR with text behind it, and no LF. */
function endsLinesWithCr(start: Buffer): boolean {
  return !start.includes(LF) && start.subarray(0, -1).includes(CR);
}

/** The warning for the user, with the remedy. */
export function cautionOf(form: TextForm): string {
  const remedy =
    form === 'blank-lines'
      ? "filter out blank lines with grep -v '^\\s*$'"
      : 'use --text to convert the input to plain UTF-8 lines';
  return `${describeForm(form)}; ${remedy}`;
}

export function describeForm(form: TextForm): string {
  switch (form) {
    case 'byte-order-mark':
      return 'the input begins with a byte-order mark (EF BB BF), which becomes part of the first item';
    case 'crlf':
      return 'the input has CR LF line endings, so each such item ends with a CR';
    case 'cr':
      return 'the input has CR line endings without LF, so its lines form a single item';
    case 'blank-lines':
      return 'the input has blank lines, and each becomes an item';
  }
}

/** Passes the input through unchanged. It reports each form once, before the bytes that show it. */
export async function* reportingForms(
  chunks: AsyncIterable<Buffer>,
  tell: (form: TextForm) => void,
): AsyncGenerator<Buffer> {
  let seen: Set<TextForm> | undefined;
  /** What stands for the text so far. The input begins as if a line had just ended. */
  let before = '\n';
  for await (const chunk of withStart(chunks)) {
    const text = before + chunk.toString('latin1');
    const forms = seen === undefined ? textForms(chunk) : [];
    seen ??= new Set();
    if (text.includes('\r\n')) forms.push('crlf');
    if (/\n[ \t\r]*\n/.test(text)) forms.push('blank-lines');
    for (const form of forms) {
      if (!seen.has(form)) tell(form);
      seen.add(form);
    }
    const isBlankSoFar = /^\n[ \t\r]*$/.test(text.slice(Math.max(0, text.lastIndexOf('\n'))));
    before = (isBlankSoFar ? '\n' : '') + (text.endsWith('\r') ? '\r' : '');
    yield chunk;
  }
}

/** The same text as lines of UTF-8 that end with LF, without a byte-order mark. Bytes that are no UTF-8 stay. */
export async function* asLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | null = null;
  let first = true;
  let held = false;
  /** Undefined until the text has shown how its lines end. */
  let isCrAlone: boolean | undefined;
  const text = async function* (): AsyncGenerator<Buffer> {
    for await (const chunk of withStart(chunks)) {
      if (first) {
        first = false;
        const encoding = declaredEncoding(chunk);
        if (encoding !== 'utf-8') decoder = new TextDecoder(encoding, { fatal: true });
        else if (chunk.subarray(0, 3).equals(BYTE_ORDER_MARK)) {
          yield chunk.subarray(3);
          continue;
        }
      }
      yield decoder === null ? chunk : decoded(decoder, chunk);
    }
    if (decoder !== null) yield decoded(decoder);
  };
  for await (const chunk of withStart(text())) {
    if (chunk.length === 0) continue;
    isCrAlone ??= endsLinesWithCr(chunk);
    const whole: Buffer = held ? Buffer.concat([Buffer.from([CR]), chunk]) : chunk;
    held = whole.at(-1) === CR;
    const kept = withoutCr(held ? whole.subarray(0, -1) : whole);
    if (kept.length > 0) yield isCrAlone ? Buffer.from(kept.map((byte) => (byte === CR ? LF : byte))) : kept;
  }
  if (held) yield Buffer.from([isCrAlone ? LF : CR]);
}

/** The first chunk is as long as it must be to see the form. */
function withStart(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  return {
    [Symbol.asyncIterator]() {
      const source = chunks[Symbol.asyncIterator]();
      let first = true;
      return {
        async next() {
          if (!first) return source.next();
          first = false;
          let start: Buffer = Buffer.alloc(0);
          // One line is enough to see the form.
          while (start.length < START_BYTES && !start.includes(LF)) {
            const part = await source.next();
            if (part.done === true) return start.length > 0 ? { done: false, value: start } : part;
            start = start.length === 0 ? part.value : Buffer.concat([start, part.value]);
          }
          return { done: false, value: start };
        },
        return: async () => (await source.return?.()) ?? { done: true, value: undefined },
      };
    },
  };
}

function decoded(decoder: TextDecoder, chunk?: Buffer): Buffer {
  try {
    return Buffer.from(chunk === undefined ? decoder.decode() : decoder.decode(chunk, { stream: true }), 'utf8');
  } catch (error) {
    throw new SeqError({
      code: 'NOT_TEXT',
      message: 'the input begins like UTF-16, but is not valid UTF-16',
      why: (error as Error).message,
      changed: 'unknown',
      next: [program('iconv', '-f', 'UTF-16', '-t', 'UTF-8', blank('FILE'))],
    });
  }
}

/** CR LF → LF. */
function withoutCr(bytes: Buffer): Buffer {
  let end = bytes.indexOf('\r\n');
  if (end < 0) return bytes;
  const parts: Buffer[] = [];
  let at = 0;
  for (; end >= 0; end = bytes.indexOf('\r\n', at)) {
    parts.push(bytes.subarray(at, end));
    at = end + 1;
  }
  parts.push(bytes.subarray(at));
  return Buffer.concat(parts);
}
