import type { Interfaces } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import { advice } from '../../core/errors/steps.js';
import type { SeqError } from '../../core/errors/errors.js';
import type { CommittedBlock } from '../../core/ports/ports.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import { limitHeapGrowth } from '../../cli/support/process/heap-growth.js';
import { usageError } from '../../cli/support/terminal/failure.js';
import { BUNDLE_FLAG, heightFlag, LANES_FLAG, positiveFlag } from '../../cli/support/flags/flags.js';
import type { ResultOf } from '../../cli/present/result.js';
import { parseTimeWindow } from '../../cli/support/flags/time-window.js';
import { parseCount } from '../../cli/support/flags/units.js';
import { openArchives, readOffline } from '../../cli/compose/archives.js';
import { refuseForeignSources } from '../../cli/compose/local-chains.js';
import { warnOfAcceptedLoss } from '../../cli/compose/stores.js';
import { nodesAfterRecovery } from '../../core/read/tail-recovered.js';
import { TailWriter } from '../../cli/stream/tail-writer.js';
import type { TailLanesOptions } from '../../cli/stream/tail-lanes.js';
import { namesDefaultLane, runPattern, withoutDefaultLane } from '../../core/fleet/run-pattern.js';
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import { parseCursor } from '../../core/format/chain/cursor.js';
import { tailBlocks, tailFromCursor, tailSince, type TailOptions } from '../../core/read/tail.js';
import { CALLER_FLAGS } from '../../cli/compose/caller.js';
import { parsePeerFlag } from '../../cli/support/flags/address-flags.js';

type TailFlags = Interfaces.InferredFlags<typeof StreamTail.flags>;
type Reader = (signal: AbortSignal) => Promise<void>;

interface TailRange {
  /** The flag that gave the start, if any. */
  start: 'since' | 'after' | 'from' | undefined;
  from: TailOptions['from'];
  cursor: Exclude<ReturnType<typeof parseCursor>, string> | undefined;
  windowAt: ReturnType<typeof parseTimeWindow>;
}

/** The items of a block are garbage once they are printed. */
const HEAP_GROWTH_PERCENT = 50;

export default class StreamTail extends SeqCommand<'stream.tail'> {
  static override summary = 'Print committed blocks, or their items, in order';
  static override description = [
    'Blocks are read from a quorum of nodes, so nothing is printed before it is committed. Blocks ' +
      'that the nodes no longer retain come from --store, --backup, --peer or the running sequencers, ' +
      'once their hash chain is verified up to a block that is committed on the nodes. If one of these ' +
      'sources is damaged or stops, the command names it on stderr and continues with the next one.',
    'With --since, and for a start more than 10,000 blocks or 64 MiB below the nodes, a source that has the ' +
      'committed block is trusted for earlier hashes. Each link is then verified when the output reaches it.',
    'With --items, each line has the height, the index and the item, separated by tabs. Printable ' +
      'UTF-8 is printed unchanged, and anything else as base64:…. --raw prints only the bytes of each ' +
      'item and a newline. A block built by a child process (--producer exec) is printed as a single ' +
      'item.',
    'With --items, --fields selects from lane, height, index, timestamp (of the block, in ms since 1970), key, data, ' +
      'base64 and cursor.',
    'In JSON each item has a `cursor`. --after continues after that item, and exits with 76 ' +
      "(CURSOR_LOST) if a cluster recovery has discarded that item's block.",
    '--since and --until select blocks by their timestamps, and include both ends. A --since before the available ' +
      'history exits with 66 (BLOCK_TRIMMED), and names the earliest time. With --follow, an --until in the future ' +
      'ends the command at the first later block. A printed time without a year or a day means its most ' +
      'recent occurrence.',
    "--lanes reads every matching lane from a fleet's processes, including removed lanes and, with --follow, " +
      'new ones. Each line has its lane, and only the lines of one lane are in order. --from head starts at the ' +
      'present time. A lane that cannot be read is named on stderr, and the others continue. Without --follow, ' +
      'the command then fails, unless the blocks were trimmed or purged and no start was given.',
    'There is no --timeout unless you give one, because the output may be piped into a pager. Each single read still ' +
      'has a time limit.',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> stream tail -c lab --follow',
    '<%= config.bin %> stream tail --items --from 1 -o plain',
    '<%= config.bin %> stream tail --raw --from 1 --to 100 > items.txt',
    '<%= config.bin %> stream tail --items --since 2h --until 1h',
    '<%= config.bin %> stream tail --items --from 1 -o csv --fields timestamp,lane,key,data',
    "<%= config.bin %> stream tail --lanes 'tile-*' --items --from head --follow",
  ];
  static override deadline = false;
  static override flags = {
    ...BUNDLE_FLAG,
    lanes: {
      ...LANES_FLAG.lanes,
      exclusive: [...LANES_FLAG.lanes.exclusive!, 'after', 'to', 'store', 'backup', 'offline'],
    },
    from: Flags.string({ helpValue: 'HEIGHT|floor|head', default: 'floor', description: 'where to start' }),
    after: Flags.string({ helpValue: 'CURSOR', description: 'start after the item with this cursor' }),
    since: Flags.string({
      helpValue: 'AGE|TIME',
      description: 'start at this age or time, such as 8h, 14:00 or 2026-03-01T12:00:00Z',
    }),
    until: Flags.string({ helpValue: 'AGE|TIME', description: 'end after this age or time' }),
    to: heightFlag({ description: 'end after this height' }),
    limit: positiveFlag({ description: 'end after N lines' }),
    follow: Flags.boolean({ char: 'f', description: 'keep running, and print new blocks as they are committed' }),
    items: Flags.boolean({ description: 'print the items of the blocks' }),
    raw: Flags.boolean({ description: 'print only the bytes of each item, followed by a newline' }),
    store: Flags.string({
      helpValue: 'DIR',
      description: "a sequencer's store, for blocks that the nodes no longer keep",
    }),
    backup: Flags.string({
      helpValue: 'TARGET',
      description: "a backup, for blocks that the nodes no longer keep (default: the context's)",
    }),
    offline: Flags.boolean({
      exclusive: ['follow', 'peer', 'from-bundle'],
      description:
        'read only --store or --backup, without contacting the nodes (the default if no cluster is configured)',
    }),
    peer: Flags.string({
      parse: parsePeerFlag,
      multiple: true,
      multipleNonGreedy: true,
      helpValue: 'URL',
      description:
        "a sequencer's HTTP address, for --lanes or blocks that the nodes no longer keep (default: all known ones)",
    }),
    ...CALLER_FLAGS,
  };
  protected readonly kind = 'stream.tail';

