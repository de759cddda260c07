// The outputs of `seq backup`.
import {
  boolean,
  count,
  dateTime,
  derived,
  digits,
  fields,
  integer,
  list,
  oneOf,
  steps,
  text,
  type Outputs,
} from './declare.js';

const backupDamage = fields(
  {
    lane: text.describe("'' is the default lane"),
    heightFrom: digits.nullable(),
    heightTo: digits.nullable(),
    file: text.nullable(),
    why: text,
  },
  {
    snapshotHeight: digits,
    of: oneOf('history', 'round', 'lane').describe(
      'what is damaged, where it is no block, note or snapshot; a round belongs to all lanes',
    ),
  },
).describe('Blocks or files that a backup lacks, or that are damaged.');

const backedLane = fields(
  {
    lane: text.describe("'' is the default lane"),
    cluster: text.nullable(),
    height: digits,
    missingBlocks: count,
    files: count,
    bytes: count,
    heightFrom: digits.describe('the lowest block'),
  },
  {
    snapshots: list(fields({ id: text, height: digits, bytes: count.describe('The size of its files.') })).describe(
      'the newest first',
    ),
  },
).describe('What a backup holds of one lane.');

const backupRounds = fields({ files: count, bytes: count }).describe("The files that list the backup's runs.");

export const BACKUPS_OUTPUTS = {
  'backup.create': {
    draft: 2020,
    title: 'What was added to a backup: `data` of kind backup.create (null on failure)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'WARN', 'CRIT')),
        reason: derived(text),
        reasonCode: derived(text),
        target: text,
        asOf: dateTime.describe(
          'the backup has every block that the source had then, except in the lanes of `failures`',
        ),
        lanes: list(
          fields({
            lane: text.describe("'' is the default lane"),
            height: digits.describe("The backup has the source's chain up to here."),
            addedBlocks: count,
            addedBytes: count,
          }),
        ),
      },
      {
        snapshots: list(fields({ lane: text, height: digits, bytes: count })).describe('those that were added'),
        contents: list(
          fields({
            lane: text,
            held: list(fields({ heightFrom: digits, heightTo: digits })),
            prunedBelow: digits.describe('A prune has deleted the blocks below this height.'),
            begunAt: dateTime.nullable().describe('When the lane was first saved to this target.'),
          }),
        ).describe('the blocks that the backup holds of each lane in `lanes`'),
        failures: list(fields({ lane: text, code: text, why: text })).describe(
          'the lanes that are not saved; the verdict is then CRIT',
        ),
        hasPurgedData: boolean.describe('The target may still hold data of a purged lane, which a prune deletes.'),
        next: derived(steps),
        missing: list(backupDamage).describe('what the backup should hold, and neither it nor the source has'),
      },
    ).nullable(),
  },
  'backup.ls': {
    draft: 2020,
    title: 'What a backup holds: `data` of kind backup.ls (null on failure)',
    data: fields(
      { target: text, lanes: list(backedLane) },
      {
        layout: integer.min(1),
        rounds: backupRounds.describe(
          'the files that the lanes share; `files` and `bytes` of a lane count its own segments',
        ),
      },
    ).nullable(),
  },
  'backup.verify': {
    draft: 2020,
    title: 'What is damaged in a backup: `data` of kind backup.verify (null on failure)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'CRIT', 'UNKNOWN')),
        reason: derived(text),
        reasonCode: derived(text),
        target: text,
        lanes: list(backedLane),
        damages: list(backupDamage),
      },
      {
        next: derived(steps),
        layout: integer.min(1),
        rounds: backupRounds.describe(
          'the files that the lanes share; `files` and `bytes` of a lane count its own segments',
        ),
      },
    ).nullable(),
  },
  'backup.drill': {
    draft: 2020,
    title: 'What a drill has proved: `data` of kind backup.drill (null on failure)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'CRIT', 'UNKNOWN')),
        reason: derived(text),
        reasonCode: derived(text),
        target: text,
        proved: oneOf('chain', 'application')
          .nullable()
          .describe('`application` if the child was compared with the history too. Null if the drill stopped early.'),
        stoppedAt: oneOf('prepare', 'verify', 'restore', 'replay', 'recover', 'commit').nullable(),
        restoreMs: count.nullable().describe('How long the restore of the store took, without the other steps.'),
        reachesTo: dateTime.nullable().describe('The time of the newest restored block.'),
        lanes: list(
          fields({
            lane: text.describe("'' is the default lane"),
            heightFrom: digits,
            height: digits,
            reachesTo: dateTime.nullable().describe('The time of block `height`.'),
            compared: count.nullable().describe('Blocks that were compared with history. Null without a replay.'),
            result: oneOf('committed', 'needs-producer', 'removed', 'replay-failed', 'restored'),
          }),
        ),
        damages: list(backupDamage).describe('as in backup.verify'),
      },
      { next: derived(steps) },
    ).nullable(),
  },
  'backup.restore': {
    draft: 2020,
    title: 'The store that was made: `data` of kind backup.restore (null on failure)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'WARN', 'CRIT')),
        reason: derived(text),
        reasonCode: derived(text),
        target: text,
        store: text,
        lanes: list(
          fields(
            {
              lane: text.describe("'' is the default lane"),
              cluster: text,
              height: digits,
              heightFrom: digits.describe('the lowest block'),
            },
            { snapshotHeight: digits.nullable() },
          ),
        ),
      },
      { next: derived(steps) },
    ).nullable(),
  },
  'backup.prune': {
    draft: 2020,
    title: 'What was merged and given up: `data` of kind backup.prune (null on failure)',
    data: fields(
      {
        verdict: derived(oneOf('OK', 'WARN')),
        reason: derived(text),
        reasonCode: derived(text),
        target: text,
        dryRun: boolean,
        writtenFiles: count,
        writtenBytes: count,
        removedFiles: count.describe('in a dry run, an estimate'),
        removedBytes: count,
        lanes: list(
          fields({
            lane: text.describe("'' is the default lane"),
            heightFrom: digits.describe('the lowest block afterwards'),
            height: digits,
            expiredBlocks: count,
            expiredSnapshots: count,
            keptFor: oneOf('age', 'keys', 'snapshot', 'child', 'unknown-child', 'damage')
              .nullable()
              .describe('why the lowest block stays; null without --keep'),
          }),
        ),
      },
      {
        purgedLanes: integer.min(1).describe('how many purged lanes were deleted; absent if none, and in a dry run'),
        next: derived(steps),
      },
    ).nullable(),
  },
} satisfies Outputs;
