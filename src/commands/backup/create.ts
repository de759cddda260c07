import * as Flags from '@oclif/core/flags';
import { sequencerUrl } from '../../cli/support/flags/sequencer-url.js';
import { BackupCommand, reportFailedRound, TARGET_ARG } from '../../cli/command/backup-command.js';
import { storeSource } from '../../cli/compose/backups.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { warnOfAcceptedLoss } from '../../cli/compose/stores.js';
import { presentSaved } from '../../cli/present/backup.js';
import type { ResultOf } from '../../cli/present/result.js';
import { EarlyRounds } from '../../cli/support/process/early-round.js';
import { findBackupInMemory } from '../../cli/run/data-checks.js';
import { settingFlag } from '../../cli/support/flags/setting-flags.js';
import { WATCH_FLAGS } from '../../cli/support/flags/flags.js';
import { expectsBackupFiles, readAbandonedChains } from '../../cli/support/process/supervisor.js';
import { peerSource } from '../../adapters/backup/peer-source.js';
import { requireCatalog } from '../../core/backup/catalog/catalog.js';
import { describeDamages, nothingToSave, outerTarget } from '../../core/backup/errors.js';
import { planPrune, pruneBackup } from '../../core/backup/prune/prune.js';
import { DamagedFileFilter } from '../../core/backup/save/damaged-files.js';
import { BackupWriter, type SavedRound } from '../../core/backup/save/save.js';
import { ROOT_PREFIX } from '../../core/backup/layout/files.js';
import { holdsAny, type BackupTarget } from '../../core/backup/target.js';
import { SeqError } from '../../core/errors/errors.js';
import { hasTombstones, markAbandoned, withoutChains, type SourceChain } from '../../core/backup/source.js';
import type { FoundDamage } from '../../core/format/node-records/copy-check.js';
import type { ClusterIdentity } from '../../core/ports/ports.js';
import { namesText } from '../../core/text/names-text.js';
import { systemClock } from '../../core/base/system-clock.js';

export default class BackupCreate extends BackupCommand<'backup.create'> {
  static override summary = 'Back up the chains of a store or a running sequencer';
  static override description = [
    'Copies every lane into immutable, compressed files, together with the newest snapshot of its child ' +
      'process. The sequencer can keep running. Backups are incremental, and several writers can share one ' +
      'target. With --store, it also deletes the lanes that were removed with seq lane rm --purge.',
    'For an s3:// target, the endpoint, region and credentials come from AWS_ENDPOINT_URL, AWS_REGION, ' +
      'AWS_ACCESS_KEY_ID and the other standard sources of the AWS SDK.',
    'Exits with 1 once for each new hole, which is a range of blocks that neither the backup nor the source has ' +
      'any more. Everything else is saved all the same.',
    'It checks the names and sizes of the older files, and saves again what is missing or truncated. Only seq backup ' +
      'verify reads their content. If the context names the cluster, it also saves again what that command has found ' +
      'damaged, and warns until it finds the backup intact.',
    'For a continuous backup, use seq run --backup.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> backup create /mnt/backup/seq --store /var/lib/seq/a',
    '<%= config.bin %> backup create s3://backups/seq --http http://10.0.0.5:7070 --http-token-file token',
  ];
  static override args = TARGET_ARG;
  static override flags = {
    store: Flags.string({ exactlyOne: ['store', 'http'], helpValue: 'DIR', description: 'store directory to back up' }),
    http: Flags.string({ helpValue: 'URL', description: 'back up from this running sequencer instead of a store' }),
    ...CALLER_FLAGS,
    ...WATCH_FLAGS,
    'volatile-store': settingFlag('volatile-store'),
    'in-turns': Flags.boolean({
      hidden: true,
      description: 'used by seq run: skip the blocks if another process is writing this backup',
    }),
  };
  protected readonly kind = 'backup.create';
  private writer: BackupWriter | undefined;
  private filter: DamagedFileFilter | undefined;
  private abandoned: ClusterIdentity[] | undefined;
  private earlyRounds: EarlyRounds | undefined;

  protected override pauseWatch(ms: number): Promise<void> {
    return this.earlyRounds?.pause(ms, this.signal) ?? super.pauseWatch(ms);
  }