  protected async perform(): Promise<ResultOf<'stream.tail'> | null> {
    const { flags, metadata } = await this.parse(StreamTail);
    const cursor = flags.after === undefined ? undefined : parseCursor(flags.after);
    if (typeof cursor === 'string')
      throw usageError(`--after ${cursor}`, [
        advice('pass the `cursor` field of an item, as printed by --items -o ndjson'),
      ]);
    const [start, otherStart] = (['since', 'after', 'from'] as const).filter(
      (name) => flags[name] !== undefined && !metadata.flags[name]?.setFromDefault,
    );
    if (otherStart)
      throw usageError(`--${start} cannot be combined with --${otherStart}`, [
        advice(`pass either --${start} or --${otherStart}`),
      ]);
    const windowAt = parseTimeWindow(flags, (text) => this.note(text));
    const items = flags.items || cursor !== undefined;
    const from = cursor
      ? cursor.height
      : flags.from === 'floor' || flags.from === 'head'
        ? flags.from
        : parseCount(flags.from, '--from', 0, 'floor, head or ');
    const format = await this.format();
    const asDocument = !flags.raw && (format === 'json' || format === 'yaml');
    if (flags.follow && asDocument)
      throw usageError(`-o ${format} prints a single document, so it cannot be used with --follow`, [
        advice('-o ndjson'),
      ]);
    if (typeof from === 'number' && flags.to !== undefined && flags.to < from)
      throw usageError(`--to ${flags.to} is below --from ${from}`, [advice('give the lower height as --from')]);
    const writer = new TailWriter({
      write: (text) => this.write(text),
      format,
      items: items || flags.raw,
      raw: flags.raw,
      hasLanes: flags.lanes !== undefined,
      fields: flags.fields ?? [],
      quiet: flags.quiet,
      limit: flags.limit ?? Infinity,
    });
    const finish = async (): Promise<ResultOf<'stream.tail'> | null> => {
      await writer.flush();
      this.signal.throwIfAborted();
      if (!asDocument) return null;
      return { data: items ? { items: writer.collected.items } : { blocks: writer.collected.blocks } };
    };
    const range: TailRange = { start, from, cursor, windowAt };
    if (flags.lanes === undefined) {
      await this.tailLane(writer, flags, range, this.signal);
      return finish();
    }
    const { follow = false, peer: peers = [] } = flags;
    runPattern(flags.lanes);
    const window = windowAt?.(Date.now());
    const sinceMs = from === 'head' ? Date.now() : start === 'since' ? window?.since : undefined;
    if (follow ? flags.until !== undefined : from === 'head')
      throw usageError(`with --lanes, ${follow ? '--until cannot be combined with' : '--from head needs'} --follow`, [
        advice(follow ? 'omit --until or --follow' : 'add --follow, or use --since'),
      ]);
    // The feed of many lanes never has the default lane.
    const pattern = withoutDefaultLane(flags.lanes);
    const readers: Reader[] = [];
    if (namesDefaultLane(flags.lanes)) readers.push((signal) => this.tailLane(writer, flags, range, signal));
    if (pattern !== '')
      readers.push((signal) =>
        this.tailLanes(writer, peers, {
          pattern,
          follow,
          signal,
          start:
            sinceMs === undefined
              ? { kind: 'height', height: typeof from === 'number' ? Math.max(1, from) : 1 }
              : { kind: 'time', sinceMs },
          isAtFloor: from === 'floor' && sinceMs === undefined,
          untilMs: window?.until ?? Infinity,
        }),
      );
    if (follow) await followUntilOneEnds(readers, this.signal);
    else for (const read of readers) if (!writer.full) await read(this.signal);
    return finish();
  }

