// The record of a chain's unfinished backfill. It names the first block for which it was written, and is invalid
// if the chain begins at another block.
import { parseObject } from '../../../core/net/http-answer.js';
import type { BackfillState } from '../../../core/ports/store-backfill.js';
import type { Height } from '../../../core/protocol/types.js';
import { META, readFirst, type ChainFile } from '../chain-file.js';

export function readBackfill(file: ChainFile): BackfillState | undefined {
  const record = file.meta.get(META.backfill);
  const { first, target, isSuspended, awaitsSource } = (record && parseObject(record)) ?? {};
  if (typeof target !== 'number' || first !== readFirst(file)) return undefined;
  return { target, isSuspended: isSuspended === true, ...(awaitsSource === true && { awaitsSource }) };
}

/** Call it in the transaction that records `first`. */
export function putBackfill({ meta }: ChainFile, first: Height, state: BackfillState | undefined): void {
  if (state === undefined) void meta.remove(META.backfill);
  else void meta.put(META.backfill, Buffer.from(JSON.stringify({ first, ...state })));
}
