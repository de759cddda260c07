// A copy that was taken beside a prune may have the rounds from before it and the record from after it, without the
// files into which those rounds were merged. Their blocks are there all the same, and the next prune merges them again.
import { floorOf } from '../layout/chain-state.js';
import { missingHistoryOf, missingOf, type BackedChain } from './holdings.js';
import { addRange, within } from '../ranges.js';
import type { RoundLog } from '../layout/round-log.js';
import type { RoundFile } from '../layout/rounds.js';

/** Counts the parts of such rounds as filed. They are read only if a chain lacks something or may have a surplus. */
export async function countLeftOver(
  log: RoundLog,
  chains: readonly BackedChain[],
  { findsSurplus }: { findsSurplus: boolean },
): Promise<void> {
  const lacking = chains.filter(
    (chain) => (findsSurplus && floorOf(chain) > 1) || missingOf(chain).length + missingHistoryOf(chain).length > 0,
  );
  if (lacking.length === 0 || !log.surveyed.hasLeftOver) return;
  const byFolder = new Map(lacking.map((chain) => [chain.folder, chain]));
  async function* files(): AsyncGenerator<RoundFile> {
    for await (const file of log.list()) {
      if (file.number >= log.record.keptFrom) return;
      if (file.parts > 0) yield file;
    }
  }
  for await (const { round } of log.read(files()))
    for (const part of typeof round === 'string' ? [] : round.parts) {
      const chain = byFolder.get(part.folder);
      if (chain === undefined) continue;
      addRange(chain.filed[part.track], part);
      chain.hasLeftOver = true;
    }
}

/**
 * The reverse copy has the record from before the prune, and a segment from after it. Blocks below a segment are
 * expected in segments, so those that only the rounds have are counted as filed, too.
 */
export async function countOvertaken(log: RoundLog, chains: readonly BackedChain[]): Promise<void> {
  const lacking = new Map(
    chains.flatMap((chain) => {
      const gap = within(missingOf(chain), 1, chain.blocks.filedTo).at(-1);
      return gap && log.record.chains.has(chain.folder) ? [[chain.folder, { chain, to: gap.to }] as const] : [];
    }),
  );
  if (lacking.size === 0) return;
  let lastNumber = Infinity;
  for await (const { file, round } of log.read(log.list(log.record.keptFrom))) {
    if (file.number > lastNumber) return;
    if (typeof round === 'string') continue;
    for (const part of round.parts) {
      const gap = lacking.get(part.folder);
      if (gap === undefined || part.track !== 'blocks' || part.from > gap.to) continue;
      addRange(gap.chain.filed.blocks, part);
      gap.chain.hasLeftOver = true;
    }
    const recorded = round.record().chains;
    if ([...lacking].every(([folder, { to }]) => (recorded.get(folder)?.blocks.last ?? 0) >= to))
      lastNumber = file.number;
  }
}