  private async tailLane(writer: TailWriter, flags: TailFlags, range: TailRange, signal: AbortSignal): Promise<void> {
    const { start, from, cursor, windowAt } = range;
    const open = () => this.cluster(flags.lanes === undefined ? {} : { lane: DEFAULT_LANE });
    const { store } = flags;
    const knownBackup = async (): Promise<string> =>
      flags['from-bundle'] === undefined ? (await this.setting('backup')).value : '';
    const backup = flags.offline && store === undefined ? (await knownBackup()) || undefined : flags.backup;
    const isLocal = store !== undefined || backup !== undefined;
    if (flags.offline && !isLocal) throw usageError('--offline needs --store or --backup', []);
    warnOfAcceptedLoss(store, (text) => this.warning(text));
    const cluster = flags.offline
      ? null
      : await open().catch((error: SeqError) => {
          if (error.code === 'NO_CLUSTER' && isLocal && !flags.follow) return null;
          throw error;
        });
    if (cluster !== null) await this.requireLaneSelection(cluster);
    const nowMs = cluster?.clock.wall() ?? Date.now();
    const { since, until = Infinity } = windowAt?.(nowMs) ?? {};
    const sinceMs = start === 'since' ? since : undefined;
    const lane = cluster?.identity.lane ?? (await this.setting('lane')).value;
    const shownLane = flags.lanes === undefined ? lane : DEFAULT_LANE_NAME;
    const local = { lane, store, backup, signal, onClose: this.onClose.bind(this) };
    this.step('reading committed blocks');
    if (cluster !== null) await refuseForeignSources(flags, { ...cluster.identity, signal });
    const onFailover = (message: string): void => this.note(`warning: ${message}`);
    const tail = (options: TailOptions) => {
      if (sinceMs !== undefined) return tailSince(sinceMs, options);
      return cursor ? tailFromCursor(cursor, options) : tailBlocks(options);
    };
    const blocks =
      cluster === null
        ? readOffline({ ...local, from, to: flags.to, cursor, sinceMs, onFailover })
        : tail({
            nodes: cluster.nodes,
            limitMs: cluster.nodeTimeoutMs,
            clock: cluster.clock,
            signal,
            from,
            to: flags.to,
            // An idle lane may never get the later block that would end the command.
            follow: flags.follow && until > nowMs,
            open: cluster.openMember,
            recovered: nodesAfterRecovery(cluster, open),
            onWait: (reason) => this.note(`waiting: ${reason}`),
            onFailover,
            onDistantAnchor: (height) =>
              this.note(
                `note: the source has the committed block ${height}, and is trusted for the links that are not printed`,
              ),
            archives: (view) =>
              openArchives({
                followsMoves: true,
                ...local,
                knownBackup,
                announced: flags['from-bundle'] === undefined,
                peers: flags.peer ?? [],
                access: () => this.callerAccess(),
                view,
              }),
          });
    limitHeapGrowth(HEAP_GROWTH_PERCENT);
    let isAtFloor = start === undefined;
    for await (const block of blocks) {
      if (block.timestamp > until) {
        if (isAtFloor && block.height > 1) this.warning(untilBelowFloor(block));
        break;
      }
      isAtFloor = false;
      await writer.take(block, block.height === cursor?.height ? cursor.index + 1 : 0, shownLane);
      if (flags.follow) await writer.flush();
      if (writer.full) break;
    }
  }

  private async tailLanes(
    writer: TailWriter,
    peers: readonly string[],
    range: Omit<TailLanesOptions, 'warn' | 'notify'>,
  ): Promise<void> {
    const fleet = await this.fleet(range.pattern);
    const [{ fleetFeedSources }, { tailLanes }] = await Promise.all([
      import('../../cli/compose/fleet-feed.js'),
      import('../../cli/stream/tail-lanes.js'),
    ]);
    const sources = await fleetFeedSources(fleet.cluster, await this.callerAccess(), { peers, ...range });
    this.step('reading committed blocks');
    const warn = (text: string): void => this.note(`warning: ${text}`);
    // A JSON document must have the notice too, but a command's warnings are printed only when it ends.
    const notify = range.follow ? warn : (text: string): void => this.warning(text);
    const { hasLanes, error } = await tailLanes(sources, writer, { ...range, warn, notify });
    await writer.flush();
    this.signal.throwIfAborted();
    if (error) throw error;
    // It throws for a pattern that matches no lane.
    if (!hasLanes) await fleet.list('closed too');
  }
}

/** A reader ends at --limit or with an error, and either ends the command. */
async function followUntilOneEnds(readers: readonly Reader[], signal: AbortSignal): Promise<void> {
  const ended = new AbortController();
  await Promise.race(readers.map((read) => read(AbortSignal.any([signal, ended.signal])))).finally(() => ended.abort());
}

function untilBelowFloor({ height, timestamp }: CommittedBlock): string {
  return (
    `--until is before the default start, which is block ${height} at ${new Date(timestamp).toISOString()}; ` +
    'add --since or --from to read older blocks'
  );
}
