import type { Holder } from './types.js';

/** The lowest epoch among the copies of a block. A higher one is that of a term which wrote the block again. */
export function firstEpochOf(holders: readonly Holder[]): Holder['epoch'] {
  const epochs = holders.flatMap(({ epoch }) => epoch ?? []);
  return epochs.length === 0 ? null : epochs.reduce((min, epoch) => (epoch < min ? epoch : min));
}
