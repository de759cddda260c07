// The committed chain as a stream: every block once, in order. It reads archives below the floor, then the nodes'
// retained range, then each new head. It never yields an uncommitted block, and never leaves a gap. A block that cannot
// be proven or read ends the stream with a reason. docs/PROTOCOL.md sections 7 and 9.
import { advice, seq } from '../errors/steps.js';
import { pause } from '../base/pause.js';
import { isErrorCode } from '../errors/error-codes.js';
import { EXIT, SeqError } from '../errors/errors.js';
import type { CommittedBlock, NodePort } from '../ports/ports.js';
import { findTimeStart, isSince, type TimestampSource } from '../base/time-search.js';
import { cursorLost, type Cursor } from '../format/chain/cursor.js';
import type { Hash, Height } from '../protocol/types.js';
import { inspectWithProbes } from '../inspect/view/inspect.js';
import type { ClusterView } from '../inspect/view/cluster-view.js';
import type { NodeProbe } from '../nodes/node-probe.js';
import { membershipOf } from '../nodes/discovery/membership.js';
import type { TailContext } from './tail-context.js';
import {
  BlockSource,
  type AnchoredRange,
  type BlockSourceOptions,
  type BlockUnavailable,
} from '../block-source/block-source.js';
import { belowFloor, readArchives, type Archive, type CheckpointOptions } from './tail-archive.js';
import { followHead, type Followed } from './tail-follow.js';
import { TailNodes } from './tail-nodes.js';
import { readRetained, type RetainedNode } from './tail-retained.js';
import { readArchiveTimestamp, readNodeTimestamp } from './tail-timestamps.js';

export interface TailOptions
  extends Omit<TailContext, 'configured' | 'configuration'>, Pick<BlockSourceOptions, 'onFailover'>, CheckpointOptions {
  /** A height, the lowest that the nodes retain, or the newest committed one. */
  from: Height | 'floor' | 'head';
  /** Ends after this height. */
  to?: Height;
  /** Continues with new blocks as they are committed. */
  follow?: boolean;
  /** Opens a node that became a member while the stream is read. Absent: it is not read. */
  open?: TailNodes['open'];
  /** Asked while following waits. After a lossless recovery it returns the nodes, opened for their new generation. */
  recovered?: () => Promise<Reopened | null>;
  /** Called once for each reason while following waits for a quorum. */
  onWait?: (reason: string) => void;
  /** Called only for blocks that the nodes have trimmed or cannot return. */
  archives?: (view: ClusterView) => Promise<Archive[]>;
}

const RETRY_MS = 200;
/** A committed block counts as unreadable after this many probes without progress: 10 s while following. */
const FRUITLESS_PROBES = 50;

/** As `tailBlocks`, from the block that `cursor` names. Throws CURSOR_LOST when the nodes prove that it is gone. */
export async function* tailFromCursor(
  cursor: Cursor,
  options: Omit<TailOptions, 'from'>,
): AsyncGenerator<CommittedBlock> {
  yield* blocksFromCursor(cursor, await begin({ ...options, from: cursor.height }));
}

export async function* tailBlocks(options: TailOptions): AsyncGenerator<CommittedBlock> {
  yield* blocksOf(await begin(options));
}

/** As `tailBlocks`, from the first block whose timestamp is at least `sinceMs`. Throws TimeTrimmed. */
export async function* tailSince(sinceMs: number, options: Omit<TailOptions, 'from'>): AsyncGenerator<CommittedBlock> {
  const reading = await begin({ ...options, from: 'floor', usesCheckpoints: true });
  const start = await findTimeStart(timestampsOf(reading), sinceMs);
  for await (const block of blocksOf(startingAt(start.height, reading))) if (isSince(start, block)) yield block;
}

/** The nodes of one generation, and a probe in which a quorum of them has answered. */
interface Reading {
  options: TailOptions;
  members: TailNodes;
  probe: ProbeResult;
}

async function begin(options: TailOptions): Promise<Reading> {
  const members = new TailNodes(options.nodes, options.open);
  return { options, members, probe: await probeOrThrow(options, members) };
}

async function* blocksFromCursor(cursor: Cursor, reading: Reading): AsyncGenerator<CommittedBlock> {
  const { nodes, view, committed } = reading.probe;
  // The proven head alone would not do: with a node away, the newest committed block may be on one answering node.
  if (nodes.filter((node) => node.view.head < cursor.height).length >= view.quorum)
    throw cursorLost(cursor, { head: committed.height });
  if (cursor.height > committed.height && !reading.options.follow) throw unproven(cursor.height, view);
  for await (const block of blocksOf(startingAt(cursor.height, reading))) {
    if (block.height === cursor.height && block.hash !== cursor.hash) throw cursorLost(cursor, block);
    yield block;
  }
}

