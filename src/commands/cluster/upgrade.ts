import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf, laneAccess } from '../../core/fleet/lane-access.js';
import { upgradeQuestion, upgradeResult } from '../../cli/present/cluster/upgrade.js';
import type { Result } from '../../cli/present/result.js';
import { ACT_FLAGS } from '../../cli/support/flags.js';
import { upgradeCluster } from '../../core/change/upgrade.js';
import { lanesHeld } from '../../core/fleet/lanes-held.js';
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { unconfirmed, withFlags } from '../../core/base/given-step.js';

export default class ClusterUpgrade extends ChangeCommand {
  static override summary = 'Raise the format level, once every sequencer runs this release';
  static override description = [
    'Until the level is raised, sequencers of the previous release and of this one can both lead. Afterwards ' +
      'older releases are locked out for good, sequencers and commands alike, and features that need the new ' +
      'level work.',
    'It shows the release of each sequencer, and refuses while an older sequencer runs. It covers every lane ' +
      'on the servers; with --lane, only that one. Commits continue meanwhile. If it is interrupted, run the ' +
      'same command again to continue.',
  ].join('\n');
  static override examples = ['<%= config.bin %> cluster upgrade --dry-run', '<%= config.bin %> cluster upgrade --yes'];
  static override ownTimeoutMs = 60_000;
  static override flags = { 'dry-run': ACT_FLAGS['dry-run'], yes: ACT_FLAGS.yes, reason: ACT_FLAGS.reason };
  protected readonly kind = 'cluster.upgrade';

  protected async perform(): Promise<Result> {
    const { flags } = await this.parse(ClusterUpgrade);
    const timeoutMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster();
    const home = cluster.identity.lane;
    const access = await laneAccess(cluster);
    const otherLanes = async (): Promise<string[]> => (home === DEFAULT_LANE ? lanesHeld(access) : []);
    // Servers that hold nothing at all are no cluster in which everything is done.
    if (cluster.identity.cluster === '' && (await otherLanes()).length === 0) await fleetOf(cluster);
    const done = await upgradeCluster({
      ...this.changeOptions(flags, cluster),
      ...access,
      timeoutMs,
      home,
      otherLanes,
      again: this.asGiven,
      confirm: (plan) => this.confirmed({ level: 'disruptive', ...upgradeQuestion(plan) }, flags),
    });
    const apply = withFlags(unconfirmed(this.asGiven), { yes: true });
    return upgradeResult(done, { dryRun: Boolean(flags['dry-run']), home, apply });
  }
}
