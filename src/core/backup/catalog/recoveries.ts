// What generations say where hashes cannot: a recovery that loses blocks leaves a chain before it has made a block of
// its own, and it concerns the lanes of a fleet together. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { entriesOf } from '../../fleet/entries.js';
import { clusterIdOf, generationOf, losslessSince } from '../../format/chain/generation.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { beginningOf, generationTime } from '../../protocol/provenance.js';
import type { Height } from '../../protocol/types.js';
import type { Catalog } from './catalog.js';
import type { ChainNote } from '../layout/files.js';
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

/**
 * A generation above this one is that of a lane which was recovered alone. A writer that reads over HTTP saves no
 * registry, so the default lane may know better. Without any registry, each recovery may have been the fleet's.
 */
function fleetGeneration({ registry, chains }: Catalog): number {
  if (registry === undefined) return Infinity;
  const ofDefault = chains.findLast(({ lane }) => lane === DEFAULT_LANE)?.note?.generation ?? 0;
  return Math.max(generationOf(registry.cluster), ofDefault);
}

/** The open lanes that no writer has saved since such a recovery of their fleet, although others were saved. */
export function lanesLeftBehind(catalog: Catalog): string[] {
  const { registry, chains } = catalog;
  const generation = fleetGeneration(catalog);
  // Without a registry, only their cluster id shows that two lanes belong together.
  const fleetOf = (note: ChainNote | undefined) => note && clusterIdOf((registry ?? note).cluster);
  const latestFirst = chains
    .flatMap(({ note }) => (note && note.generation <= generation ? [note] : []))
    .map((note) => ({ note, atMs: beganAtMs(note) }))
    .sort((a, b) => b.atMs - a.atMs);
  const recoveries = [
    ...new Map(latestFirst.map(({ note }) => [`${fleetOf(note)} ${note.generation}`, note])).values(),
  ];
  const entries = registry && entriesOf(registry.entries);
  const newest = new Map(chains.map((chain) => [chain.lane, chain]));
  return [...newest.values()]
    .filter(({ lane }) => lane === DEFAULT_LANE || entries === undefined || entries.get(lane)?.state === 'open')
    .filter((chain) => headOf(chain) > 0)
    .filter((chain) => recoveries.some((note) => fleetOf(note) === fleetOf(chain.note) && predates(chain, note)))
    .map(({ lane }) => lane);
}
