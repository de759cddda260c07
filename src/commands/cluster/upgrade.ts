import * as Flags from '@oclif/core/flags';
import { chosenSettings, laneSettingFlags, readGivenAgreedSettings } from '../../cli/run/given-agreed-settings.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { seq } from '../../core/errors/steps.js';
import { NUMERIC_SETTINGS } from '../../core/protocol/lane-settings.js';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { fleetOf, laneAccess } from '../../core/fleet/lane-access.js';
import { upgradeQuestion, upgradeResult } from '../../cli/present/cluster/upgrade.js';
import type { ResultOf } from '../../cli/present/result.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { upgradeCluster } from '../../core/change/upgrade/upgrade.js';
import { lanesHeld } from '../../core/fleet/lanes-held.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { unconfirmed, withFlags } from '../../core/errors/given-step.js';

export default class ClusterUpgrade extends ChangeCommand<'cluster.upgrade'> {
  static override summary = 'Migrate the data on the nodes to the current format level';
  static override description = [
    'This release runs and changes only lanes of format level 5. The command migrates from any lower level, whether ' +
      'or not sequencers are running, and permanently locks out the releases that do not support level 5.',
    'The command refuses to run while an older sequencer is running. The plan lists the locks that ' +
      '`seq lock` jobs currently hold, because the upgrade terminates any such job that was started ' +
      'with an older release.',
    'It covers every lane on the servers, or only the lane of --lane. Commits continue meanwhile. If it is ' +
      'interrupted, run it again.',
    'A lane without a membership record needs --adopt-nodes, the list of all its nodes, and the values of ' +
      '--dedup-window, --dedup-items and --max-block-bytes that its sequencers have used. Every node must respond. ' +
      'Adopt each such lane separately, with --lane.',
  ].join('\n');
  static override examples = ['<%= config.bin %> cluster upgrade --dry-run', '<%= config.bin %> cluster upgrade --yes'];
  static override ownTimeoutMs = 60_000;
  static override flags = {
    'dry-run': ACT_FLAGS['dry-run'],
    yes: ACT_FLAGS.yes,
    reason: ACT_FLAGS.reason,
    'adopt-nodes': Flags.boolean({
      description: 'record the listed nodes as the members of a lane that has no membership record',
    }),
    ...laneSettingFlags({ showDefaults: false }),
  };
  protected readonly kind = 'cluster.upgrade';
  protected override acceptsLowerLevel = true;

  protected async perform(): Promise<ResultOf<'cluster.upgrade'>> {
    const { flags } = await this.parse(ClusterUpgrade);
    const named = NUMERIC_SETTINGS.find(({ flag }) => flags[flag] !== undefined);
    if (named !== undefined && !flags['adopt-nodes'])
      throw usageError(`--${named.flag} needs --adopt-nodes`, [seq('cluster upgrade', { help: true })]);
    const adoption = flags['adopt-nodes']
      ? chosenSettings(readGivenAgreedSettings('cluster upgrade', (await this.surroundings()).sources))
      : undefined;
    const timeoutMs = (await this.ownTimeout()).value;
    const cluster = await this.cluster();
    await this.refuseDefaultLaneAlone(cluster);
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
      adoption,
      otherLanes,
      again: this.asGiven,
      confirm: (plan) => this.confirmed({ level: 'disruptive', ...upgradeQuestion(plan) }, flags),
    });
    const apply = withFlags(unconfirmed(this.asGiven), { yes: true });
    return upgradeResult(done, { dryRun: Boolean(flags['dry-run']), home, apply });
  }
}
