// Findings about settings that a first start refuses, but that a sequencer with existing data tolerates. Pure.
import { advice } from '../../../errors/steps.js';
import type { SequencerRow } from '../sequencers/presence.js';
import { aboutSequencer, observed, type Declarations, type Observation, type Topic } from './topic.js';

const MISCONFIGURED = {
  kind: 'service',
  severity: 'WARN',
  check: 'leader',
  alert: { runbook: 'A misconfigured sequencer' },
} as const;

const FINDINGS = {
  STORE_VOLATILE: {
    ...MISCONFIGURED,
    explanation: {
      meaning:
        "A store is in memory or in a container's own layer, so a reboot or a new container deletes it. It counts " +
        'as no copy. A new store or backup is refused in such a place.',
      causes: ['the directory is on a tmpfs, as /tmp often is', 'the container has no volume at that path'],
      todo: [
        'stop the sequencer, copy the whole directory to a disk or a volume, start it there, and forget the original',
        'if the items may be lost, set --volatile-store to warn, or to ignore, which also ends the finding',
      ],
    },
  },
  BACKUP_MISPLACED: {
    ...MISCONFIGURED,
    explanation: {
      meaning:
        'A sequencer backs up to a local directory that is temporary, or whose name looks like a mistyped remote ' +
        'target.',
      causes: ['the target is spelled as in s3:BUCKET or HOST:PATH', "it is in memory or in a container's own layer"],
      todo: [
        'copy the directory to the intended place, and restart the sequencer with that --backup',
        'if a local directory of that name is meant, write it as ./NAME',
      ],
    },
  },
  RETENTION_IGNORED: {
    ...MISCONFIGURED,
    explanation: {
      meaning: 'A sequencer deletes no old blocks, because its --keep or --backup-keep has two possible meanings.',
      causes: ['0 can mean "no limit" or "nothing"', '6m can mean minutes or months'],
      todo: ['restart it with an unambiguous value, such as 180d or 360s, or with --backup-keep all'],
    },
  },
} satisfies Declarations;

export const DATA_SETTINGS: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) =>
    facts.sequencers.flatMap((one) => (one.alive ? observe(one).map((found) => aboutSequencer(one.id, found)) : [])),
};

function observe({ id, storeVolatile, backupMisplaced, ignoredRetention }: SequencerRow): Observation[] {
  const found: Observation[] = [];
  if (storeVolatile) {
    const reason = [`the store of ${id} is in memory or in a container's own layer`, 'it counts as no copy'];
    const move = advice(`stop ${id}, copy its store to a disk or a volume, start it there, and forget the original`);
    found.push(observed('STORE_VOLATILE', reason, [], [move]));
  }
  if (backupMisplaced) {
    const move = advice(`copy the backup to the intended place, and restart ${id} with that --backup`);
    found.push(observed('BACKUP_MISPLACED', [`the backup of ${id} is misplaced`, backupMisplaced], [], [move]));
  }
  if (ignoredRetention) {
    const reason = [`${id} keeps every block, because its retention is ambiguous`, ignoredRetention];
    found.push(observed('RETENTION_IGNORED', reason, [], [advice(`restart ${id} with the unambiguous spelling`)]));
  }
  return found;
}
