import { join } from 'node:path';
import * as Flags from '@oclif/core/flags';
import { advice } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { LANES_FLAG, RANGE_FLAGS } from '../../cli/support/flags/flags.js';
import { exportResult } from '../../cli/present/bundle.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { writeBundle } from '../../cli/compose/write-bundle.js';
import type { ExportOptions } from '../../adapters/bundle/export.js';
import { DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import { ServerCheckups } from '../../adapters/bundle/server-checkups.js';
import { makeFolder } from '../../core/base/home.js';

type Wanted = Record<'from' | 'to', number | undefined> & { 'no-payloads': boolean };

export default class StreamExport extends SeqCommand<'stream.export'> {
  static override summary = 'Save the state of all nodes to a file, for offline analysis with --from-bundle';
  static override description = [
    "The bundle holds each node's state, stream and orphan blocks, the audit records, the " +
      "sequencers' heartbeats, and what `seq doctor` reads. Passwords are removed.",
    'Without --from and --to it covers all heights that the nodes retain; the newest 64 heights are always ' +
      'included. The file holds the items in the blocks, unless you give --no-payloads; hashes can be verified ' +
      'either way.',
    'With --lanes, --file is a directory, and each lane is written to LANE.bundle in it. Closed ' +
      'lanes are included.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stream export -c lab',
    '<%= config.bin %> stream export --from 1000 --to 1200 --file incident.bundle',
    '<%= config.bin %> stream verify --from-bundle incident.bundle',
  ];
  static override deadline = false;
  static override graceMs = 1000;
  static override flags = {
    file: Flags.string({
      helpValue: 'FILE',
      description: 'output file (default: seq-CLUSTER-TIME.bundle here); an existing file is never overwritten',
    }),
    ...RANGE_FLAGS,
    ...LANES_FLAG,
    'no-payloads': Flags.boolean({
      description: 'leave out the content of the blocks, and what the application has written',
    }),
  };
  protected readonly kind = 'stream.export';

  private readonly checkups = new ServerCheckups();

  protected async perform(): Promise<ResultOf<'stream.export'> | KindedResult> {
    const { flags } = await this.parse(StreamExport);
    if (flags.from !== undefined && flags.to !== undefined && flags.to < flags.from)
      throw usageError(`--to ${flags.to} is below --from ${flags.from}`, [advice('give the lower height as --from')]);
    const stamp = new Date().toISOString().replace(/[:.]/g, '-');
    if (flags.lanes !== undefined) return this.exportLanes(flags.lanes, flags.file ?? `seq-lanes-${stamp}`, flags);
    const cluster = await this.cluster();
    await this.requireLaneSelection(cluster);
    const path = flags.file ?? `seq-${cluster.identity.cluster || 'nodes'}-${stamp}.bundle`;
    const progress = this.longReading('read');
    return this.export(cluster, path, flags, progress.at).finally(() => progress.end());
  }

  /** The verdict of a lane is that of its export, not of its state. */
  private async exportLanes(pattern: string, folder: string, flags: Wanted): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    const exportLane = async (lane: Cluster): Promise<ResultOf<'stream.export'>> => {
      makeFolder(folder, 0o700);
      const path = join(folder, `${lane.identity.lane || DEFAULT_LANE_NAME}.bundle`);
      const { warnings = [], ...result } = await this.export(lane, path, flags, () => undefined);
      const reason = [`written to ${path}`, ...warnings].join('; ');
      if (warnings.length > 0) return { ...result, verdict: { verdict: 'WARN', reasonCode: 'NODE_DOWN', reason } };
      return { ...result, verdict: { verdict: 'OK', reasonCode: 'OK', reason } };
    };
    const result = await this.eachLane(pattern, exportLane, 'closed too');
    return asLanes({ ...result, data: { ...result.data, folder }, facts: [['folder', folder]] });
  }

  private async export(
    cluster: Cluster,
    path: string,
    flags: Wanted,
    progress: ExportOptions['progress'],
  ): Promise<ResultOf<'stream.export'>> {
    const { from, to } = flags;
    const payloads = !flags['no-payloads'];
    this.step(`reading every node into ${path}`);
    const request = { path, from, to, payloads, progress, version: this.config.version, signal: this.signal };
    const { exported, ...written } = await writeBundle(cluster, { ...request, checkups: this.checkups });
    return exportResult(exported, { path, payloads, ...written });
  }
}
