// Detects the encoding and line ends of a text input. Editors and other systems write UTF-16, a byte-order mark, CRLF
// or CR. The bytes are sequenced unchanged, because they are the sender's data. But the user is warned before the first
// item is sent, and `--text` converts the input to UTF-8 lines.
import { TextDecoder } from 'node:util';
import { advice, blank, program } from '../errors/steps.js';
import { SeqError } from '../errors/errors.js';

/** What was found in the first bytes. CR LF and blank lines are looked for everywhere. */
export type TextForm = 'utf-16le' | 'utf-16be' | 'byte-order-mark' | 'crlf' | 'cr' | 'blank-lines';

const BYTE_ORDER_MARK = Buffer.from([0xef, 0xbb, 0xbf]);
const CR = 0x0d;
const LF = 0x0a;
/** Enough to see how the text is written. */
const START_BYTES = 4096;

/** Empty: lines of bytes that need nothing. UTF-16 is reported alone, because nothing else can be seen in it. */
export function textForms(start: Buffer): TextForm[] {
  const wide = utf16Of(start);
  if (wide !== null) return [wide];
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

/** By its byte-order mark. Without one: ASCII has a zero byte beside each character, always on the same side. */
function utf16Of(start: Buffer): 'utf-16le' | 'utf-16be' | null {
  if (start[0] === 0xff && start[1] === 0xfe) return 'utf-16le';
  if (start[0] === 0xfe && start[1] === 0xff) return 'utf-16be';
  const pairs = Math.min(start.length, START_BYTES) >> 1;
  if (pairs < 2) return null;
  const zeros = [0, 0];
  for (let at = 0; at < pairs * 2; at += 1) if (start[at] === 0) zeros[at & 1] = (zeros[at & 1] as number) + 1;
  const [first, second] = zeros as [number, number];
  // A zero byte on the other side is rare, but real: U+0100, or half of an emoji.
  if (second * 2 > pairs && first * 8 < second) return 'utf-16le';
  if (first * 2 > pairs && second * 8 < first) return 'utf-16be';
  return null;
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
    case 'utf-16le':
    case 'utf-16be':
      return 'the input is UTF-16, so lines are split in the middle of characters and contain zero bytes';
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
        const wide = utf16Of(chunk);
        if (wide !== null) decoder = new TextDecoder(wide, { fatal: true });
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
      next: [
        advice('omit --text to sequence the bytes unchanged'),
        program('iconv', '-f', 'UTF-16', '-t', 'UTF-8', blank('FILE')),
      ],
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
