// Recognises the fork that a recovery from forgotten stores causes (docs/PROTOCOL.md section 8, "A fork by forgotten
// stores"). An automatic recovery, and a manual one with the risk `none`, reads every member that its stores know
// (I16). So if it has dropped blocks of a member, the stores that it read had been forgotten.
import type { AgreedSettings } from './configuration.js';
import type { Provenance } from './provenance.js';
import type { Height } from './types.js';

/** The chain on the nodes. */
export interface RunningChain extends Provenance {
  /** See `losslessStart`. */
  losslessSince: Provenance;
}

/** A store that holds other blocks than the running chain. */
export interface DifferingStore {
  /** It has read the roster, and is still a member. */
  isMember: boolean;
  provenance: Provenance | undefined;
  height: Height;
  /** Its head when it took its present identity. */
  inheritedHeight: Height;
}

/** The agreed setting `lossless-from`. Time 0 stands for any time, as in the first generation. */
export function losslessFromText({ generation, timeUs = '0' }: Provenance, last: number): string {
  return `${generation}-${last}:${generation === 1 ? 0 : timeUs}`;
}

/**
 * The oldest generation since which every recovery has read all stores on its roster. `automaticSince` is that of the
 * setting `lossless`, which some stored configurations have alone, or beside an outdated `lossless-from`.
 */
export function losslessStart(
  automaticSince: number,
  { losslessFrom = '' }: Pick<AgreedSettings, 'losslessFrom'>,
): Provenance {
  const [, from, to, timeUs] = /^(\d{1,10})-(\d{1,10}):(\d{1,19})$/.exec(losslessFrom) ?? [];
  const isConnected = Number(from) <= automaticSince && automaticSince <= Number(to);
  return isConnected ? { generation: Number(from), timeUs } : { generation: automaticSince };
}

/** False for a store that is merely stale or abandoned, which must never stop a lane. */
export function provesFork({ generation, timeUs, losslessSince }: RunningChain, store: DifferingStore): boolean {
  const { isMember, provenance, height, inheritedHeight } = store;
  // A copy, or a forgotten store that has joined again, did not take its blocks as this member.
  if (!isMember || height <= inheritedHeight || provenance?.timeUs === undefined) return false;
  // Otherwise an operator has recovered the running chain since, and has accepted the loss of these blocks.
  const isAfterOperator =
    provenance.generation >= losslessSince.generation && BigInt(provenance.timeUs) >= BigInt(losslessSince.timeUs ?? 0);
  // A chain that began later, as in a restore drill, was not dropped by the recovery of the running one.
  const isBeforeRecovery = losslessSince.generation < generation && BigInt(provenance.timeUs) < BigInt(timeUs ?? 0);
  return isAfterOperator && isBeforeRecovery;
}
