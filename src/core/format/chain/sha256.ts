// SHA-256 of a few bytes, for what is hashed at every block.
import crypto from 'node:crypto';

/** The one-shot hash (from Node 20.12 on) needs no stream object. For a small input it costs half as much. */
export const sha256: (input: string | Uint8Array, encoding: 'hex' | 'base64url') => string =
  typeof crypto.hash === 'function'
    ? (input, encoding) => crypto.hash('sha256', input, encoding)
    : (input, encoding) => crypto.createHash('sha256').update(input).digest(encoding);
