// Keeps the record of each start in the store, and reads it for `seq run --again`.
import { resolve } from 'node:path';
import {
  readRunRecordFile,
  removeRunRecordFile,
  runRecordPath,
  writeRunRecordFile,
  type Distrust,
  type StoredRunRecord,
} from '../../adapters/store/records/run-record-file.js';
import { SeqError } from '../../core/errors/errors.js';
import { startStep, type Launch } from '../../core/errors/launch.js';
import type { HostLog } from '../../core/ports/log.js';
import { isSystemError, mayExist } from '../../core/base/missing-file.js';
import { nextFormerIds, nextHistory, type RunHistory } from '../../core/base/run-history.js';
import { commandLine, flagWords } from '../../core/errors/step-lines.js';
import { advice, seq, type NextStep } from '../../core/errors/steps.js';
import { readConfig } from '../config/file.js';
import { setting, type Sources } from '../config/settings.js';
import { repeatStart, type RepeatedStart } from '../run/again.js';
import { detectLaunch, readProcessContext } from '../run/launch.js';
import {
  parseRunRecord,
  REMEMBERED_SETTINGS,
  RUN_RECORD_FORMAT,
  serializeRunRecord,
  type RunRecord,
} from '../run/run-record.js';
import { runIdentity, type RunSettings } from '../run/settings.js';
import { usageError } from '../support/terminal/failure.js';
import type { SettingName } from '../support/flags/settings-table.js';

export interface RunRecords {
  read(dir: string): StoredRunRecord | undefined;
  write(dir: string, content: unknown): void;
  remove?(dir: string): void;
  /** How this process was started. Absent: as a plain command. */
  launch?(host: string, store: string): Launch;
}

/** Call it before the service manager's variables are removed from the environment. */
export function runRecordsOnDisk(): RunRecords {
  const context = readProcessContext();
  return {
    read: readRunRecordFile,
    write: writeRunRecordFile,
    remove: removeRunRecordFile,
    launch: (host, store) => detectLaunch(context, host, store),
  };
}

export interface RememberedStart {
  history: RunHistory;
  launch: Launch;
  /** Call it once the sequencer serves, so that a refused start does not replace the record. Never throws. */
  save(): void;
  /** Puts back the record that `save` has replaced. Never throws. */
  revert(): void;
}

/** A process that ends later has been in service, and the record before it may have weaker guards. */
const LATE_REFUSAL_MS = 60_000;

/** Whether the error refuses the settings of a start, by a check that ends only after the sequencer serves. */
export function isLateRefusal(error: unknown, uptimeMs: number): boolean {
  const code = error instanceof SeqError ? error.code : undefined;
  const isRefusal = code === 'DUPLICATE_ID' || code === 'SETTINGS_DIFFER' || code === 'LANE_NOT_SERVED';
  return isRefusal && uptimeMs < LATE_REFUSAL_MS;
}

/** The settings whose loss stops backups, fails callers or removes a guard. */
const NAMED_WHEN_LOST = /^(child|backup|group|lanes|http|http-(token-file|cert|client-ca|ca))$/;

export function rememberStart(
  dir: string,
  settings: RunSettings,
  { records, nowMs, log }: { records: RunRecords | undefined; nowMs: number; log: Pick<HostLog, 'line'> },
): RememberedStart {
  const warn = (text: string): void => log.line('warn', text, { event: 'settings' });
  const { settings: given, ...description } = settings.description;
  const store = resolve(dir);
  const { hostname: host } = settings;
  const previous = readPrevious(records, dir, warn);
  const history = nextHistory(previous?.history, given, nowMs, settings.intended);
  if (previous) history.formerIds = nextFormerIds(previous.history, previous.id, settings.id, nowMs);
  const hint = given['restart-hint'];
  const launch: Launch = hint
    ? { host, by: 'supervisor', hint }
    : (records?.launch?.(host, store) ?? { host, by: 'command', store });
  let isSaved = false;
  return {
    history,
    launch,
    save() {
      const lost = history.lost.filter(({ name }) => NAMED_WHEN_LOST.test(name) && given[name] === undefined);
      const named = lost.map(({ name, value }) => (name === 'child' ? 'a child process' : `--${name} ${value}`));
      if (named.length > 0) warn(`this start lacks what an earlier one had: ${[...new Set(named)].join(', ')}`);
      try {
        records?.write(dir, serializeRunRecord({ format: RUN_RECORD_FORMAT, history, launch, ...description }));
        isSaved = true;
      } catch (error) {
        warn(`cannot record this start, so --again will not repeat it: ${(error as Error).message}`);
      }
    },
    revert() {
      if (!isSaved) return;
      try {
        // Writing a distrusted record again would make it trusted.
        if (previous === undefined || previous.distrust !== undefined) records?.remove?.(dir);
        else records?.write(dir, previous.content);
      } catch (error) {
        warn(`cannot restore the record of the last accepted start: ${(error as Error).message}`);
      }
    },
  };
}

