import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { CALLER_FLAGS } from '../cli/compose/caller.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { warnOfAcceptedLoss } from '../cli/compose/stores.js';
import { verifyCluster } from '../cli/compose/verify.js';
import type { ResultOf } from '../cli/present/result.js';
import { presentVerification } from '../cli/present/verify.js';
import { checkTarget } from '../cli/support/flags/backup-target.js';
import { completes } from '../cli/support/flags/completes.js';
import { LANES_FLAG } from '../cli/support/flags/flags.js';
import { lowerPriority } from '../cli/support/process/low-priority.js';
import { DEFAULT_LANE } from '../core/text/default-lane.js';

const REPEATED = { multiple: true, multipleNonGreedy: true } as const;

export default class Verify extends SeqCommand<'verify'> {
  static override summary = 'Check that all data is intact, on the nodes, in the stores and in the backup';
  static override description = [
    "Checks the hash and the link of every block of every lane: on the nodes, in each running sequencer's store, and " +
      "in the context's backup. It then checks that they hold one chain without a " +
      'gap. A store is intact only if it would start ' +
      'again, so its files and snapshots are checked too. A sequencer reads its own ' +
      'store, which needs --http there and a token with the read scope here.',
    'Exits with 1 if anything is damaged, and otherwise with 3 if anything could not be checked. The command runs at ' +
      'a low CPU priority.',
  ].join('\n');
  static override examples = ['<%= config.bin %> verify -c lab', '<%= config.bin %> verify --store /var/lib/seq'];
  static override deadline = false;
  static override flags = {
    ...LANES_FLAG,
    store: completes(
      ['directories'],
      Flags.string({ ...REPEATED, helpValue: 'DIR', description: "also check a stopped sequencer's store (repeat)" }),
    ),
    backup: completes(
      ['directories'],
      Flags.string({
        ...REPEATED,
        helpValue: 'TARGET',
        description: "a backup to check (repeat; default: the context's)",
      }),
    ),
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'verify';

  protected async perform(): Promise<ResultOf<'verify'>> {
    const { flags } = await this.parse(Verify);
    if (this.machine === undefined) lowerPriority(process.pid);
    const backups = flags.backup ?? [(await this.setting('backup')).value].filter(Boolean);
    const stores = [...new Set(flags.store)];
    for (const dir of stores) warnOfAcceptedLoss(dir, (text) => this.warning(text));
    const { token, tls } = await this.callerAccess();
    const { cluster, listed } = await this.scope(flags.lanes, {}, 'always');
    const fleet = listed ?? (await this.otherLanes(cluster));
    await listed?.refuseMistakes();
    // The nodes hold nothing of a mistyped or removed lane, which is no damage.
    if (cluster.identity.lane !== DEFAULT_LANE) await requireLane(cluster, () => this.surroundings(DEFAULT_LANE));
    this.step('verifying the nodes, the stores and the backup');
    const report = await verifyCluster({
      cluster,
      fleet,
      // Servers that only have lanes of `cluster init --lane` have no default lane.
      includesOwnLane: fleet === null || (listed === null && cluster.identity.cluster !== ''),
      coversAll: listed === null && cluster.identity.lane === DEFAULT_LANE && !(await this.selectsDefaultLane(cluster)),
      stores,
      backups: [...new Set(backups)].map(checkTarget),
      access: { token, tls },
      machine: this.machine,
      signal: this.signal,
      onClose: (close) => this.onClose(close),
      beginProgress: (what, unit) => this.longReading(what, unit),
    });
    return presentVerification(report, await this.isBrief());
  }
}
