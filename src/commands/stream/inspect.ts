import * as Flags from '@oclif/core/flags';
import { advice } from '../../core/errors/steps.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { LaneResult } from '../../cli/command/each-lane.js';
import type { Cluster } from '../../cli/compose/open-cluster.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import {
  FUEL_FLAGS,
  heightFlag,
  lanesFlagExcluding,
  READ_FLAGS,
  positiveFlag,
  RANGE_FLAGS,
} from '../../cli/support/flags/flags.js';
import type { FuelRow } from '../../core/fuel/matrix.js';
import type { FuelCluster } from '../../cli/compose/fuel-nodes.js';
import { MatrixWriter } from '../../cli/stream/matrix-writer.js';
import {
  laneMatrixResult,
  matrixCells,
  matrixColumns,
  matrixResult,
  rowData,
  rowLine,
} from '../../cli/present/stream/stream-matrix.js';
import type { KindedResult, ResultOf } from '../../cli/present/result.js';
import { askOptions } from '../../cli/compose/target.js';
import { strayText } from '../../core/inspect/stream/strays.js';
import { MatrixSummary, openMatrix, type MatrixRange, type MatrixRow } from '../../core/inspect/stream/matrix.js';

const ROUTINE = 'the nodes agree at every height inspected';

export default class StreamInspect extends SeqCommand<'stream.inspect'> {
  static override summary = 'Show which block each node holds at each height, and where the nodes diverge';
  static override description = [
    'Shows the newest 20 heights, and the first divergent height even if it is much older. Within a ' +
      'row, the same letter is the same block. Each height has a class: committed, pending, ' +
      'undetermined, orphan, conflict, damaged, missing or trimmed (see `seq explain CLASS`).',
    'Only the heights that are shown are checked for corrupt blocks. `seq stream verify` checks all of them. ' +
      'Of a long run of heights that no node holds, only the ends are shown.',
    '--on shows only some nodes, but each height is still classified over all nodes. A table or a JSON document ' +
      'holds up to 100,000 heights; plain, csv and ndjson are streamed and have no limit.',
    'Of many lanes, each lane whose nodes differ has a row with its verdict, and the lanes that agree share one row.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stream inspect -c lab',
    '<%= config.bin %> stream inspect --height 1042 --data',
    "<%= config.bin %> stream inspect --lanes 'tile-*'",
    '<%= config.bin %> stream inspect --from 1 --limit 1000000 --differing -o ndjson',
  ];
  static override deadline = 'without --lanes' as const;
  static override readsFuel = true;
  static override flags = {
    ...READ_FLAGS,
    ...FUEL_FLAGS,
    ...RANGE_FLAGS,
    ...lanesFlagExcluding('data', 'differing'),
    height: heightFlag({ exclusive: ['from', 'to'], description: 'only this height' }),
    limit: positiveFlag({
      description: 'maximum number of heights, newest first (default: 20, or the whole range with --from)',
    }),
    differing: Flags.boolean({ description: 'only heights at which the nodes differ' }),
    data: Flags.boolean({ description: 'show the items in the blocks' }),
  };
  protected readonly kind = 'stream.inspect';

