import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf, laneAccess } from '../../core/fleet/lane-access.js';
import { upgradeQuestion, upgradeResult } from '../../cli/present/cluster/upgrade.js';
import type { ResultOf } from '../../cli/present/result.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { upgradeCluster } from '../../core/change/upgrade.js';
import { lanesHeld } from '../../core/fleet/lanes-held.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { unconfirmed, withFlags } from '../../core/errors/given-step.js';

export default class ClusterUpgrade extends ChangeCommand<'cluster.upgrade'> {
  static override summary = 'Raise the format level, once every sequencer runs this release';
  static override description = [
    'Enables the features of the new format level, and permanently locks out sequencers and commands ' +
      'of releases that do not support that level. Until then, sequencers of the previous release and ' +
      'of this one can both lead.',
    'The command refuses to run while an older sequencer is running. The plan lists the locks that ' +
      '`seq lock` jobs currently hold, because the upgrade terminates any such job that was started ' +
      'with an older release.',
    'It covers every lane on the servers, or only the lane of --lane. Commits continue meanwhile. If it is ' +
      'interrupted, run it again.',
  ].join('\n');
  static override examples = ['<%= config.bin %> cluster upgrade --dry-run', '<%= config.bin %> cluster upgrade --yes'];
  static override ownTimeoutMs = 60_000;
  static override flags = { 'dry-run': ACT_FLAGS['dry-run'], yes: ACT_FLAGS.yes, reason: ACT_FLAGS.reason };
  protected readonly kind = 'cluster.upgrade';

  protected async perform(): Promise<ResultOf<'cluster.upgrade'>> {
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
