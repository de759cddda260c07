// What `seq verify` learns about one lane in one location. It keeps a few hashes, and never the blocks.
import type { Range } from '../backup/ranges.js';
import type { SeqError } from '../errors/errors.js';
import type { NextStep } from '../errors/steps.js';
import type { BackupFault } from '../format/node-records/copy-check.js';
import { StoreDamage } from '../ports/store-folder.js';
import type { Hash, Height } from '../protocol/types.js';

export interface Location {
  kind: 'nodes' | 'store' | 'backup';
  /** The id of a sequencer, the directory of a store, or the target of a backup. Empty for the nodes. */
  name: string;
}

export interface Problem {
  /** `unchecked`: there may be damage or not. */
  result: 'damaged' | 'unchecked';
  code: string;
  /** The lowest height that it concerns, if that is known. */
  height: Height | null;
  why: string;
  next: readonly NextStep[];
  backup?: BackupFault;
}

export interface LaneCopy {
  location: Location;
  /** Null if it stands for all lanes of the location, as when a backup cannot be opened. */
  lane: string | null;
  /** The heights that were read, in ascending order. Only a backup can have more than one range. */
  ranges: Range[];
  /** The hashes that the reading has shown, among them that of the last block of each range. */
  hashes: Map<Height, Hash>;
  /** Reads one more hash. Undefined if the location no longer has the block, or does not respond. */
  readHash?: (height: Height) => Promise<Hash | undefined>;
  problems: Problem[];
}

export function emptyCopy(location: Location, lane: string | null, ...problems: Problem[]): LaneCopy {
  return { location, lane, ranges: [], hashes: new Map(), problems };
}

export function describeLocation({ kind, name }: Location): string {
  return kind === 'nodes' ? 'the nodes' : `${kind} ${name}`.trim();
}

export function problemOf(error: SeqError): Problem {
  const result = error instanceof StoreDamage || error.code === 'BACKUP_DAMAGED' ? 'damaged' : 'unchecked';
  return { result, code: error.code, height: null, why: `${error.message}: ${error.why}`, next: error.steps };
}

export const isUnchecked = ({ problems }: LaneCopy): boolean => problems.some(({ result }) => result === 'unchecked');
export const isDamaged = ({ problems }: LaneCopy): boolean => problems.some(({ result }) => result === 'damaged');
