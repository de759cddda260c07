// Findings about a sequencer that cannot start the processes that work for it. Pure.
import { advice, restartRunning } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  TASK_LIMIT: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning:
        "In the last minute, a sequencer's child, backup or I/O process failed while its limit of tasks had no room " +
        'for another process. Linux counts each thread as a task.',
      causes: ['ulimit -u, TasksMax or the pids limit of the container is too low', 'other processes share the limit'],
      todo: ['allow at least 100 tasks, and more for a child with many threads'],
    },
  },
  PROGRAM_REPLACED: {
    kind: 'service',
    severity: 'WARN',
    check: 'leader',
    alert: { runbook: 'A misconfigured sequencer' },
    explanation: {
      meaning:
        'The files from which a sequencer was started were replaced or removed. It keeps running, but what it ' +
        'starts or loads from now on may fail, such as a backup process.',
      causes: ['seq or Node.js was upgraded, and the sequencer was not restarted'],
      todo: ['restart the sequencers one at a time'],
    },
  },
} satisfies Declarations;

export const OWN_PROCESSES: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule({ facts }) {
    const running = facts.sequencers.filter((one) => one.alive);
    const areAllShort = running.every((one) => one.taskShortage);
    return running.flatMap((one) => [...taskLimit(one, areAllShort), ...programReplaced(one)]);
  },
};

/** A cause explains the findings of every sequencer, so it is claimed only if it applies to all. */
function taskLimit({ id, taskShortage }: SequencerRow, areAllShort: boolean): Observation[] {
  if (!taskShortage) return [];
  const raise = advice(`raise the limit of tasks of ${id} (ulimit -u, TasksMax or the pids limit of its container)`);
  const found = observed('TASK_LIMIT', [`${id} has no room to start a process`, taskShortage], [], [raise]);
  const explains = ['PRODUCER_FAILED', 'PRODUCER_UNAVAILABLE', 'BACKUP_BEHIND'] as const;
  return [aboutSequencer(id, areAllShort ? { ...found, explains } : found)];
}

function programReplaced({ id, replacedProgram }: SequencerRow): Observation[] {
  if (!replacedProgram) return [];
  const reason = [`${replacedProgram} was replaced while ${id} ran`, 'its backup and I/O processes may fail to start'];
  return [aboutSequencer(id, observed('PROGRAM_REPLACED', reason, [], [restartRunning(id, `restart ${id}`)]))];
}
