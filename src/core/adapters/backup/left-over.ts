// A copy that was taken beside a prune may have the rounds from before it and the record from after it, without the
// files into which those rounds were merged. Their blocks are there all the same, and the next prune merges them again.
import { missingHistoryOf, missingOf, type BackedChain } from './holdings.js';
import { addRange } from './ranges.js';
import type { RoundLog } from './round-log.js';
import type { RoundFile } from './rounds.js';

/** Counts the parts of such rounds as filed. They are read only where a chain lacks something. */
export async function countLeftOver(log: RoundLog, chains: readonly BackedChain[]): Promise<void> {
  const lacking = chains.filter((chain) => missingOf(chain).length + missingHistoryOf(chain).length > 0);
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
