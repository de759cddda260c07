import * as Flags from '@oclif/core/flags';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { namesText } from '../../core/text/names-text.js';
import { seq } from '../../core/errors/steps.js';
import { ChangeCommand } from '../../cli/command/change-command.js';
import { readGivenAgreedSettings, laneSettingFlags } from '../../cli/run/given-agreed-settings.js';
import { changeInLanes } from '../../cli/command/change-lanes.js';
import { storeMarksFor } from '../../cli/compose/forgotten-stores.js';
import { switchAutoRecover } from '../../core/change/roster/auto-recover.js';
import { changeText, membersChange } from '../../cli/present/cluster/members.js';
import { KindedResult, type ResultOf } from '../../cli/present/result.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { ACT_FLAGS } from '../../cli/support/flags/flags.js';
import { changingSettings } from '../../core/change/membership/lane-changes.js';
import { NUMERIC_SETTINGS } from '../../core/protocol/lane-settings.js';

export default class ClusterSet extends ChangeCommand<'cluster.set'> {
  static override summary = 'Change shared settings: automatic recovery, de-duplication, block size, producer';
  static override description = [
    'Each lane has its own settings. The command changes one lane, or the lanes that match --lanes.',
    'Running sequencers apply a new de-duplication window at once. An item that is retried after its key has left ' +
      'the window is sequenced twice.',
    'After a change of --max-block-bytes, restart the sequencers one at a time. The limit must still ' +
      'fit the largest item. After a change of --producer, sequencers that use a different --producer ' +
      'exit.',
    'Automatic recovery is on in a new cluster. It covers the default lane and the lanes created by seq lane ' +
      'add. The stores of the running sequencers become the initial list of ' +
      'stores that automatic recovery waits for (the roster). See docs/RECOVERY.md.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> cluster set --auto-recover on --yes',
    '<%= config.bin %> cluster set --dedup-window 48h --yes',
  ];
  static override ownTimeoutMs = 60_000;
  static override flags = {
    ...ACT_FLAGS,
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      description: "change every lane that matches ('*' for all, including the default lane)",
      exclusive: ['lane', 'expect-leader', 'expect-epoch'],
    }),
    ...laneSettingFlags({ showDefaults: false }),
    'auto-recover': Flags.string({
      helpValue: 'on|off',
      options: ['on', 'off'],
      description:
        'whether the sequencers recover the nodes by themselves after a power cut; covers the default ' +
        'lane and lanes created by seq lane add',
      exclusive: ['lane', 'lanes', ...NUMERIC_SETTINGS.map(({ flag }) => flag), 'producer'],
    }),
    producer: Flags.string({
      helpValue: 'batch|exec',
      options: ['batch', 'exec'],
      description: 'what builds the blocks of this lane from now on',
    }),
  };
  protected readonly kind = 'cluster.set';

  protected async perform(): Promise<ResultOf<'cluster.set'> | KindedResult> {
    const { flags } = await this.parse(ClusterSet);
    const around = await this.surroundings();
    const given = readGivenAgreedSettings('cluster set', around.sources);
    const on = flags['auto-recover'] === undefined ? undefined : flags['auto-recover'] === 'on';
    const named = NUMERIC_SETTINGS.filter(({ flag }) => flags[flag] !== undefined);
    const settings = {
      ...(on === undefined ? {} : { autoRecover: on }),
      ...Object.fromEntries(named.map(({ name }) => [name, given[name].value])),
      ...(flags.producer === undefined ? {} : { producer: given.producer.value }),
    };
    if (Object.keys(settings).length === 0)
      throw usageError('no setting is given', [seq('cluster set', { 'dedup-window': '48h', 'dry-run': true })]);
    const cluster = await (on === undefined ? this.lanesCluster(flags) : this.cluster({ lane: DEFAULT_LANE }));
    if (on === undefined) await this.requireLaneSelection(cluster);
    const change = {
      what: changeText({ kind: 'set', settings }),
      useCase: changingSettings(settings),
      // Its sequencers cannot join this roster, so the setting would keep all of them from leading.
      isOfOneCluster: on === true,
      // `status` finds an interrupted switch by the default lane, so that lane has the setting while any other does.
      isHomeFirst: on === true,
      ...membersChange(this.asGiven, cluster.settings.context),
    };
    // A lane's settings are its own: other lanes are changed only where a pattern names them.
    const options = { ...(await this.lanesOptions(flags, cluster)), leavesLanes: true };
    if (on === undefined) return changeInLanes(cluster, change, options);
    const inAllLanes = { ...options, leavesLanes: false, confirm: async () => undefined };
    const request = { ...options, marks: storeMarksFor(cluster.nodes) };
    const { result, effect, warnings } = await switchAutoRecover(cluster, on, request, (dryRun) =>
      changeInLanes(cluster, change, { ...inAllLanes, dryRun }),
    );
    // The parser does not accept --lanes together with --auto-recover.
    if (result instanceof KindedResult) return result;
    const { lanes = [] } = result.data;
    const uncovered = lanes.flatMap(({ lane, state }) => (on && state === 'left' ? lane : []));
    if (uncovered.length > 0)
      warnings.push(
        `automatic recovery does not cover ${namesText(uncovered)}; after a power cut, a lane created by ` +
          'seq cluster init --lane needs seq cluster recover. Use seq lane add for new lanes',
      );
    const text = effect?.map((line) => line.trim()).join('\n');
    return { ...result, ...(text && { text }), warnings: [...(result.warnings ?? []), ...warnings] };
  }
}
