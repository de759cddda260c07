// How far the sequencers of a lane say that a backup reaches. The files cannot show that their newest ones are gone, so
// only the writers can tell a complete backup from one that was rolled back. Pure.
import type { ClusterView } from '../inspect/view/cluster-view.js';
import type { Height } from '../protocol/types.js';
import { hasStopped } from './running-stores.js';

export interface BackupWriter {
  id: string;
  /** As the sequencer names it. */
  target: string;
  isRunning: boolean;
  /** 0 if it does not say. The heartbeat of a stopped sequencer is older than its last round. */
  savedTo: Height;
}

export interface ExpectedReach {
  /** A backup that ends below this height has lost files. */
  savedTo: Height;
  /** Writers that do not say how far they got. They may have saved any committed block. */
  silentWriters: string[];
}

export function backupWriters({ sequencers, absent }: ClusterView): BackupWriter[] {
  const present = sequencers.map((row) => ({
    ...row,
    isRunning: !hasStopped(row),
    savedTo: row.backup?.saved?.heightTo ?? 0,
  }));
  // A process with `runsWith` has left the lane to others.
  const gone = absent.flatMap((row) => (row.runsWith === undefined ? { ...row, isRunning: false, savedTo: 0 } : []));
  return [...present, ...gone].flatMap(({ id, summary, isRunning, savedTo }) => {
    const target = summary?.settings['backup'];
    return target === undefined ? [] : { id, target, isRunning, savedTo };
  });
}

/** `marks`: what the `--store` directories have noted of this backup, each with the writers that it belongs to. */
export function expectedReach(
  writers: readonly BackupWriter[],
  marks: readonly { savedTo: Height; ids: readonly string[] }[],
): ExpectedReach {
  // The lowest, because one path may be a different directory on each host.
  const lowest = (all: readonly { savedTo: Height }[]): Height => {
    const heights = all.map(({ savedTo }) => savedTo).filter(Boolean);
    return heights.length > 0 ? Math.min(...heights) : 0;
  };
  const ofRunning = lowest(writers.filter(({ isRunning }) => isRunning));
  if (ofRunning > 0) return { savedTo: ofRunning, silentWriters: [] };
  const silent = writers.filter(({ id, isRunning }) => !isRunning && !marks.some(({ ids }) => ids.includes(id)));
  return { savedTo: Math.max(lowest(writers), lowest(marks)), silentWriters: silent.map(({ id }) => id) };
}
