// Verifies a lane in one store, page by page. Where the pages come from is left to running-stores.ts and
// stopped-stores.ts.
import { SeqError } from '../errors/errors.js';
import type { NextStep } from '../errors/steps.js';
import { joinChecks } from '../format/chain/block-check.js';
import type { BlockCheck, StoreFault } from '../ports/block-check.js';
import { formatCount } from '../inspect/view/text/words.js';
import type { Hash, Height } from '../protocol/types.js';
import { emptyCopy, isUnchecked, problemOf, type LaneCopy, type Location, type Problem } from './lane-copy.js';

export interface StoreSource {
  location: Location;
  /** Checks the first blocks of `from`…`to`. Throws SeqError. */
  check(from: Height, to?: Height): Promise<BlockCheck>;
  /** Checks the store's files and the lane's snapshots. Throws SeqError. */
  checkStart(): Promise<Problem[]>;
  /** What to do about a damaged block. */
  cure: readonly NextStep[];
}

export interface BlockCounter {
  /** More blocks are to be read. */
  expect(blocks: number): void;
  advance(blocks: number): void;
}

/** A store is intact if it would start again and could lead, and if all its blocks are intact. */
export async function verifyStore(lane: string, source: StoreSource, counter: BlockCounter): Promise<LaneCopy> {
  const ofStart = await source.checkStart().catch((error: unknown) => {
    if (!(error instanceof SeqError)) throw error;
    return [problemOf(error)];
  });
  // LMDB trusts its pages, so reading the blocks of such a file could end a sequencer that still works.
  if (ofStart.some(({ result, code }) => result === 'damaged' && code === 'STORE_UNREADABLE'))
    return emptyCopy(source.location, lane, ...ofStart);
  const copy = await verifyBlocks(lane, source, counter);
  // A store that cannot be asked fails both checks for one reason.
  const added = isUnchecked(copy) ? ofStart.filter(({ result }) => result === 'damaged') : ofStart;
  return { ...copy, problems: [...added, ...copy.problems] };
}

export function problemOfFault({ code, height, why }: StoreFault, next: readonly NextStep[]): Problem {
  return { result: 'damaged', code, height, why, next };
}

/** It ends at the store's head of the first page, because a busy lane never stops growing. */
async function verifyBlocks(lane: string, source: StoreSource, counter: BlockCounter): Promise<LaneCopy> {
  const copy: LaneCopy = { ...emptyCopy(source.location, lane), readHash: (height) => readHash(source, height) };
  let check: BlockCheck | undefined;
  try {
    check = await source.check(1);
    const head = check.height;
    counter.expect(head - check.heightFrom + 1);
    counter.advance(check.heightTo - check.heightFrom + 1);
    while (check.heightTo < head) {
      const page = await source.check(check.heightTo + 1, head);
      if (page.heightTo <= check.heightTo) throw shrunk(head, page.height);
      counter.advance(Math.min(head, page.heightTo) - check.heightTo);
      check = joinChecks(check, page);
    }
  } catch (error) {
    if (!(error instanceof SeqError)) throw error;
    copy.problems.push(problemOf(error));
  }
  if (check === undefined || check.heightTo < check.heightFrom) return copy;
  const { heightFrom: from, heightTo: to, parent, hash, damaged, damages } = check;
  copy.ranges.push({ from, to });
  if (parent !== null) copy.hashes.set(from - 1, parent);
  if (hash !== null) copy.hashes.set(to, hash);
  const [first] = damages;
  if (first !== undefined) {
    const why = damaged > 1 ? `${first.why}; and ${formatCount(damaged - 1, 'more block')}` : first.why;
    copy.problems.unshift({ result: 'damaged', code: 'STORE_DAMAGED', height: first.height, why, next: source.cure });
  }
  return copy;
}

async function readHash(source: StoreSource, height: Height): Promise<Hash | undefined> {
  try {
    const { heightTo, hash } = await source.check(height, height);
    return heightTo === height ? (hash ?? undefined) : undefined;
  } catch (error) {
    if (error instanceof SeqError) return undefined;
    throw error;
  }
}

export function notChecked(message: string, why: string, next: readonly NextStep[]): SeqError {
  return new SeqError({ code: 'NOT_CHECKED', message, why, changed: 'nothing', next: [...next] });
}

function shrunk(before: Height, now: Height): SeqError {
  return notChecked('the store was replaced during the check', `its height fell from ${before} to ${now}`, []);
}
