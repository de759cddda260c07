// Recognises the fork that forgotten stores cause when they recover a cluster by themselves (docs/PROTOCOL.md section
// 8, "A fork by forgotten stores"). An automatic recovery waits for every member that its stores know (I16). So if it
// has dropped blocks of a member, the stores that made it had been forgotten.
import type { Provenance } from './provenance.js';
import type { Height } from './types.js';

/** The chain on the nodes. */
export interface RunningChain extends Provenance {
  /** Only automatic recoveries lie between this generation and the running one. Release 0.3.0 recorded no time. */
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
