// Encodes commands as the bytes of RESP2.
import type { Part } from '../wire/wire.js';

/** A part of what goes over the wire: text, or a payload that is not copied. */
export type Piece = string | Buffer;

/** One argument of a command as a bulk string. */
export function bulk(text: string): string {
  return `$${Buffer.byteLength(text)}\r\n${text}\r\n`;
}

/** As `bulk`, for text with one byte per character (digits, hashes). So no length must be measured. */
export function asciiBulk(part: string | number): string {
  const text = String(part);
  return `$${text.length}\r\n${text}\r\n`;
}

/** A whole command. Payloads stay where they are in memory. */
export function encoded(name: string, args: readonly Part[]): Piece[] {
  // One look at the whole text costs less than to measure each of a thousand arguments.
  const pieces = encodedBy((text) => text.length, name, args);
  return pieces.every((piece) => typeof piece !== 'string' || Buffer.byteLength(piece) === piece.length)
    ? pieces
    : encodedBy(Buffer.byteLength, name, args);
}

/** What stands between two arguments, by the length of the second. */
const between: string[] = new Array<string>(256);

function before(bytes: number): string {
  return bytes < between.length ? (between[bytes] ??= `\r\n$${bytes}\r\n`) : `\r\n$${bytes}\r\n`;
}

function encodedBy(bytesOf: (text: string) => number, name: string, args: readonly Part[]): Piece[] {
  const pieces: Piece[] = [];
  let text = `*${1 + args.length}${before(name.length)}${name}`;
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at]!;
    if (typeof arg !== 'object') {
      const part = String(arg);
      text = text + before(bytesOf(part)) + part;
    } else {
      pieces.push(text + before(arg.length), arg);
      text = '';
    }
  }
  pieces.push(`${text}\r\n`);
  return pieces;
}
