// What every command needs that asks the members of a cluster, and the steps that only the lab can name.
import { START_EACH } from '../../core/errors/launch.js';
import { seq, type NextStep } from '../../core/errors/steps.js';
import type { SummarizeOptions } from '../../core/inspect/view/cluster-view.js';
import { labDirectory, readState } from '../../lab/state.js';
import { rowsOf, type ProcessRow } from '../../lab/status.js';
import { nextForProcesses } from '../present/lab.js';
import type { ClusterSettings } from '../cluster/settings.js';
import type { Cluster } from './open-cluster.js';
import { askingOf } from '../../core/nodes/discovery/found-cluster.js';

/**
 * In the lab the command that brings a process back is known: start it if it is dead, unpause it if it is paused.
 * Otherwise there is none.
 */
export function startCommands(settings: ClusterSettings): Pick<SummarizeOptions, 'startCommand' | 'startSequencers'> {
  if (settings.context !== 'lab') return {};
  return {
    startCommand: (nodeId) => nextForProcesses(labRows().filter((row) => row.name === nodeId))[0],
    startSequencers: (id) =>
      nextForProcesses(labRows().filter((row) => row.kind === 'sequencer' && (id === undefined || row.name === id))),
  };
}

/** All commands that judge the members name the same command for the same trouble. */
export function askOptions(cluster: Cluster) {
  return { ...askingOf(cluster), ...startCommands(cluster.settings), entry: cluster.entry };
}

/** A recovery ends the sequencers of the old generation. The lab knows how to start them. */
export function startAgain({ context }: ClusterSettings): NextStep {
  return context === 'lab' ? seq('lab up') : START_EACH;
}

/** [] where there is no lab. */
export function labRows(): ProcessRow[] {
  try {
    return rowsOf(readState(labDirectory()) ?? { processes: [] });
  } catch {
    // A record that cannot be read says nothing about the process. `seq lab status` reports the error.
    return [];
  }
}
