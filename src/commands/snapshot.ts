import * as Flags from '@oclif/core/flags';
import { SeqCommand } from '../cli/command/base-command.js';
import { CALLER_FLAGS, HTTP_FLAG } from '../cli/compose/caller.js';
import { requireLane } from '../cli/compose/require-lane.js';
import { fleetOf } from '../core/fleet/lane-access.js';
import { askOptions } from '../cli/compose/target.js';
import type { ResultOf } from '../cli/present/result.js';
import { presentSnapshots } from '../cli/present/snapshot.js';
import { announcedAddresses } from '../cli/submit/addresses.js';
import { sequencerUrl } from '../cli/support/flags/sequencer-url.js';
import { requireProcessViews } from '../core/change/placement/fleet-state.js';
import { takeSnapshots } from '../core/change/take-snapshots.js';
import { selectionPattern } from '../core/fleet/run-pattern.js';
import { liveProcesses } from '../core/fleet/processes.js';
import { inspectCluster } from '../core/inspect/view/inspect.js';
import { refuseNoAnswer } from '../core/inspect/view/nodes/no-answer.js';

export default class Snapshot extends SeqCommand<'snapshot'> {
  static override summary = "Take a snapshot of the application's state";
  static override description = [
    'Asks the child process of every sequencer in the lane, or of those given by --http, to save its ' +
      'state, and waits until each snapshot is on disk. The child process must support the feature ' +
      '"snapshot" (docs/EXEC.md). For periodic snapshots, use seq run --snapshot-every.',
    'Exits with 1 if only some of the sequencers took a snapshot.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> snapshot -c prod',
    "<%= config.bin %> snapshot -c prod --lanes 'tile-*'",
    '<%= config.bin %> snapshot --http http://10.0.0.5:7070 --http-token-file token',
  ];
  static override flags = {
    ...HTTP_FLAG,
    lanes: Flags.string({
      helpValue: 'PATTERN[,PATTERN]',
      exclusive: ['lane'],
      description: 'take a snapshot in every matching lane (for sequencers that run with --lanes)',
    }),
    ...CALLER_FLAGS,
  };
  static override deadline = false;
  protected readonly kind = 'snapshot';

  protected async perform(): Promise<ResultOf<'snapshot'>> {
    const { flags } = await this.parse(Snapshot);
    const wanted = selectionPattern(flags.lanes ?? '*');
    const access = await this.callerAccess();
    flags.http &&= flags.http.map((address) => sequencerUrl(address, access));
    const { urls, lane } = flags.http ? { urls: flags.http, lane: flags.lane } : await this.announced(flags.lanes);
    this.step('waiting for the snapshots');
    const { at: progress } = this.longReading('taken', 'snapshots');
    const order = { urls, access: { ...access, lane }, wanted, signal: this.signal, progress };
    return presentSnapshots(await takeSnapshots(order));
  }

  private async announced(lanes: string | undefined): Promise<{ urls: string[]; lane: string | undefined }> {
    const cluster = await this.cluster();
    this.step('looking up the addresses of the sequencers');
    if (lanes !== undefined) {
      const processes = liveProcesses(await requireProcessViews(await fleetOf(cluster)));
      return { urls: processes.flatMap(({ record }) => record.url || []), lane: undefined };
    }
    await requireLane(cluster, () => this.surroundings(''));
    const { nodes, nodeTimeoutMs, settings } = cluster;
    const { urls, nodesAnswered } = await announcedAddresses(nodes, nodeTimeoutMs, []);
    if (urls.length + nodesAnswered === 0) refuseNoAnswer(await inspectCluster(askOptions(cluster)));
    return { urls: urls.length > 0 ? urls : [...settings.sequencers], lane: settings.lane };
  }
}
