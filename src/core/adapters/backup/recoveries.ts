// What generations say where hashes cannot: a recovery that loses blocks leaves a chain before it has made a block of
// its own, and it concerns the lanes of a fleet together. Pure.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { entriesOf } from '../../fleet/entries.js';
import { generationOf, losslessSince } from '../../format/generation.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { beginningOf, generationTime } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import type { Catalog } from './catalog.js';
import type { ChainNote } from './files.js';
import { headOf, type BackedChain } from './holdings.js';

const settingsOf = ({ config }: ChainNote) => parseConfiguration(config ?? '')?.settings;
const beganAtMs = (note: ChainNote): number => Number(generationTime(note.generation, settingsOf(note) ?? {}) / 1000n);

/** The last block that this generation has taken over. Infinity: that is not known. */
export function takenOverTo(note: ChainNote): Height {
  return beginningOf(note.generation, settingsOf(note)?.began)?.height ?? Infinity;
}

/** A recovery that may have lost blocks lies between the two. */
export function mayHaveLost(note: ChainNote, since: ChainNote | undefined): boolean {
  return since !== undefined && losslessSince(note.generation, settingsOf(note)?.lossless) > since.generation;
}

/** All that the backup has of the chain is from before such a recovery of another lane. */
function predates(chain: BackedChain, recovered: ChainNote): boolean {
  if (!mayHaveLost(recovered, chain.note)) return false;
  return Math.max(beganAtMs(chain.note!), chain.blocks.lastMs ?? 0) < beganAtMs(recovered);
}

/** The open lanes that no writer has saved since such a recovery of their fleet, although others were saved. */
export function lanesLeftBehind({ registry, chains }: Catalog): string[] {
  if (registry === undefined) return [];
  // A generation above the registry's is that of a lane which was recovered alone.
  const latestFirst = chains
    .flatMap(({ note }) => (note && note.generation <= generationOf(registry.cluster) ? [note] : []))
    .map((note) => ({ note, atMs: beganAtMs(note) }))
    .sort((a, b) => b.atMs - a.atMs);
  const recoveries = [...new Map(latestFirst.map(({ note }) => [note.generation, note])).values()];
  const entries = entriesOf(registry.entries);
  const newest = new Map(chains.map((chain) => [chain.lane, chain]));
  return [...newest.values()]
    .filter(({ lane }) => lane === DEFAULT_LANE || entries.get(lane)?.state === 'open')
    .filter((chain) => headOf(chain) > 0 && recoveries.some((note) => predates(chain, note)))
    .map(({ lane }) => lane);
}
