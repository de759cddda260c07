// The check that a store or backup holds the chain that a command works on. Sequencer ids, lane names and heights
// repeat between clusters, so nothing that such a source says or lacks counts before this check.
import { SeqError } from '../errors/errors.js';
import { advice } from '../errors/steps.js';
import { familyOf } from '../format/chain/generation.js';
import { DEFAULT_LANE } from '../text/default-lane.js';

/** The two names that determine a genesis block. */
export interface ChainIdentity {
  /** The id that all generations of the chain share. */
  cluster: string;
  lane: string;
}

export interface ExpectedChain {
  lane: string;
  /** With or without a generation. Absent or empty if no node says it, and then a source of any cluster will do. */
  cluster?: string | undefined;
}

export interface ChainLocation {
  kind: 'store' | 'backup';
  /** The directory or the target. */
  path: string;
}

/** Throws STORE_FOREIGN or BACKUP_FOREIGN (76). */
export function requireExpectedChain(
  { kind, path }: ChainLocation,
  held: ChainIdentity,
  expected: ExpectedChain,
): void {
  const cluster = familyOf(expected.cluster ?? '');
  // Without a cluster, a source of a single lane needs no --lane.
  if (cluster === '' && (expected.lane === DEFAULT_LANE || expected.lane === held.lane)) return;
  if (held.cluster === cluster && held.lane === expected.lane) return;
  const wanted = describeChain({ cluster, lane: expected.lane });
  throw new SeqError({
    code: kind === 'store' ? 'STORE_FOREIGN' : 'BACKUP_FOREIGN',
    message: `the ${kind} in ${path} holds ${describeChain(held)}, not ${wanted}`,
    why: `a ${kind} of another chain says nothing about the blocks of this one`,
    changed: 'nothing',
    next: [advice(`point --${kind} to a ${kind} of ${wanted}, or leave it out`)],
  });
}

function describeChain({ cluster, lane }: ChainIdentity): string {
  const name = lane === DEFAULT_LANE ? 'the default lane' : `lane '${lane}'`;
  return cluster === '' ? name : `${name} of cluster ${cluster}`;
}
