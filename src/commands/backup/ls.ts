import { BackupCommand, TARGET_ARG } from '../../cli/command/backup-command.js';
import { presentCatalog } from '../../cli/present/backup.js';
import type { Result } from '../../cli/present/result.js';
import { requireCatalog } from '../../core/backup/catalog.js';

export default class BackupLs extends BackupCommand {
  static override summary = 'Show the lanes, heights and snapshots that a backup holds';
  static override description = 'Needs no cluster, and reads no block: seq backup verify does that.';
  static override examples = ['<%= config.bin %> backup ls /mnt/backup/seq'];
  static override args = TARGET_ARG;
  protected readonly kind = 'backup.ls';

  protected async perform(): Promise<Result> {
    const { args, flags } = await this.parse(BackupLs);
    const target = await this.openTarget(args.target);
    return presentCatalog(args.target, await requireCatalog(target, { lane: flags.lane }));
  }
}
