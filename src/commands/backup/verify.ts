import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { rememberBackup } from '../../cli/compose/remember-checks.js';
import { presentVerified } from '../../cli/present/backup.js';
import type { ResultOf } from '../../cli/present/result.js';
import { requireCatalog } from '../../core/backup/catalog/catalog.js';
import { mustHaveBegun } from '../../core/backup/restore/restore-plan.js';
import { verifyBackup } from '../../core/backup/verify/verify.js';

export default class BackupVerify extends BackupCommand<'backup.verify'> {
  static override summary = 'Check a backup for damaged or missing data';
  static override description =
    'Reads every file and checks all block hashes and links. It needs no cluster. If anything is ' +
    'damaged or missing, it lists all of it and exits with 1. That includes blocks that were trimmed before they ' +
    'were backed up. It exits with 3 if the backup has no block. If the context names the cluster, `seq status` ' +
    'shows damaged files until this command or `seq verify` finds them cured.';
  static override examples = ['<%= config.bin %> backup verify s3://backups/seq'];
  static override args = TARGET_ARG;
  protected readonly kind = 'backup.verify';

  protected async perform(): Promise<ResultOf<'backup.verify'>> {
    const { args, flags } = await this.parse(BackupVerify);
    const target = await this.openTarget(args.target);
    const catalog = await requireCatalog(target, { lane: flags.lane, readsAllNotes: true });
    mustHaveBegun(catalog);
    this.step('reading the backup');
    const damages = await verifyBackup(catalog, this.watcher('read', 'files'));
    await rememberBackup(catalog, damages, { surroundings: () => this.surroundings('_default'), signal: this.signal });
    return presentVerified(args.target, catalog, damages);
  }
}
