// SHA-256 of a few bytes, for what is hashed at every block.
import crypto from 'node:crypto';

/** The one-shot hash needs no stream object. For a small input it costs half as much. */
export const sha256 = (input: string | Uint8Array, encoding: 'hex' | 'base64url'): string =>
  crypto.hash('sha256', input, encoding);
