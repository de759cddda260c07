// Reads the last start of a store for `seq config validate`. Nothing in the record is executed, so a record that
// `seq run --again` would distrust, such as that of a unit's own user, is good enough here.
import { readRunRecordFile, runRecordPath } from '../../adapters/store/records/run-record-file.js';
import { isSystemError } from '../../core/base/missing-file.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { applyDrops } from '../run/again-drops.js';
import { parseRunRecord, type RunRecord } from '../run/run-record.js';
import type { PlannedStart } from '../run/start-checks.js';

/** Throws NO_LAST_START (78), because a start that is unknown has not been checked. */
export function readPlannedStart(dir: string): PlannedStart {
  const record = readRecord(dir);
  const lastStart = { ...applyDrops(record, [], {}), passwordCommands: new Map<string, string>() };
  const { configPath, cluster, s3Variables: env } = record;
  return { sources: { flags: { store: dir }, env, config: null, configPath, context: null, lastStart }, cluster };
}

function readRecord(dir: string): RunRecord {
  const unknown = (why: string, step: string): SeqError =>
    new SeqError({
      code: 'NO_LAST_START',
      message: `the last start of ${dir} cannot be checked`,
      why,
      changed: 'nothing',
      next: [advice(step)],
    });
  try {
    const stored = readRunRecordFile(dir);
    const record = stored && parseRunRecord(stored.content);
    if (record !== undefined) return record;
    const problem = stored === undefined ? 'does not exist' : 'is damaged, or was written by a later release';
    throw unknown(`${runRecordPath(dir)} ${problem}`, 'give --store the directory of a sequencer that has run');
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw unknown(error.message, 'run the command as root, or as the user who owns the store');
  }
}
