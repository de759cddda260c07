import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { presentVerified } from '../../cli/present/backup.js';
import type { Result } from '../../cli/present/result.js';
import { requireCatalog } from '../../core/backup/catalog.js';
import { mustHaveBegun } from '../../core/backup/restore-plan.js';
import { verifyBackup } from '../../core/backup/verify.js';

export default class BackupVerify extends BackupCommand {
  static override summary = 'Check every hash and link of a backup';
  static override description =
    'Reads every file, and needs no cluster. Exits with 1 and names all that is damaged or missing.';
  static override examples = ['<%= config.bin %> backup verify s3://backups/seq'];
  static override args = TARGET_ARG;
  protected readonly kind = 'backup.verify';

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupVerify);
    const target = await this.openTarget(args.target);
    const catalog = await requireCatalog(target, { lane: flags.lane, readsAllNotes: true });
    mustHaveBegun(catalog);
    this.step('reading the backup');
    return presentVerified(args.target, catalog, await verifyBackup(catalog, this.watcher('read', 'files')));
  }
}
