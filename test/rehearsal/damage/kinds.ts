// The kinds of damage of docs/DIVERGENCE.md, as edits of a stream whose entries are given.
import { makeBlock } from '../../../src/core/format/chain/block.js';
import type { Entry } from '../../../src/core/protocol/types.js';
import type { Prng } from '../../sim/random.js';
import { ChainMaker } from '../../support/states/blocks.js';
import type { Edit } from './editors.js';

/** `restart`: the server restarts, with a dump or without its data. */
export type Kind = (entries: readonly Entry[], random: Prng) => (Edit | { is: 'restart'; hasDump: boolean })[];

const NO_ITEMS = new ChainMaker('c0ffee00c0ffee00').block([]).data;

/** The ends of a stream are drawn more often than the heights between them. */
function drawIndex({ length }: readonly Entry[], random: Prng): number {
  const last = Math.max(0, length - 1);
  return random.chance(0.3) ? random.pick([0, Math.max(0, last - 1), -1]) : random.int(0, last);
}

/** Another block after the first `length` entries. */
function rival(entries: readonly Entry[], length: number, epoch: number): Edit[] {
  const { height, hash, timestamp } = entries[length - 1]!;
  const block = makeBlock({ height: height + 1, parent: hash, timestamp: timestamp + 1, data: NO_ITEMS });
  return [{ is: 'rewrite', length, block: { ...block, epoch } }];
}

/** What a crash, a partition or a split brain leaves on a minority of the nodes. */
export const DIVERGENCES: Record<string, Kind> = {
  lag: (entries, random) => [{ is: 'rewrite', length: random.int(1, entries.length - 1) }],
  orphan: (entries) => {
    const length = entries.findLastIndex(({ epoch }) => epoch < entries.at(-1)!.epoch) + 1;
    return length === 0 ? [] : rival(entries, length, entries[length - 1]!.epoch);
  },
  pending: (entries) => rival(entries, entries.length, entries.at(-1)!.epoch),
  conflict: (entries) => rival(entries, entries.length - 1, entries.at(-1)!.epoch),
};

const corrupt =
  (field: 'data' | 'hash' | 'parent'): Kind =>
  (entries, random) => [{ is: 'corrupt', index: drawIndex(entries, random), field }];
const DELETE_NEWEST: Edit = { is: 'delete', index: -1, count: 1 };

/** What corruption, an edit by hand or a restart does to any node, at any time. */
export const DAMAGES: Record<string, Kind> = {
  'corrupt payload': corrupt('data'),
  'corrupt hash': corrupt('hash'),
  'corrupt parent': corrupt('parent'),
  hole: (entries, random) => [{ is: 'delete', index: drawIndex(entries, random), count: random.int(1, 2) }],
  'deleted head': () => [DELETE_NEWEST],
  trim: (entries, random) => [{ is: 'delete', index: 0, count: random.int(1, Math.max(1, entries.length)) }],
  'stray entry': () => [{ is: 'add stray' }],
  'deleted stray entry': () => [{ is: 'add stray' }, DELETE_NEWEST],
  'raised epoch': (_, random) => [{ is: 'raise epoch', by: random.int(1, 30) }],
  'deleted epoch': () => [{ is: 'delete epoch' }],
  'deleted record': () => [{ is: 'delete record' }],
  restart: (_, random) => [{ is: 'restart', hasDump: random.chance(0.5) }],
};