/** A copy starts with no history. A new container or a new owner keeps it, because it is never executed. */
function readPrevious(
  records: RunRecords | undefined,
  dir: string,
  warn: (text: string) => void,
): (StoredRunRecord & { history: RunHistory; id: string | undefined }) | undefined {
  try {
    const stored = records?.read(dir);
    if (stored === undefined || stored.distrust === 'copy') return undefined;
    const { history, launch } = parseRunRecord(stored.content) ?? {};
    if (history === undefined) warn(`${runRecordPath(dir)} is damaged or from a later release, and will be replaced`);
    return history && { ...stored, history, id: history.settings['id'] ?? launch?.host };
  } catch (error) {
    warn(`cannot compare this start with the last one: ${(error as Error).message}`);
    return undefined;
  }
}

const NOT_INHERITED = 'a copy must not inherit the nodes, peers and backup of the original';
const DISTRUST_TEXTS: Record<Distrust, string> = {
  copy: `it is a copy of a store, and ${NOT_INHERITED}`,
  clone: `it was last run on another host or disk, and ${NOT_INHERITED}`,
  'other-user': 'it was last run by another user, and only that user may execute what the record names',
  exposed: 'other users have access to the record, which names a command to execute',
};

/** The settings for `--again`, and the line that tells what they are. Throws NO_LAST_START (78). */
export async function loadLastStart(
  sources: Sources,
  dropped: readonly SettingName[] = [],
): Promise<RepeatedStart & { summary: string }> {
  const dir = findStore(sources);
  const record = readTrusted(dir);
  // Only a password command needs the file, and its absence is reported as such.
  const config = await readConfig(record.configPath, false).catch(() => null);
  const start = await repeatStart(sources, { dir, record, config, dropped });
  const { startedAtMs } = record.history;
  const { settings } = start.sources.lastStart!;
  const repeated = Object.entries(settings).filter(([name]) => name !== 'child' && sources.flags[name] === undefined);
  const flags = commandLine(
    flagWords(Object.fromEntries(repeated.map(([name, text]) => [name, text === 'true' || text]))),
  );
  const summary = `repeating the start of ${new Date(startedAtMs).toISOString()}: ${flags.text || 'default settings'}`;
  return { ...start, summary };
}

function findStore(sources: Sources): string {
  const named = setting(sources, 'store').value;
  if (named !== '') return named;
  const { id, formerStores } = runIdentity(sources);
  const stores = formerStores().filter((dir) => mayExist(runRecordPath(dir)));
  if (stores.length === 1) return stores[0]!;
  const count = stores.length === 0 ? 'no' : 'more than one';
  throw usageError(
    `--again needs --store, because ${id} has ${count} default store with a record`,
    stores.length === 0
      ? [advice("add --store with the directory of the sequencer's store")]
      : stores.map((store) => advice('for this store', seq('run', { again: true, store }))),
  );
}

function readTrusted(dir: string): RunRecord {
  const refusal = (why: string, ...first: NextStep[]): SeqError =>
    new SeqError({
      code: 'NO_LAST_START',
      message: `the last start of ${dir} cannot be repeated`,
      why,
      changed: 'nothing',
      next: [...first, advice('start the sequencer once with all of its flags, and without --again')],
    });
  let stored: StoredRunRecord | undefined;
  try {
    stored = readRunRecordFile(dir);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw refusal(error.message, advice('run the command as the user who owns the store'));
  }
  if (stored === undefined)
    throw refusal(
      'it has no record: it is new, restored or not mounted, only a release before 0.7.0 has run it, ' +
        'or the path is wrong',
    );
  const record = parseRunRecord(stored.content);
  if (stored.distrust !== undefined) {
    const { launch, history } = record ?? {};
    const isOfUnit = stored.distrust === 'other-user' && launch?.by === 'systemd';
    throw refusal(
      DISTRUST_TEXTS[stored.distrust],
      ...(isOfUnit ? [startStep(history?.settings['id'] ?? 'it', launch)] : []),
    );
  }
  if (record === undefined) throw refusal(`${runRecordPath(dir)} is damaged, or was written by a later release`);
  // Such a setting may be a guard.
  const unknown = Object.keys(record.history.settings).filter(
    (name) => ![...REMEMBERED_SETTINGS, 'child'].includes(name),
  );
  if (unknown.length > 0) throw refusal(`a later release ran it with --${unknown.join(', --')}, which this one lacks`);
  return record;
}
