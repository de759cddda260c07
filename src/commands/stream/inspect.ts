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
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import type { HeightComparison } from '../../core/compare/types.js';
import { outputWidth } from '../../cli/command/terminal.js';
import { askOptions } from '../../cli/compose/target.js';
import { strayText } from '../../core/inspect/stream/strays.js';
import {
  MatrixSummary,
  narrowed,
  openMatrix,
  type Matrix,
  type MatrixRange,
  type MatrixRow,
} from '../../core/inspect/stream/matrix.js';

const ROUTINE = 'the nodes agree at every height inspected';
/** The share of --timeout that the search for items may take. The rest of the answer needs time too. */
const SEARCH_SHARE = 0.4;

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
    '--height with --data shows every version of that block: in the streams, among the orphans, in streams that ' +
      'were set aside, and in the stores. It shows how each differs from the committed one, and looks for the ' +
      'items of the others in the chain, for up to 40% of --timeout. -o wide lists up to 1,000 differences and ' +
      'items, and JSON has the fate of every item.',
    'Of many lanes, each lane whose nodes differ has a row with its verdict, and the lanes that agree share one row.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stream inspect -c lab',
    '<%= config.bin %> stream inspect --height 1042 --data',
    '<%= config.bin %> stream inspect --height 1042 --raw B > block.bin',
    "<%= config.bin %> stream inspect --lanes 'tile-*'",
    '<%= config.bin %> stream inspect --from 1 --limit 1000000 --differing -o ndjson',
  ];
  static override deadline = 'without --lanes' as const;
  static override readsFuel = true;
  static override flags = {
    ...READ_FLAGS,
    ...FUEL_FLAGS,
    ...RANGE_FLAGS,
    ...lanesFlagExcluding('data', 'differing', 'raw'),
    height: heightFlag({ exclusive: ['from', 'to'], description: 'only this height' }),
    limit: positiveFlag({
      description: 'maximum number of heights, newest first (default: 20, or the whole range with --from)',
    }),
    differing: Flags.boolean({ description: 'only heights at which the nodes differ' }),
    data: Flags.boolean({ description: 'show the items in the blocks; with --height, compare all versions' }),
    raw: Flags.string({
      helpValue: 'VERSION',
      dependsOn: ['height'],
      exclusive: ['output', 'json', 'fields', 'watch'],
      description: 'write the exact payload of the version with this letter or hash to stdout',
    }),
    store: Flags.directory({
      helpValue: 'DIR',
      dependsOn: ['height'],
      description: 'also compare the block in this local store directory (implies --data)',
    }),
    backup: Flags.string({
      helpValue: 'TARGET',
      dependsOn: ['height'],
      description: 'also compare the block in this backup: a directory, or s3://BUCKET[/PREFIX] (implies --data)',
    }),
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'stream.inspect';

  protected async perform(): Promise<ResultOf<'stream.inspect'> | KindedResult | null> {
    const { flags } = await this.parse(StreamInspect);
    const [from, to] = flags.height === undefined ? [flags.from, flags.to] : [flags.height, flags.height];
    if (from !== undefined && to !== undefined && to < from)
      throw usageError(`--to ${to} is below --from ${from}`, [advice('give the lower height as --from')]);
    if (flags.raw !== undefined && process.stdout.isTTY)
      throw usageError('--raw does not write to a terminal, because a payload may hold control characters', [
        advice('redirect the output to a file or a pipe, or use --data'),
      ]);
    const limit = flags.limit ?? (from === undefined ? 20 : Number.MAX_SAFE_INTEGER);
    const range = {
      from,
      to,
      limit,
      keepData: Boolean(flags.data),
      withDivergence: from === undefined && to === undefined,
    };
    if (flags.lanes !== undefined) return this.performLanes(flags.lanes, range);
    const hasArchive = flags.store !== undefined || flags.backup !== undefined;
    const comparedHeight = flags.data || hasArchive || flags.raw !== undefined ? flags.height : undefined;
    const fuel = await this.fuel();
    if (fuel !== null) {
      if (hasArchive)
        throw usageError('the fuel dialect has no stores and no backups', [advice('remove --store and --backup')]);
      if (flags.data && flags.height === undefined)
        throw usageError('with --dialect fuel, --data needs --height', [advice('add --height, or remove --data')]);
      return this.performFuel(fuel, { from, to, limit }, comparedHeight);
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
    if (comparedHeight !== undefined) return this.performComparison(cluster, matrix, comparedHeight);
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

  private async performComparison(
    cluster: Cluster,
    matrix: Matrix,
    height: number,
  ): Promise<ResultOf<'stream.inspect'> | null> {
    const { flags } = await this.parse(StreamInspect);
    const [{ compareHeight }, { openArchives }] = await Promise.all([
      import('../../core/compare/compare-height.js'),
      import('../../cli/compose/archives.js'),
    ]);
    const archives = await openArchives({
      lane: cluster.identity.lane,
      store: flags.store,
      backup: flags.backup,
      knownBackup: async () => (flags['from-bundle'] === undefined ? (await this.setting('backup')).value : ''),
      peers: [],
      announced: flags['from-bundle'] === undefined,
      access: () => this.callerAccess(),
      view: matrix.view,
      signal: this.signal,
      machine: this.machine,
      onClose: (close) => this.onClose(close),
    });
    this.step(`comparing the versions of block ${height}`);
    const progress = this.longReading('searched', 'blocks');
    const { row, ...comparison } = await compareHeight(
      {
        ...askOptions(cluster),
        signal: this.signal,
        inspected: matrix,
        archives: () => Promise.resolve(archives),
        withData: flags.raw === undefined,
        searchTimeoutMs: flags.raw === undefined ? SEARCH_SHARE * (await this.setting('timeout')).value : 0,
        searchProgress: progress.at,
      },
      height,
    );
    progress.end();
    const only = new Set(cluster.asked.map((node) => node.id));
    const rows = row === undefined ? [] : [cluster.settings.on === null ? row : narrowed(row, only)];
    const summary = new MatrixSummary();
    for (const one of rows) summary.add(one);
    const format = await this.format();
    // Beside the letters of other versions, the items of A would seem to be theirs.
    const hidesItems = format === 'plain' && flags.fields === undefined && comparison.versions.length > 1;
    const listed = rows
      .filter(({ same }) => !flags.differing || !same)
      .map((one) => (hidesItems && !one.same ? { ...one, data: undefined } : one));
    const result = matrixResult(matrix, listed, summary, cluster.clock.wall(), {
      withData: flags.fields !== undefined || (format !== 'table' && format !== 'wide'),
      only,
      asText: !['json', 'ndjson', 'yaml'].includes(format),
      runs: format === 'table',
    });
    return this.showComparison(result, comparison);
  }

  /** Null after --raw, which writes the payload itself. */
  private async showComparison<Shown extends ResultOf<'stream.inspect' | 'fuel.inspect'>>(
    result: Shown,
    comparison: HeightComparison,
  ): Promise<Shown | null> {
    const { flags } = await this.parse(StreamInspect);
    const { payloadOf, withComparison } = await import('../../cli/present/stream/comparison.js');
    const hasOnlyRows = Boolean(flags.quiet) || flags.fields !== undefined;
    if (flags.raw === undefined)
      return withComparison(result, comparison, { format: await this.format(), width: outputWidth(), hasOnlyRows });
    await this.write(payloadOf(comparison, flags.raw));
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
    comparedHeight: number | undefined,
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
    let lastRow: FuelRow | undefined;
    for await (const row of matrix.rows) {
      summary.add(row);
      lastRow = row;
      if (flags.differing && row.same) continue;
      if (writer.streams) await writer.take(row);
      else rows.push(writer.checked(row));
    }
    this.signal.throwIfAborted();
    await writer.flush();
    if (writer.streams) return null;
    const result = fuelMatrixResult({ matrix, rows, summary }, cluster, { now, ids });
    if (comparedHeight === undefined) return asFuel(result);
    const { compareFuelHeight } = await import('../../core/compare/compare-fuel.js');
    const shown = await this.showComparison(result, await compareFuelHeight(cluster, comparedHeight, lastRow));
    return shown && asFuel(shown);
  }
}
