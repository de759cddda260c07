// `seq run --backup`: keeps `seq backup create --watch` running on this sequencer's store. It is a process of its own,
// at a low priority, so that compressing, a hung disk or a slow bucket is never in the way of a commit.
import type { ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { createInterface } from 'node:readline';
import { parseObject } from '../../core/net/http-answer.js';
import { spawnHelper } from '../../adapters/isolation/helper-process.js';
import { lowerPriority } from '../support/process/low-priority.js';
import { noteProcessFailure } from '../../core/base/task-limit.js';
import type { SeqLog } from '../../adapters/log/log.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import { systemClock } from '../../core/base/system-clock.js';
import { SELF } from '../../lab/plan.js';
import { BackupReader } from '../../core/backup/read/backed-blocks.js';
import { laneName } from '../../core/backup/errors.js';
import { namesText } from '../../core/text/names-text.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import { ProgressLog } from '../../core/base/progress-log.js';
import type { ReportProgress } from '../../core/text/progress.js';
import type { BackedBlocks, BackupReport } from '../../core/ports/trimmed.js';
import type { BackupTarget } from '../../core/backup/target.js';
import { PruneSchedule, type FinishedRound } from '../../core/backup/prune/prune-schedule.js';
import { union, without, type Range } from '../../core/backup/ranges.js';
import { acceptLoss, afterRound, NOTHING_SAVED, type SavedRanges } from '../../core/backup/save/saved-ranges.js';
import { formatSize } from '../../core/text/units.js';
import { EARLY_ROUND_SIGNAL, LAST_ROUND_MESSAGE } from '../support/process/early-round.js';
import {
  EXPECTS_FILES_VARIABLE,
  STORE_VARIABLE,
  SUPERVISED_VARIABLE,
  type ProgressMessage,
  type SupervisedMessage,
} from '../support/process/supervisor.js';
import { BackupMark } from './backup-mark.js';
import type { BackupSettings } from './settings.js';

/** A backup is behind after this many rounds without a success, and never before this time. */
const BEHIND = { rounds: 3, leastMs: 10_000 };
/** By then the host has opened its first lanes. */
const FIRST_ROUND_MS = 2000;
/** A child that has ended is started again with the next round, or after this time. The child paces its own rounds. */
const MOST_RESTART_MS = 3_600_000;
/** The time from the end of a round to an early one. */
const MIN_PAUSE_MS = { afterSuccess: 1000, afterFailure: 10_000 };
/** A round that has been silent for this long is unresponsive. The first one includes the start of its process. */
const UNRESPONSIVE_MS = { laterRound: 3000, firstRound: 10_000 };
/** The first failure may be that of an earlier round, and a signal to the process group also ends the child. */
const MAX_LAST_ROUND_FAILURES = 3;
const LAG_EVERY_MS = 1000;
const MOST_REASON_CHARACTERS = 200;

/** One line of a child. */
interface Envelope<Data> {
  data?: Data | null;
  warnings?: string[];
  error?: { code: string; message: string; why: string; retryable?: boolean } | null;
}

interface Heights {
  heightFrom: string | null;
  heightTo: string | null;
}

interface Saved {
  asOf: string;
  lanes: { lane: string; height: string; addedBlocks: number }[];
  contents?: { lane: string; held: Heights[]; prunedBelow: string; begunAt: string | null }[];
  missing?: (Heights & { lane: string; snapshotHeight?: string | null })[];
  failures?: { lane: string; code: string; why: string }[];
  hasPurgedData?: boolean;
}

type Round = Envelope<Saved>;

interface Pruned {
  removedFiles: number;
  removedBytes: number;
  writtenFiles: number;
  lanes: { expiredBlocks: number | string }[];
}

export interface LastRound {
  /** By lane of this process: the backup is known to have the chain up to here. */
  savedTo: ReadonlyMap<string, number>;
  /** Why the backup may lack blocks of the store. */
  failure: string;
}

interface BackupHost {
  dir: string;
  facts: HostFacts;
  log: Pick<SeqLog, 'line'>;
  openTarget(name: string, signal: AbortSignal, onClose: (close: () => unknown) => void): Promise<BackupTarget>;
  /** The store's chains that a recovery has given up. Undefined if the nodes do not respond. */
  findAbandonedChains?(): Promise<ClusterIdentity[] | undefined>;
}

/** Keeps `backupLagMs` and `backupBehind` up to date in the facts of the presence records. */
export class RunningBackup {
  private readonly startedAtMs = systemClock.wall();
  private child: ChildProcess | undefined;
  /** The backup has everything that the store had at this time. Before any success: the first start. */
  private asOfMs: number;
  private readonly mark: BackupMark;
  private failure = '';
  private failedAt = 0;
  /** What the previous process has left in the mark, until a round of this one ends. */
  private earlierFailure: string;
  /** The last round found a lane foreign. No later one will mend that, so it is reported at once. */
  private isForeign = false;
  /** What the backup has lost, and this store cannot put back. */
  private lacks: string | undefined;
  private pruner: ChildProcess | undefined;
  private readonly prunes: PruneSchedule;
  /** Why the last prune has failed, or ''. */
  private pruneFailure = '';
  /** The lanes that this process has opened. */
  private readonly lanes = new Set<string>();
  /** When the child counts as unresponsive unless it reports, by the monotonic clock. */
  private unresponsiveAt = Infinity;
  /** Emits `outcome` when a round has succeeded or failed, or the child has ended. */
  private readonly rounds = new EventEmitter();
  private isFinishing = false;
  /** By lane: the height up to which the last round has found or put the chain in the backup. */
  private readonly saved = new Map<string, number>();
  /** By lane: when it was first saved to the target, which tells two targets with the same path apart. */
  private ids = new Map<string, string | undefined>();
  /** By lane. Unlike `saved`, it outlasts failures and restarts, and justifies no trim. */
  private ranges: ReadonlyMap<string, SavedRanges>;
  /** Infinity while an early round is pending, and until the child has reported, because the signal would end it. */
  private earlyRoundAt = Infinity;
  /** Undefined until the nodes have responded. No round runs before that. */
  private abandoned: readonly ClusterIdentity[] | undefined;
  private isLookingUpAbandoned = false;
  private readonly stopped = new AbortController();
  private readonly reader = new BackupReader(() =>
    this.host.openTarget(this.settings.target, this.stopped.signal, (close) =>
      this.stopped.signal.addEventListener('abort', close),
    ),
  );
  private readonly progress: ProgressLog;
  /** Of the current round, by unit. */
  private readonly phases = new Map<string, ReportProgress>();
  private readonly timers: NodeJS.Timeout[];

  constructor(
    private readonly settings: BackupSettings,
    private readonly host: BackupHost,
  ) {
    this.progress = new ProgressLog('backup', { clock: systemClock, log: host.log });
    if (host.findAbandonedChains === undefined) this.abandoned = [];
    this.mark = new BackupMark(host.dir, settings.target);
    const marked = this.mark.read();
    this.asOfMs = Math.min(marked?.asOfMs ?? Infinity, this.startedAtMs);
    this.earlierFailure = marked?.failure ?? '';
    this.ranges = marked?.lanes ?? new Map();
    if (settings.acceptsLoss) this.ranges = new Map([...this.ranges].map(([lane, one]) => [lane, acceptLoss(one)]));
    this.noteLag();
    this.prunes = new PruneSchedule(settings.keepMs);
    this.timers = [
      setInterval(() => this.noteLag(), LAG_EVERY_MS),
      setTimeout(() => this.start(), FIRST_ROUND_MS),
      setInterval(() => this.start(), Math.min(Math.max(FIRST_ROUND_MS, settings.everyMs), MOST_RESTART_MS)),
    ];
  }

  blocksOf(identity: ClusterIdentity): BackedBlocks {
    const { startedAtMs } = this;
    this.lanes.add(identity.lane);
    return {
      ...this.reader.lane(identity),
      startedAtMs,
      savedTo: () => this.saved.get(identity.lane) ?? 0,
      report: () => this.report(identity.lane),
      isOnStoreDevice: () => this.host.facts.backupOnStoreDevice === true,
      saveSoon: () => this.saveSoon(),
    };
  }

  private report(lane: string): BackupReport {
    const { held, lost } = this.ranges.get(lane) ?? NOTHING_SAVED;
    return {
      id: this.saved.has(lane) ? this.ids.get(lane) : undefined,
      range: held.at(-1),
      lost: lost[0] && { from: lost[0].from, to: lost.at(-1)!.to },
    };
  }

  private saveSoon(): void {
    if (this.child === undefined || systemClock.now() < this.earlyRoundAt) return;
    this.earlyRoundAt = Infinity;
    this.unresponsiveAt = Math.min(this.unresponsiveAt, systemClock.now() + UNRESPONSIVE_MS.laterRound);
    this.child.kill(EARLY_ROUND_SIGNAL);
  }

  /** Saves what the store has now. Call it when no lane commits any more. Undefined: the backup is complete. */
  async finish(timeoutMs: number): Promise<LastRound | undefined> {
    const failure = await this.runLastRound(timeoutMs);
    if (failure === undefined) return undefined;
    const savedTo = (lane: string): number =>
      this.host.facts.backupVanished ? 0 : (this.saved.get(lane) ?? this.report(lane).range?.to ?? 0);
    return { savedTo: new Map([...this.lanes].map((lane) => [lane, savedTo(lane)])), failure };
  }

  /** Returns why it has failed. */
  private async runLastRound(timeoutMs: number): Promise<string | undefined> {
    if (this.child !== undefined && systemClock.now() > this.unresponsiveAt) return 'the backup does not respond';
    this.isFinishing = true;
    const stoppedAtMs = Math.floor(systemClock.wall());
    const signal = AbortSignal.timeout(timeoutMs);
    for (let failures = 0; failures < MAX_LAST_ROUND_FAILURES;) {
      const outcome = once(this.rounds, 'outcome', { signal }).catch(() => undefined);
      if (this.child === undefined) this.start();
      else this.requestLastRound();
      await outcome;
      if (signal.aborted) return `the last backup run did not finish within ${timeoutMs / 1000} s`;
      if (this.failure !== '' || this.child === undefined) failures++;
      else if (this.asOfMs >= stoppedAtMs) return undefined;
    }
    return this.failure || 'the backup process has ended';
  }

  private requestLastRound(): void {
    // With a callback, a closed channel raises no error event.
    this.child?.send(LAST_ROUND_MESSAGE, () => undefined);
  }

  private async startAfterLookUp(): Promise<void> {
    this.isLookingUpAbandoned = true;
    this.abandoned = await this.host.findAbandonedChains?.().catch(() => undefined);
    this.isLookingUpAbandoned = false;
    if (this.stopped.signal.aborted) return;
    if (this.abandoned === undefined) {
      this.failed(
        'NO_QUORUM',
        "no node responds, so it is unknown whether a recovery has given up this store's chains",
      );
      return void setTimeout(() => this.start(), FIRST_ROUND_MS).unref();
    }
    if (this.abandoned.length > 0) {
      const lanes = namesText(this.abandoned.map(({ lane }) => laneName(lane)));
      const text = `backup: skipping ${lanes}, because a recovery with --abandon-gap has given up this store's blocks`;
      this.host.log.line('warn', text, { event: 'backup' });
    }
    this.start();
  }

  private start(): void {
    if (this.child !== undefined || this.isLookingUpAbandoned || this.stopped.signal.aborted) return;
    if (this.abandoned === undefined) return void this.startAfterLookUp();
    const { target, everyMs } = this.settings;
    const flags = [`--store=${this.host.dir}`, '--in-turns', '--watch', `--interval=${everyMs}ms`];
    const expectsFiles = !this.settings.acceptsLoss && [...this.ranges.values()].some(({ held }) => held.length > 0);
    const child = startCommand(['create', ...flags], target, (round: Round) => this.take(round), {
      [SUPERVISED_VARIABLE]: JSON.stringify(this.abandoned),
      [EXPECTS_FILES_VARIABLE]: expectsFiles ? 'yes' : undefined,
      [STORE_VARIABLE]: this.host.dir,
    });
    this.child = child;
    this.earlyRoundAt = Infinity;
    this.unresponsiveAt = systemClock.now() + UNRESPONSIVE_MS.firstRound;
    if (this.isFinishing) this.requestLastRound();
    else child.once('spawn', () => lowerPriority(child.pid!));
    child.on('message', (message: SupervisedMessage) => {
      if (message === 'vanished') return void (this.host.facts.backupVanished = true);
      if (message === 'same-device' || message === 'other-device')
        return void (this.host.facts.backupOnStoreDevice = message === 'same-device' || undefined);
      this.unresponsiveAt = systemClock.now() + UNRESPONSIVE_MS.laterRound + (message === 'ended' ? everyMs : 0);
      if (message === 'ended') this.endProgress();
      else this.noteProgress(message);
    });
    child.on('error', (error) =>
      this.failed('BACKUP_UNREACHABLE', noteProcessFailure(`could not start the backup process: ${error.message}`)),
    );
    child.once('close', (_code, signal) => {
      this.child = undefined;
      this.endProgress();
      if (signal !== null && !this.stopped.signal.aborted)
        this.failed('BACKUP_UNREACHABLE', noteProcessFailure(`the backup process was terminated by ${signal}`));
      else this.rounds.emit('outcome');
    });
  }

  private noteProgress({ what, unit, done, total }: ProgressMessage): void {
    if (this.stopped.signal.aborted) return;
    this.phases.getOrInsertComputed(unit, () => this.progress.beginPhase(what, unit))(done, total);
  }

  private endProgress(): void {
    this.phases.clear();
    this.progress.end();
  }

  /** An interrupted write leaves no damage, so the child is not waited for. */
  stop(): void {
    this.stopped.abort();
    this.endProgress();
    for (const timer of this.timers) clearInterval(timer);
    for (const child of [this.child, this.pruner]) {
      child?.kill('SIGKILL');
      child?.stdout?.destroy();
      child?.channel?.unref();
      child?.unref();
    }
  }

  /** A process of its own, because a first prune may take hours, and the rounds must go on meanwhile. */
  private prune(round: FinishedRound): void {
    if (this.isFinishing) return;
    const times = { nowMs: systemClock.now(), wallMs: systemClock.wall() };
    const flags = this.prunes.after(round, { ...times, isBusy: this.pruner !== undefined });
    if (flags === undefined || this.stopped.signal.aborted) return;
    const warn = (text: string): void => this.host.log.line('warn', `backup: ${text}`, { event: 'backup' }, text);
    this.pruner = startCommand(
      ['prune', ...flags, '--yes'],
      this.settings.target,
      ({ data, error, warnings = [] }: Envelope<Pruned>) => {
        this.pruneFailure = error ? `${error.message}: ${error.why}` : '';
        if (error) warn(this.pruneFailure);
        if (data) this.logPrune(data);
        for (const text of warnings) warn(text);
      },
    );
    const { pruner } = this;
    pruner.once('spawn', () => lowerPriority(pruner.pid!));
    this.pruner.on('error', (error) =>
      warn(noteProcessFailure(`could not start pruning the backup: ${error.message}`)),
    );
    this.pruner.once('close', (_code, signal) => {
      this.pruner = undefined;
      if (signal !== null && !this.stopped.signal.aborted)
        warn(noteProcessFailure(`pruning was terminated by ${signal}`));
    });
  }

  private logPrune({ removedFiles, removedBytes, writtenFiles, lanes }: Pruned): void {
    if (removedFiles === 0) return;
    const expiredBlocks = lanes.reduce((sum, lane) => sum + Number(lane.expiredBlocks), 0);
    const expired =
      this.settings.keepMs === undefined ? 'purged lanes' : `${expiredBlocks} blocks older than --backup-keep`;
    const text =
      `backup: pruned ${expired}; ` +
      `removed ${removedFiles} files (${formatSize(removedBytes)}) and wrote ${writtenFiles} by compaction`;
    this.host.log.line('info', text, { event: 'backup', expiredBlocks, removedFiles, removedBytes, writtenFiles });
  }

  private take({ data, error, warnings = [] }: Round): void {
    const hasFailed = !data || Boolean(data.failures?.length);
    this.earlyRoundAt = systemClock.now() + (hasFailed ? MIN_PAUSE_MS.afterFailure : MIN_PAUSE_MS.afterSuccess);
    this.isForeign = [error, ...(data?.failures ?? [])].some((one) => one?.code === 'BACKUP_FOREIGN');
    // A process that has no lane yet has nothing to save. A store that is missing is no retryable error.
    if (error?.code === 'STORE_NOT_FOUND' && error.retryable) return this.succeeded(systemClock.wall());
    if (error) return this.failed(error.code, `${error.message}: ${error.why}`);
    if (!data) return;
    this.host.facts.backupVanished = undefined;
    for (const text of warnings) this.host.log.line('warn', `backup: ${text}`, { event: 'backup' }, text);
    const [failure] = data.failures ?? [];
    if (failure) this.failed(failure.code, failure.why);
    this.saved.clear();
    for (const { lane, height } of data.lanes) this.saved.set(lane, Number(height));
    this.remember(data);
    const lost = data.missing?.find(
      (one) =>
        one.heightFrom === null || without(rangesOf([one]), this.ranges.get(one.lane)?.accepted ?? []).length > 0,
    );
    const blocks = lost?.heightFrom ? `blocks ${lost.heightFrom} to ${lost.heightTo}` : 'all files';
    const files = lost?.snapshotHeight ? `files of the snapshot at height ${lost.snapshotHeight}` : blocks;
    const cure = lost?.snapshotHeight ? '; seq backup verify prints the cure' : '';
    this.lacks =
      lost && `${files} of ${laneName(lost.lane)} are gone from the backup target, and are not in this store${cure}`;
    // The target may hold the only copy of a chain that a recovery has left. This writer's age is not meant for it.
    const { lanes, hasPurgedData } = data;
    if (!this.isForeign)
      this.prune({ lanes: lanes.length, hasWritten: lanes.some(({ addedBlocks }) => addedBlocks > 0), hasPurgedData });
    const obstacle = this.isForeign ? 'the backup contradicts its store' : this.pruneFailure;
    this.host.facts.backupPurgeFailure = (hasPurgedData && obstacle.slice(0, MOST_REASON_CHARACTERS)) || undefined;
    // The saved lanes may be trimmed, but the lag goes on growing until a round has saved them all.
    if (!failure) this.succeeded(Date.parse(data.asOf));
  }

  /** A lane that was neither saved nor failed has been purged, so it is forgotten. */
  private remember({ contents = [], missing = [], failures = [] }: Saved): void {
    const rangesBefore = (lane: string): SavedRanges => this.ranges.get(lane) ?? NOTHING_SAVED;
    const ranges = new Map(failures.map(({ lane }) => [lane, rangesBefore(lane)]));
    for (const { lane, held, prunedBelow } of contents) {
      const own = missing.filter((one) => one.lane === lane);
      const round = { held: rangesOf(held), missing: rangesOf(own), prunedBelow: Number(prunedBelow) };
      ranges.set(lane, afterRound(rangesBefore(lane), round));
    }
    this.ranges = ranges;
    this.ids = new Map(contents.map(({ lane, begunAt }) => [lane, begunAt ?? undefined]));
  }

  private succeeded(asOfMs: number): void {
    if (this.failure !== '') this.host.log.line('info', 'backups are succeeding again', { event: 'backup' });
    this.asOfMs = asOfMs;
    this.failure = '';
    this.earlierFailure = '';
    this.noteLag();
    this.rounds.emit('outcome');
  }

  private failed(code: string, cause: string): void {
    const why =
      code === 'BACKUP_FOREIGN'
        ? `use a new backup target, unless this sequencer's store is the outdated one: ${cause}`
        : cause;
    if (why !== this.failure) this.host.log.line('warn', `backup: ${why}`, { event: 'backup', code });
    this.failure = why;
    this.failedAt = systemClock.now();
    // The target may have been lost, so it no longer justifies trimming any block.
    this.saved.clear();
    this.rounds.emit('outcome');
  }

  private noteLag(): void {
    const { facts } = this.host;
    const lagMs = Math.max(0, Math.round(systemClock.wall() - this.asOfMs));
    facts.backupLagMs = lagMs;
    facts.backupAsOfMs = this.asOfMs;
    facts.backupProgress = this.progress.latest;
    const failure = this.failure || this.earlierFailure;
    facts.backupFailure = failure.slice(0, MOST_REASON_CHARACTERS) || undefined;
    const maxLagMs = Math.max(BEHIND.leastMs, BEHIND.rounds * this.settings.everyMs);
    // After a planned stop the backup is old too, so its first rounds get their time unless one of them fails.
    const hasHadTime = failure !== '' || systemClock.wall() - this.startedAtMs > maxLagMs;
    const isBehind = this.isForeign || (lagMs > maxLagMs && hasHadTime);
    void this.mark.write({
      asOfMs: this.asOfMs,
      failure: failure || (isBehind ? 'a backup run did not finish' : ''),
      lanes: this.ranges.size > 0 ? this.ranges : undefined,
    });
    if (isBehind) {
      // An error that no later run has repeated may have been fixed meanwhile.
      const isOld = !this.isForeign && (this.failure === '' || systemClock.now() - this.failedAt > maxLagMs);
      const cause = failure && isOld ? `no backup run has finished since this earlier error: ${failure}` : failure;
      const mark = cause.length > MOST_REASON_CHARACTERS ? '…' : '';
      const why = `${cause.slice(0, MOST_REASON_CHARACTERS)}${mark}` || 'the current backup run has not finished yet';
      const lost = this.lacks === undefined ? '' : `; and ${this.lacks}`;
      facts.backupBehind = `since ${new Date(this.asOfMs).toISOString()}: ${why}${lost}`;
    } else if (this.lacks === undefined) delete facts.backupBehind;
    else facts.backupBehind = `that is complete: ${this.lacks}`;
  }
}

function rangesOf(rows: readonly Heights[]): Range[] {
  const known = rows.filter(({ heightFrom }) => heightFrom !== null);
  return union(known.map(({ heightFrom, heightTo }) => ({ from: Number(heightFrom), to: Number(heightTo) })));
}

function startCommand<Data>(
  words: string[],
  target: string,
  answered: (envelope: Envelope<Data>) => void,
  variables: NodeJS.ProcessEnv = { [SUPERVISED_VARIABLE]: '[]' },
): ChildProcess {
  const child = spawnHelper([SELF, 'backup', ...words, '-o', 'ndjson', '-q', '--', target], {
    stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    env: { ...process.env, ...variables },
  });
  // Without free file descriptors there is no pipe, and `error` follows.
  if (child.stdout)
    createInterface({ input: child.stdout }).on('line', (line) => answered(parseObject(Buffer.from(line)) ?? {}));
  return child;
}
