// What form a text has, and the lines of UTF-8 that --text makes of it, however the bytes arrive.
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import {
  asLines,
  describeForm,
  textForms,
  reportingForms,
  requireText,
  type TextForm,
} from '../../../../src/core/submit/text-form.js';

const LE = Buffer.from('\ufeffeins\r\nzwei 😀\r\n', 'utf16le');
const BE = Buffer.from(LE).swap16();
const MARK = Buffer.from([0xef, 0xbb, 0xbf]);

async function* parts(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}
async function all(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  const found: Buffer[] = [];
  for await (const chunk of chunks) found.push(chunk);
  return Buffer.concat(found);
}

const ROWS: [name: string, bytes: Buffer, forms: TextForm[], lines: Buffer][] = [
  ['a byte-order mark', Buffer.concat([MARK, Buffer.from('a\nb')]), ['byte-order-mark'], Buffer.from('a\nb')],
  ['both', Buffer.concat([MARK, Buffer.from('a\r\nb\r\n')]), ['byte-order-mark', 'crlf'], Buffer.from('a\nb\n')],
  ['CR LF', Buffer.from('a\r\n\r\nb'), ['crlf', 'blank-lines'], Buffer.from('a\n\nb')],
  ['CR alone', Buffer.from('a\rb\r\rc\r'), ['cr'], Buffer.from('a\nb\n\nc\n')],
  ['a line of spaces', Buffer.from('a\n \t \nb'), ['blank-lines'], Buffer.from('a\n \t \nb')],
  ['CR LF from the second line on', Buffer.from('a\nb \r\nc'), ['crlf'], Buffer.from('a\nb \nc')],
  ['a blank line at the beginning', Buffer.from('\na\n'), ['blank-lines'], Buffer.from('\na\n')],
  ['blank lines at the end', Buffer.from('a\nb\n\n\n'), ['blank-lines'], Buffer.from('a\nb\n\n\n')],
  ['a CR that ends nothing', Buffer.from('a\rb\nc\r'), [], Buffer.from('a\rb\nc\r')],
  ['UTF-8', Buffer.from('ä\nö\n'), [], Buffer.from('ä\nö\n')],
  ['bytes that are no UTF-8', Buffer.from([0xff, 0x0a, 0xe4, 0x0a]), [], Buffer.from([0xff, 0x0a, 0xe4, 0x0a])],
  ['zero bytes on both sides', Buffer.from([0, 0, 1, 0, 0, 0, 0x0a]), [], Buffer.from([0, 0, 1, 0, 0, 0, 0x0a])],
  ['one byte', Buffer.from('a'), [], Buffer.from('a')],
  ['nothing', Buffer.alloc(0), [], Buffer.alloc(0)],
];

describe.each([1, 2, 3, 7, 10_000])('text: in parts of %i bytes', (size) => {
  test.each(ROWS)('%s', async (_name, bytes, forms, lines) => {
    const seen: TextForm[] = [];
    expect(await all(reportingForms(parts(bytes, size), (form) => seen.push(form)))).toEqual(bytes);
    expect(seen).toEqual(forms);
    expect(await all(asLines(parts(bytes, size)))).toEqual(lines);
  });

  test.each<[string, Buffer, string | null]>([
    ['UTF-16LE', LE, 'eins\nzwei 😀\n'],
    ['UTF-16BE', BE, 'eins\nzwei 😀\n'],
    ['UTF-16 with CR alone', Buffer.from('\ufeffa\rb', 'utf16le'), 'a\nb'],
    ['UTF-16 without a NUL byte', Buffer.from('\ufeff語', 'utf16le'), '語'],
    ['UTF-16 without a mark', LE.subarray(2), null],
    ['UTF-32', Buffer.from('fffe0000610000000a000000', 'hex'), null],
    ['gzip', gzipSync('a\nb\n'), null],
  ])('%s → refused, unless --text can convert it', async (_name, bytes, lines) => {
    const refusal = { code: 'NOT_TEXT', changed: 'nothing' };
    await expect(requireText(parts(bytes, size))).rejects.toMatchObject(refusal);
    if (lines === null) await expect(requireText(asLines(parts(bytes, size)))).rejects.toMatchObject(refusal);
    else expect((await all(asLines(parts(bytes, size)))).toString()).toBe(lines);
  });

  test('a Latin-1 byte, and a NUL byte far from the start → text', async () => {
    const log = Buffer.from(`caf\xe9\n${'x\n'.repeat(4000)}\0\n`, 'latin1');
    await expect(requireText(parts(log, size))).resolves.toBeUndefined();
  });
});

test('text: each form is described, before the first byte is passed on', async () => {
  const order: string[] = [];
  for await (const chunk of reportingForms(parts(Buffer.from('eins\r\n'), 4), (form) => order.push(describeForm(form))))
    order.push(`${chunk.length}`);
  expect(order[0]).toContain('CR LF');
  expect(textForms(MARK).map(describeForm)[0]).toContain('byte-order mark');
});

test('text: UTF-16 that breaks off inside a character → NOT_TEXT', async () => {
  await expect(all(asLines(parts(Buffer.concat([LE, Buffer.from([0x3d, 0xd8])]), 5)))).rejects.toMatchObject({
    code: 'NOT_TEXT',
    exit: 65,
  });
});