  protected async perform(): Promise<ResultOf<'stream.inspect'> | KindedResult | null> {
    const { flags } = await this.parse(StreamInspect);
    const [from, to] = flags.height === undefined ? [flags.from, flags.to] : [flags.height, flags.height];
    if (from !== undefined && to !== undefined && to < from)
      throw usageError(`--to ${to} is below --from ${from}`, [advice('give the lower height as --from')]);
    const limit = flags.limit ?? (from === undefined ? 20 : Number.MAX_SAFE_INTEGER);
    const range = {
      from,
      to,
      limit,
      keepData: Boolean(flags.data),
      withDivergence: from === undefined && to === undefined,
    };
    if (flags.lanes !== undefined) return this.performLanes(flags.lanes, range);
    const fuel = await this.fuel();
    if (fuel !== null) {
      if (flags.data) throw usageError('--data is not supported with --dialect fuel', [advice('remove --data')]);
      return this.performFuel(fuel, { from, to, limit }, Boolean(flags.differing));
    }
    const cluster = await this.cluster();
    const isForOneLane = flags.height !== undefined || Boolean(flags.data || flags.differing);
    if (isForOneLane) await this.requireLaneSelection(cluster);
    const options = askOptions(cluster);
    const only = new Set(cluster.asked.map((node) => node.id));
    this.step('reading the streams of every node');
    const matrix = await openMatrix(
      {
        ...options,
        signal: this.signal,
        ...(cluster.settings.on === null ? {} : { only }),
      },
      range,
    );
    const summary = new MatrixSummary();
    const now = cluster.clock.wall();
    const { strays } = matrix;
    const format = await this.format();
    const writer = new MatrixWriter<MatrixRow, 'stream.inspect'>({
      kind: 'stream.inspect',
      format,
      fields: flags.fields ?? [],
      quiet: Boolean(flags.quiet),
      write: (text) => this.write(text),
      columns: matrixColumns([...only], Boolean(flags.data)).map((column) => column.key),
      cells: (row) => matrixCells(row, now),
      data: (row) => rowData(row, now),
      line: (row) => rowLine(row, now),
      heights: matrix.range === null ? 0 : matrix.range.to - matrix.range.from + 1,
    });
    const progress = this.longReading('read');
    const rows: MatrixRow[] = [];
    for await (const piece of matrix.pieces) {
      for (const row of piece) {
        summary.add(row);
        if (flags.differing && row.same) continue;
        if (!writer.streams) rows.push(writer.checked(row));
        else {
          const full = writer.take(row);
          if (full !== undefined) await full;
        }
      }
      progress.at(matrix.range!.to - piece.at(-1)!.height + 1, writer.heights);
    }
    progress.end();
    for (const row of matrix.divergentRows) summary.addFault(row);
    this.signal.throwIfAborted();
    await writer.flush();
    // Where every line is a height there is no place for other entries.
    if (writer.streams || format === 'ndjson' || format === 'csv')
      for (const text of [...strays.found.map(strayText), ...strays.untold]) this.note(`warning: ${text}`);
    const own = matrixResult(matrix, rows, summary, now, {
      withData: Boolean(flags.data),
      only,
      asText: !['json', 'ndjson', 'yaml'].includes(format),
      runs: format === 'table',
      // Programs that read rows expect only the heights of the range.
      listsDivergence: format !== 'csv' && !flags.quiet && flags.fields === undefined && flags.limit === undefined,
    });
    const inspectLane = (lane: Cluster): Promise<LaneResult> => this.inspectLane(lane, range);
    const all = isForOneLane ? own : await this.coverOtherLanes(cluster, own, ROUTINE, inspectLane);
    if (!writer.streams) return all;
    if (all.verdict?.verdict !== 'OK' && all.verdict !== own.verdict) this.warning(all.verdict!.reason);
    return null;
  }

  private async performLanes(pattern: string, range: MatrixRange): Promise<KindedResult> {
    const asLanes = this.switchKind('lanes');
    const lanes = await this.openLanes(pattern, ['table', 'plain']);
    return asLanes(lanes.result(await lanes.read('open', (lane) => this.inspectLane(lane, range)), ROUTINE));
  }

  private async inspectLane(lane: Cluster, range: MatrixRange): Promise<LaneResult> {
    const matrix = await openMatrix({ ...askOptions(lane), signal: this.signal }, range);
    const summary = new MatrixSummary();
    for await (const piece of matrix.pieces) for (const row of piece) summary.add(row);
    for (const row of matrix.divergentRows) summary.addFault(row);
    this.signal.throwIfAborted();
    return laneMatrixResult(matrix, summary);
  }

  private async performFuel(
    cluster: FuelCluster,
    wish: { from?: number | undefined; to?: number | undefined; limit: number },
    differing: boolean,
  ): Promise<KindedResult | null> {
    const asFuel = this.switchKind('fuel.inspect');
    const [{ FuelSummary, openFuelMatrix }, { fuelCells, fuelColumns, fuelMatrixResult, fuelRowData }] =
      await Promise.all([import('../../core/fuel/matrix.js'), import('../../cli/present/stream/fuel.js')]);
    const { flags } = await this.parse(StreamInspect);
    this.step('reading the streams of every node');
    const reading = this.longReading('read');
    const matrix = await openFuelMatrix({ ...cluster, signal: this.signal }, { ...wish, progress: reading.at });
    reading.end();
    const summary = new FuelSummary();
    const now = cluster.clock.wall();
    const ids = cluster.settings.on ?? matrix.nodes.map((node) => node.id);
    const writer = new MatrixWriter<FuelRow, 'fuel.inspect'>({
      kind: 'fuel.inspect',
      format: await this.format(),
      fields: flags.fields ?? [],
      quiet: Boolean(flags.quiet),
      write: (text) => this.write(text),
      heights: matrix.heights,
      columns: fuelColumns(ids).map((column) => column.key),
      cells: (row) => fuelCells(row, now),
      data: (row) => fuelRowData(row, now),
    });
    const rows: FuelRow[] = [];
    for await (const row of matrix.rows) {
      summary.add(row);
      if (differing && row.same) continue;
      if (writer.streams) await writer.take(row);
      else rows.push(writer.checked(row));
    }
    this.signal.throwIfAborted();
    await writer.flush();
    return writer.streams ? null : asFuel(fuelMatrixResult({ matrix, rows, summary }, cluster, { now, ids }));
  }
}
