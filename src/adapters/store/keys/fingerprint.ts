// The fingerprint of an idempotency key. The salt never leaves the store, so callers cannot choose colliding keys.
import crypto from 'node:crypto';

export const FINGERPRINT_BYTES = 12;

export const newSalt = (): string => crypto.randomBytes(12).toString('base64url');

export function writeFingerprint(out: Buffer, offset: number, salt: string, key: string): void {
  // One character for each byte is cheaper than a buffer.
  const digest = crypto.hash('sha256', salt + key, 'binary');
  for (let at = 0; at < FINGERPRINT_BYTES; at++) out[offset + at] = digest.charCodeAt(at);
}
