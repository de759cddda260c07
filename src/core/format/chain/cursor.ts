// A cursor names one item of one chain: its height, its index, and the hash of its block. The hash is what a position
// lacks: after a recovery that left out blocks, the same height and index belong to another item. Callers treat the
// text as opaque. Its first field is the version of the format.
import { SeqError } from '../../errors/errors.js';
import { advice } from '../../errors/steps.js';
import type { Hash, Height } from '../../protocol/types.js';

export interface Cursor {
  height: Height;
  index: number;
  hash: Hash;
}

const FORM = /^c1-([1-9]\d{0,15})-(0|[1-9]\d{0,9})-([0-9a-f]{64})$/;

export function cursorText(block: { height: Height; hash: Hash }, index: number): string {
  return `c1-${block.height}-${index}-${block.hash}`;
}

/** The cursor, or a phrase that says why the text is none. Space around it, as from a file, does not count. */
export function parseCursor(text: string): Cursor | string {
  const [, height, index, hash] = FORM.exec(text.trim()) ?? [];
  if (hash !== undefined && Number.isSafeInteger(Number(height)))
    return { height: Number(height), index: Number(index), hash };
  const version = /^\s*c(\d{1,4})-/.exec(text)?.[1];
  return Number(version) > 1 ? `is a cursor of format ${version}, written by a newer release` : 'is not a cursor';
}

/** `found`: what the confirmed chain has in place of the cursor's block. Only proof may lead here, never a lag. */
export function cursorLost(
  cursor: Pick<Cursor, 'height' | 'hash'>,
  found: { hash: Hash } | { head: Height },
): SeqError {
  const instead =
    'head' in found ? `ends at block ${found.head}` : `has block ${found.hash.slice(0, 12)}… at that height`;
  return new SeqError({
    code: 'CURSOR_LOST',
    message: `the cursor points to block ${cursor.height} (${cursor.hash.slice(0, 12)}…), but the chain ${instead}`,
    why: 'a recovery or a restore discarded that block, or the cursor belongs to another cluster or lane',
    changed: 'nothing',
    next: [
      advice('check that the cluster and the lane are the ones that the cursor came from'),
      advice(
        'undo what your application did with the lost items, then resume from an older cursor or from ' +
          'the first block',
      ),
    ],
  });
}

/** A reader's start that is further above the head than this is taken for a mistake, and is not waited for. */
export const MOST_AHEAD = 10_000;
