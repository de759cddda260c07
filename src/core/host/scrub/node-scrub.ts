// A leader's pass over the blocks on the nodes, in slices of `seq stream verify`. It repairs nothing. It only records
// what it finds, so that `seq status` shows it with its cure.
import { pause } from '../../base/pause.js';
import { verifyStreams, type Verified } from '../../inspect/stream/verify.js';
import { readViews } from '../../nodes/discovery/mistaken-init.js';
import type { ChainStore } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';
import { rememberNodes } from '../../verify/remember.js';
import type { HostedLane } from '../hosted-lane.js';
import { countReaders, type ScrubbedNodes } from './readers.js';
import type { CopyScrub, ScrubContext } from './scrub.js';

/** What one process reads from each node, and what all processes read from it together. */
const BYTES_PER_MS = { own: 40, total: 80 };
/** Counting them scans the keys of the servers. */
const RECOUNT_READERS_MS = 300_000;
const SLICE_BYTES = 128 * 1024;
/** Estimates of what a node sends besides the payloads. */
const ENTRY_BYTES = 400;
const PROBES_BYTES = 16 * 1024;
/** Bounds the CPU time of a fleet whose lanes have few blocks. */
const MIN_REST_MS = 1500;
/** Nobody waits for the scrub, and a request that times out can cost its connection. */
const TIMEOUT_MS = 5000;

interface Slice {
  from: Height;
  to: Height;
  bytes: number;
}

export class NodeScrub implements CopyScrub {
  readonly copy = 'nodes';
  private readers = { count: 1, at: -Infinity };

  constructor(private readonly context: ScrubContext) {}

  covers({ sequencer }: HostedLane): boolean {
    return sequencer.status().role === 'leader';
  }

  async step(lane: HostedLane): Promise<boolean> {
    const { scrub } = lane.sequencer;
    const now = this.context.clock.now();
    if (now - this.readers.at >= RECOUNT_READERS_MS)
      this.readers = { count: await countReaders(this.nodesOf(lane)), at: now };
    if (scrub.passOver('nodes') === undefined) {
      const floors = (await readViews(this.nodesOf(lane))).map(({ floor }) => floor);
      scrub.beginPass('nodes', Math.min(lane.store.head().height, ...floors) + 1, lane.store.head().height);
    }
    const pass = scrub.passOver('nodes')!;
    const slice = sliceOf(lane.store, pass.next, pass.last);
    const verified = await this.verifyTwice(lane, slice);
    const { view, total, nodes } = verified;
    if (total > 0 || nodes.some((node) => !node.verified)) pass.isIntact = false;
    await rememberNodes(this.nodesOf(lane), verified);
    this.logDamage(lane, verified);
    const lowestFloor = Math.min(...view.nodes.flatMap(({ floor }) => floor ?? []));
    // Slices overlap by one block, so that the link between them is checked.
    pass.next = Math.max(slice.to, lowestFloor + 1);
    const hasMore = pass.next < pass.last;
    if (!hasMore) scrub.endPass('nodes');
    await this.rest(slice, verified);
    return hasMore;
  }

  /** The nodes change during a read, so only a violation that a second read shows too counts as damage. */
  private async verifyTwice(lane: HostedLane, slice: Slice): Promise<Verified> {
    const first = await this.verify(lane, slice);
    if (first.total === 0) return first;
    await this.rest(slice, first);
    const second = await this.verify(lane, slice);
    const violations = second.violations.filter(({ node, height, code }) =>
      first.violations.some((one) => one.node === node && one.height === height && one.code === code),
    );
    return { ...second, violations, total: violations.length };
  }

  private verify(lane: HostedLane, { from, to }: Slice): Promise<Verified> {
    const { signal } = this.context;
    const { cluster: expectedCluster } = lane.sequencer.status();
    const options = { ...this.nodesOf(lane), signal, expectedCluster, brief: true, from, to };
    return verifyStreams({ ...options, progress: () => undefined });
  }

  private nodesOf({ sequencer }: HostedLane): ScrubbedNodes {
    return { nodes: sequencer.members, limitMs: TIMEOUT_MS, clock: this.context.clock };
  }

  private logDamage({ name: lane }: HostedLane, { violations, view }: Verified): void {
    const { checks = [], incarnations = {} } = view;
    const isKnown = (node: string): boolean => checks.some((one) => one.name === node && one.damage);
    const found = violations.find(({ node }) => (node === '' || node in incarnations) && !isKnown(node));
    if (found === undefined) return;
    const place = `${found.node || 'the nodes'} at height ${found.height}`;
    const text = `the scrub has found damage on ${place}: ${found.witness}`;
    this.context.log.line('warn', `${text}; run seq repair`, { event: 'scrub', code: 'NODE_BLOCK_DAMAGED', lane });
  }

  private async rest({ bytes }: Slice, { view }: Verified): Promise<void> {
    const { clock, signal } = this.context;
    const readers = Math.max(this.readers.count, view.sequencers.filter(({ lanes }) => lanes === 'many').length);
    const bytesPerMs = Math.min(BYTES_PER_MS.own, BYTES_PER_MS.total / readers);
    await pause(clock, Math.max(MIN_REST_MS, (bytes + PROBES_BYTES) / bytesPerMs), signal);
    signal.throwIfAborted();
  }
}

/**
 * At least two blocks, so that an overlapping slice advances. `bytes` includes the two neighbours that are read too.
 */
function sliceOf(store: ChainStore, from: Height, last: Height): Slice {
  // The nodes may hold blocks that the store has deleted or never had.
  const bytesAt = (height: Height): number => ENTRY_BYTES + ((store.header(height) ?? store.header(last))?.size ?? 0);
  let to = Math.min(from + 1, last);
  let bytes = bytesAt(from) + bytesAt(to);
  while (to < last && bytes + bytesAt(to + 1) <= SLICE_BYTES) bytes += bytesAt(++to);
  return { from, to, bytes: bytes + bytesAt(from - 1) + bytesAt(to + 1) };
}