  protected async perform(): Promise<ResultOf<'backup.create'>> {
    const { args, flags } = await this.parse(BackupCreate);
    if (flags['in-turns']) this.earlyRounds ??= new EarlyRounds();
    const target = await this.openTarget(args.target);
    // A sequencer has checked its target at its start.
    const inMemory = !flags['in-turns'] && findBackupInMemory((await this.surroundings()).sources, args.target);
    if (inMemory && !(await holdsAny(target, ROOT_PREFIX))) throw inMemory;
    // A sequencer asks the nodes itself.
    this.abandoned ??= flags.store === undefined || flags['in-turns'] ? [] : await this.findAbandoned(flags.store);
    const asOfMs = systemClock.wall();
    const access = flags.http === undefined ? undefined : await this.callerAccess();
    const source =
      access === undefined
        ? withoutChains(await storeSource(flags.store!, (close) => this.onClose(close)), readAbandonedChains())
        : await peerSource(sequencerUrl(flags.http!, access), access, this.signal);
    // Tables show the default lane as `default`.
    const isDefault = flags.lane === 'default' && !source.chains.some(({ note }) => note.lane === 'default');
    const lane = isDefault ? '' : flags.lane;
    const chains = source.chains.filter(({ note }) => lane === undefined || note.lane === lane);
    if (chains.length === 0 && (lane !== undefined || !hasTombstones(source)))
      throw nothingToSave(flags.store ?? flags.http!, lane);
    const remembered = flags['in-turns'] ? [] : await this.recallDamage(args.target, chains);
    const suspects = remembered.flatMap(({ backup }) => backup?.files ?? []);
    this.filter ??= new DamagedFileFilter(systemClock, { readsUnproven: !args.target.startsWith('s3://') });
    const filtered = await this.filter.open(target, suspects);
    this.step('writing the backup');
    this.changing();
    this.writer ??= new BackupWriter(systemClock, {
      repeats: flags.watch,
      takesTurns: flags['in-turns'],
      expectsFiles: expectsBackupFiles(),
    });
    const watcher = {
      ...this.watcher('saved', 'blocks'),
      ofSnapshot: this.watcher('saved', 'bytes of snapshots').progress,
    };
    const saved = await this.writer
      .save(filtered.target, { ...source, chains: markAbandoned(chains, this.abandoned) }, watcher, asOfMs, {
        isLast: this.earlyRounds?.isLast ?? false,
      })
      .catch(reportFailedRound);
    // A sequencer prunes in another process, so that its rounds go on. A foreign source must delete nothing.
    const isForeign = saved.failures.some(({ error }) => error.code === 'BACKUP_FOREIGN');
    if (saved.hasPurgedData && !flags['in-turns'] && !isForeign) await this.deletePurgedData(target, saved);
    const isLast = !flags.watch || this.earlyRounds?.isLast === true;
    if (!isForeign) saved.warnings.push(...(await filtered.saveSizes({ isLast })));
    warnOfAcceptedLoss(flags.store, (text) => saved.warnings.push(text));
    const otherLanes = source.otherLanes?.filter((name) => lane === undefined || name === lane) ?? [];
    // With seq run --backup, each group has its own writers.
    if (otherLanes.length > 0 && !flags['in-turns'])
      saved.warnings.push(
        `other groups run ${namesText(otherLanes)}, so this source has at most an old copy; ` +
          'also back up a process of each other group to this target',
      );
    const outer = outerTarget(args.target);
    if (outer !== undefined)
      saved.warnings.push(`${args.target} looks like a directory inside a backup. Did you mean ${outer}?`);
    return presentSaved(args.target, saved, {
      files: [...filtered.damaged],
      remembered: remembered[0]?.why,
      unchecked: filtered.countUnchecked(),
    });
  }

  private async recallDamage(target: string, chains: readonly SourceChain[]): Promise<FoundDamage[]> {
    const { recallBackup } = await import('../../cli/compose/remember-checks.js');
    const notes = chains.map(({ note }) => note);
    return recallBackup(target, notes, { surroundings: () => this.surroundings('_default'), signal: this.signal });
  }

  private async findAbandoned(dir: string): Promise<ClusterIdentity[]> {
    const { findAbandonedInStore } = await import('../../cli/compose/abandoned-store.js');
    return findAbandonedInStore(dir, () => this.surroundings('_default'), this.signal);
  }

  /** The round has succeeded even if this fails. */
  private async deletePurgedData(target: BackupTarget, saved: SavedRound): Promise<void> {
    this.step('deleting purged lanes');
    try {
      const options = { ...this.watcher('read', 'files'), clock: systemClock, changing: () => this.changing() };
      const { damages } = await pruneBackup(await planPrune(await requireCatalog(target), undefined), options);
      if (damages.length === 0) delete saved.hasPurgedData;
      else saved.warnings.push(`damaged files may still hold purged lanes: ${describeDamages(damages)}`);
    } catch (error) {
      if (!(error instanceof SeqError) || this.signal.aborted) throw error;
      saved.warnings.push(`the backup still holds purged lanes: ${error.message}: ${error.why}`);
    }
  }
}