function timestampsOf(reading: Reading): TimestampSource {
  const { options, members } = reading;
  let { probe } = reading;
  let archives: BlockSource | undefined;
  const firstOnNodes = (): Height => lowestJoined(probe.nodes, probe.committed.height);
  return {
    head: probe.committed.height,
    preferredFrom: firstOnNodes(),
    async timestampAt(height) {
      for (let attempt = 0; attempt < 2 && height >= firstOnNodes(); attempt += 1) {
        const found = await readNodeTimestamp(
          contextOf(reading, probe),
          holdersOf(height, probe),
          probe.committed,
          height,
        );
        if (found !== undefined) return found;
        options.signal?.throwIfAborted();
        // The block may have been trimmed since the last probe.
        probe = await probeOrThrow(options, members);
      }
      archives ??= new BlockSource((await options.archives?.(probe.view)) ?? [], options);
      const found = await readArchiveTimestamp(archives, firstOnNodes(), height);
      if (found === undefined) throw unreadable(height, probe.view);
      return found;
    },
  };
}

function contextOf({ options, members }: Reading, { view }: ProbeResult): TailContext {
  return { ...options, nodes: members.nodes, configuration: members.configuration, configured: view.configured };
}

/** The nodes that are furthest ahead come first. */
function holdersOf(height: Height, { nodes }: ProbeResult): RetainedNode[] {
  return nodes
    .filter(({ view }) => view.floor < height && view.head >= height)
    .sort((a, b) => b.view.head - a.view.head);
}

function startingAt(from: Height, reading: Reading): Reading {
  return { ...reading, options: { ...reading.options, from } };
}

async function* blocksOf(reading: Reading): AsyncGenerator<CommittedBlock> {
  const { options, members } = reading;
  const { signal } = options;
  let { probe } = reading;
  let next = firstHeight(options, probe);
  let parent: Hash | null = null;
  // Each later probe shows a higher head, which a slow reader of a busy lane would never reach.
  const end = Math.min(options.to ?? Infinity, options.follow ? Infinity : probe.committed.height);
  let fruitless = 0;

  async function* fromArchives(
    ranges: readonly AnchoredRange[],
    toError: (failure: BlockUnavailable) => SeqError,
  ): AsyncGenerator<CommittedBlock> {
    fruitless = 0;
    for await (const block of readArchives((await options.archives?.(probe.view)) ?? [], ranges, toError, options)) {
      if (parent !== null && block.parent !== parent) throw broken(block.height);
      yield block;
      parent = block.hash;
      next = block.height + 1;
    }
  }

  while (next <= end && !signal?.aborted) {
    const { nodes, committed } = probe;
    const context = contextOf(reading, probe);
    const to = Math.min(end, committed.height);
    const toHead =
      committed.hash === null ? [] : [{ from: next, to: committed.height, anchor: committed.hash, last: to }];
    const holders = holdersOf(next, probe);
    // Trimmed: no node holds the block, or its holders lag so far that the other nodes can no longer prove it.
    const trimmed = nodes.filter((n) => n.view.floor >= next).sort((a, b) => a.view.floor - b.view.floor)[0];
    if (next <= to && trimmed !== undefined && (holders.length === 0 || fruitless > 1)) {
      const { floor, floorHash } = trimmed.view;
      const toFloor = { from: next, to: floor, anchor: floorHash, last: Math.min(to, floor) };
      // The floor has passed this reader, and would do so again. So it reads up to the head, if an archive has that.
      const ranges = parent !== null && to > floor ? [...toHead, toFloor] : [toFloor];
      yield* fromArchives(ranges, (failure) => belowFloor(toFloor, failure));
      continue;
    }
    const before = next;
    if (holders.length > 0 && next <= to) {
      for await (const block of readRetained(context, holders, { from: next, to, parent, committed })) {
        yield block;
        parent = block.hash;
        next = block.height + 1;
      }
    }
    if (next > end || signal?.aborted) return;
    if (next > committed.height || next > to) {
      if (!options.follow) return;
      const reached: Followed = yield* followHead(context, { next, parent, to: end });
      ({ next, parent } = reached);
      if (next > end || signal?.aborted) return;
      await members.take(reached.configuration);
      const waited = await probePatiently(options, members);
      if (!('view' in waited)) return yield* goOn(waited, next, parent);
      probe = waited;
    } else {
      // The range was trimmed under the reader, or nodes went away. Probe again. Without progress, end with a reason.
      fruitless = next === before ? fruitless + 1 : 0;
      if (fruitless > (options.follow ? FRUITLESS_PROBES : 2)) {
        const error = unreadable(next, probe.view);
        if (toHead.length === 0) throw error;
        yield* fromArchives(toHead, () => error);
        continue;
      }
      const waited = await (options.follow ? probePatiently : probeOrThrow)(options, members);
      if (!('view' in waited)) return yield* goOn(waited, next, parent);
      probe = waited;
      const isTrimmed = probe.nodes.every(({ view }) => view.floor >= next);
      if (next === before && !isTrimmed) await pause(options.clock, RETRY_MS, signal);
    }
  }
}

/**
 * In a new generation. No store may have had the last block that was shown, so it is checked like a cursor. It goes on
 * from the probe that ended the wait, because the quorum may be away again for the next one.
 */
async function* goOn(reading: Reading, next: Height, parent: Hash | null): AsyncGenerator<CommittedBlock> {
  if (parent === null) return yield* blocksOf(startingAt(next, reading));
  for await (const block of blocksFromCursor({ height: next - 1, index: 0, hash: parent }, reading))
    if (block.height >= next) yield block;
}

