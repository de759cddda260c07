// Decides whose purge marks a backup accepts (LIMITS.md). A drill has production's cluster id, and its blocks can
// continue production's idle lanes, so hashes do not tell the two apart. But a drill has been recovered onto other node
// addresses. A backup therefore records the addresses of the cluster that began it, and follows only their changes.
import type { RegistryCopy } from '../../ports/ports.js';
import { generationOf } from '../../format/chain/generation.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { generationBegun } from '../../protocol/provenance.js';
import type { ChainNote } from '../layout/files.js';

export interface Origin {
  generation: number;
  addresses: string[];
  /** The addresses are known to be of that generation. A recovered store still has the earlier ones for a moment. */
  isCurrent: boolean;
  /** Rises with each change. */
  version: number;
}

/** A source, or a backup that has not recorded its origin yet. */
interface ChainHolder {
  chains: readonly { note: ChainNote | undefined }[];
  registry: RegistryCopy | undefined;
}

function locate({ chains, registry }: ChainHolder): Omit<Origin, 'version'> {
  const notes = chains.flatMap(({ note }) => note ?? []);
  const generation = notes.reduce((max, note) => Math.max(max, note.generation), generationOf(registry?.cluster ?? ''));
  const configurations = notes.flatMap(({ config }) => parseConfiguration(config ?? '') ?? []);
  const latest = configurations.reduce((max, { settings }) => Math.max(max, generationBegun(settings)), 0);
  const addresses = configurations
    .filter(({ settings }) => generationBegun(settings) === latest)
    .flatMap(({ members }) => members.map(({ url }) => url));
  return { generation, addresses: [...new Set(addresses)].sort(), isCurrent: latest >= generation };
}

export function originOf(holder: ChainHolder): Origin {
  return { ...locate(holder), version: 1 };
}

/** The origin after a round from this source. Undefined: the source may belong to a copy of the cluster. */
export function followOrigin(origin: Origin, source: ChainHolder): Origin | undefined {
  const found = locate(source);
  const { generation, addresses, isCurrent } = found;
  const isSameGeneration = generation === Math.max(1, origin.generation);
  const sharesNode = isCurrent && addresses.some((address) => origin.addresses.includes(address));
  // Two recoveries can arrive at the same number. Generation 1 has had none, wherever its nodes have moved.
  const mayBeTwin = generation > 1 && isCurrent && origin.isCurrent;
  if (!sharesNode && (!isSameGeneration || mayBeTwin)) return undefined;
  const isUnchanged = isSameGeneration && origin.isCurrent && addresses.join() === origin.addresses.join();
  if (isUnchanged || !isCurrent || generation < origin.generation) return origin;
  return { ...found, version: origin.version + 1 };
}

export function laterOrigin(older: Origin | undefined, newer: Origin | undefined): Origin | undefined {
  return (newer?.version ?? 0) > (older?.version ?? 0) ? newer : older;
}
