// Checks the hashes and links of a store's blocks in short steps, and joins the results of consecutive steps. A
// sequencer does that for its own store, and `seq verify` for the directory of a stopped one. Pure.
import type { BlockCheck } from '../../ports/block-check.js';
import type { Block, Height } from '../../protocol/types.js';

/** The limits of one step, which keep it to about a millisecond. A step always includes one block. */
export const CHECK_STEP = { blocks: 128, bytes: 256 * 1024 };
const MAX_LISTED_DAMAGES = 20;

const UNREADABLE = 'the block is missing or does not match its hash';
const NOT_LINKED = 'the block does not link to the preceding block';

export interface CheckableStore {
  first(): Height;
  head(): { height: Height };
  /** Undefined for a block that is missing or does not match its hash. */
  get(height: Height): Block | undefined;
}

/** Checks the first blocks of `from`…`to` that the store should hold. */
export function checkStep(store: CheckableStore, from: Height, to: Height): BlockCheck {
  const { height } = store.head();
  const heightFrom = Math.max(from, store.first());
  const last = Math.min(to, height, heightFrom + CHECK_STEP.blocks - 1);
  let check = emptyCheck(height, heightFrom);
  for (let at = heightFrom, bytes = 0; at <= last && bytes < CHECK_STEP.bytes; at++) {
    const block = store.get(at);
    // Another process may trim the store during the step.
    if (block === undefined && at < store.first()) return joinChecks(check, emptyCheck(height, store.first()));
    bytes += block?.data.length ?? 0;
    const damages = block ? [] : [{ height: at, why: UNREADABLE }];
    const ends = { heightFrom: at, heightTo: at, parent: block?.parent ?? null, hash: block?.hash ?? null };
    check = joinChecks(check, { height, ...ends, damaged: damages.length, damages });
  }
  return check;
}

/** If the store was trimmed past `lower` between the two checks, the result begins with `upper`. */
export function joinChecks(lower: BlockCheck, upper: BlockCheck): BlockCheck {
  if (lower.heightTo < lower.heightFrom || upper.heightFrom !== lower.heightTo + 1) return upper;
  if (upper.heightTo < upper.heightFrom) return lower;
  const isLinked = lower.hash === null || upper.parent === null || upper.parent === lower.hash;
  const unlinked = isLinked ? [] : [{ height: upper.heightFrom, why: NOT_LINKED }];
  return {
    height: upper.height,
    heightFrom: lower.heightFrom,
    heightTo: upper.heightTo,
    parent: lower.parent,
    hash: upper.hash,
    damaged: lower.damaged + unlinked.length + upper.damaged,
    damages: [...lower.damages, ...unlinked, ...upper.damages].slice(0, MAX_LISTED_DAMAGES),
  };
}

function emptyCheck(height: Height, heightFrom: Height): BlockCheck {
  return { height, heightFrom, heightTo: heightFrom - 1, parent: null, hash: null, damaged: 0, damages: [] };
}
