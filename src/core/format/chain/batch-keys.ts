// The keys that the lines of a batch get from its Idempotency-Key (docs/HTTP.md). Pure.
import { createHash } from 'node:crypto';

/** Stands for the number of the last line, so that a retry finds where the first attempt ended. */
export const LAST_LINE = '$';

/** `header` has the bytes of the Idempotency-Key as Latin-1. */
export function batchPrefix(header: string): string {
  return prefixOf(header, new Uint8Array(0));
}

/**
 * The prefix of the batches that 0.9.0 committed. It covers the body, so it recognises only a retry with the same
 * bytes.
 */
export function formerBatchPrefix(header: string, body: Uint8Array): string {
  return prefixOf(`${header}\n`, body);
}

/** The key that the last line, whose keys these are, would have in a longer batch. */
export function numberedKey(key: string, formerKey: string): string {
  return key.slice(0, -LAST_LINE.length) + formerKey.slice(formerKey.lastIndexOf(':') + 1);
}

function prefixOf(text: string, bytes: Uint8Array): string {
  return `b-${createHash('sha256').update(text, 'latin1').update(bytes).digest('hex').slice(0, 40)}:`;
}
