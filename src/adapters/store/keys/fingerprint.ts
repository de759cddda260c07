// The fingerprint of an idempotency key. The salt never leaves the store, so callers cannot choose colliding keys.
import crypto from 'node:crypto';

export const FINGERPRINT_BYTES = 12;

export const newSalt = (): string => crypto.randomBytes(12).toString('base64url');

/** Returns one character for each byte, which is cheaper than a buffer. `crypto.hash` needs Node.js 20.12. */
const sha256: (text: string) => string =
  typeof crypto.hash === 'function'
    ? (text) => crypto.hash('sha256', text, 'binary')
    : (text) => crypto.createHash('sha256').update(text).digest('binary');

export function writeFingerprint(out: Buffer, offset: number, salt: string, key: string): void {
  const digest = sha256(salt + key);
  for (let at = 0; at < FINGERPRINT_BYTES; at++) out[offset + at] = digest.charCodeAt(at);
}
