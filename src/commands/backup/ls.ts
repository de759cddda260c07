import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { presentCatalog } from '../../cli/present/backup.js';
import type { ResultOf } from '../../cli/present/result.js';
import { requireCatalog } from '../../core/backup/catalog/catalog.js';

export default class BackupLs extends BackupCommand<'backup.ls'> {
  static override summary = 'List the lanes, heights and snapshots in a backup';
  static override description =
    'Does not connect to a cluster, and does not check the blocks. To check them, use seq backup verify.';
  static override examples = ['<%= config.bin %> backup ls /mnt/backup/seq'];
  static override args = TARGET_ARG;
  protected readonly kind = 'backup.ls';

  protected async perform(): Promise<ResultOf<'backup.ls'>> {
    const { args, flags } = await this.parse(BackupLs);
    const target = await this.openTarget(args.target);
    return presentCatalog(args.target, await requireCatalog(target, { lane: flags.lane }));
  }
}