type Reopened = Pick<TailOptions, 'nodes' | 'open'>;

interface ProbeResult {
  view: ClusterView;
  /** Admitted nodes that answered. */
  nodes: RetainedNode[];
  committed: { height: Height; hash: Hash | null };
}

async function probeOrThrow(options: TailOptions, members: TailNodes): Promise<ProbeResult> {
  let { view, probes } = await inspectWithProbes({ ...options, nodes: members.nodes });
  if (await members.take(membershipOf(probes).configuration))
    ({ view, probes } = await inspectWithProbes({ ...options, nodes: members.nodes }));
  const nodes = admittedNodes(probes, view, members.nodes);
  if (nodes.length < view.quorum || view.committed === null) {
    const code = view.verdict === 'CRIT' && isErrorCode(view.reasonCode) ? view.reasonCode : 'NO_QUORUM';
    throw new SeqError({
      code,
      exit: EXIT.noQuorum,
      message: `the committed chain cannot be read: ${view.reason}`,
      why: `a commit needs ${view.quorum} of ${view.configured} nodes, but only ${nodes.length} can be queried`,
      changed: 'nothing',
      next: view.next,
      retryable: true,
    });
  }
  return { view, nodes, committed: view.committed };
}

/** While following, a lost quorum means waiting: without a quorum, nothing new can be committed. */
async function probePatiently(options: TailOptions, first: TailNodes): Promise<ProbeResult | Reading> {
  let said = '';
  for (let members = first; ;) {
    try {
      const probe = await probeOrThrow(options, members);
      return members === first ? probe : { options, members, probe };
    } catch (error) {
      if (!(error instanceof SeqError) || !error.retryable || options.signal?.aborted) throw error;
      const reopened = await options.recovered?.();
      if (reopened) members = new TailNodes(reopened.nodes, reopened.open);
      else if (error.message !== said) options.onWait?.(error.message);
      said = error.message;
      await pause(options.clock, RETRY_MS, options.signal);
    }
  }
}

function admittedNodes(probes: readonly NodeProbe[], view: ClusterView, ports: readonly NodePort[]): RetainedNode[] {
  const admitted = new Set(view.nodes.filter((n) => n.admitted).map((n) => n.id));
  return probes.flatMap((o) => {
    const port = ports.find((p) => p.id === o.id);
    return port !== undefined && o.reply.outcome === 'accepted' && admitted.has(o.id)
      ? [{ port, view: o.reply.value }]
      : [];
  });
}

function firstHeight(options: TailOptions, probe: ProbeResult): Height {
  const { committed, nodes } = probe;
  if (options.from === 'head') return Math.max(1, committed.height);
  if (options.from === 'floor') return lowestJoined(nodes, committed.height);
  const from = Math.max(1, options.from);
  if (from > committed.height + 1 && !options.follow) {
    throw new SeqError({
      code: 'HEIGHT_NOT_FOUND',
      exit: EXIT.notFound,
      message: `height ${from} does not exist yet: ${committed.height} is the newest committed one`,
      why: 'the nodes that responded have no committed block above it',
      changed: 'nothing',
      next: [seq('stream tail', { from, follow: true })],
    });
  }
  return from;
}

/**
 * The lowest height from which the nodes together hold everything up to the committed head. A node that lags below what
 * the others trimmed is not counted.
 */
function lowestJoined(nodes: readonly RetainedNode[], committed: Height): Height {
  let lowest = committed + 1;
  for (const { view } of [...nodes].sort((a, b) => b.view.floor - a.view.floor)) {
    if (view.head >= lowest - 1) lowest = Math.min(lowest, view.floor + 1);
  }
  return lowest;
}

function unreadable(height: Height, view: ClusterView): SeqError {
  return new SeqError({
    code: 'BLOCK_UNREADABLE',
    exit: EXIT.noQuorum,
    message: `block ${height} is committed, but no node returned it before the timeout`,
    why: `queried ${view.nodes
      .filter((n) => n.admitted)
      .map((n) => n.id)
      .join(', ')}; their copies are damaged, or reading the payload takes longer than --node-timeout`,
    changed: 'nothing',
    next: [seq('stream inspect', { from: height, to: height })],
    retryable: true,
  });
}

function unproven(height: Height, view: ClusterView): SeqError {
  return new SeqError({
    code: 'NO_QUORUM',
    exit: EXIT.noQuorum,
    message: `it is not known yet whether block ${height}, which the cursor points to, is committed`,
    why:
      `some of the ${view.answered} nodes that answered have a block at that height, but fewer than ` +
      `${view.quorum} agree on it`,
    changed: 'nothing',
    next: [seq('status'), advice('try again, or wait for the block with --follow')],
    retryable: true,
  });
}

function broken(height: Height): SeqError {
  return new SeqError({
    code: 'CHAIN_MISMATCH',
    exit: EXIT.data,
    message: `block ${height} does not link to the block that was printed before it`,
    why: 'the source of the older blocks and the nodes hold different chains',
    changed: 'nothing',
    next: [seq('stream verify')],
  });
}
