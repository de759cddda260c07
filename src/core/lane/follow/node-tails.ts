// Tails every node for a follower (docs/PROTOCOL.md section 7). A node counts only after it has shown that it is
// admitted. Its calls and its tail may reach two servers, so every answer of the tail must come from the incarnation
// that the probe has shown (I7).
import type { Clock } from '../../ports/ports.js';
import type { Schedule, Urgency } from '../../ports/schedule.js';
import { idBelow } from '../../format/chain/block.js';
import { pause } from '../../base/pause.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';
import { parseConfiguration, type Configuration } from '../../protocol/configuration.js';
import type { Block, EntriesRead, Entry, Epoch, Hash, Height, NodeView } from '../../protocol/types.js';
import { forgetUpTo, unseenNode, type FollowedNode } from './followed-node.js';
import { ReadBatcher } from './read-batching.js';
import { PayloadSource, type ProbedHead } from './payload-source.js';
import { ProvenBlocks, type ProvenBlocksOptions } from './proven-blocks.js';

export interface NodeTailsOptions extends ProvenBlocksOptions {
  nodeTimeoutMs: number;
  pollMs: number;
  /** Entries read from one node at a time. */
  readLimit: number;
  clock: Clock;
  schedule: Schedule;
  /** True while a submission waits here for a leader. */
  urgent(): boolean;
  /** True while a reader takes the blocks of this sequencer as they come. */
  isRead(): boolean;
  /** Whether this incarnation of the node is the one that the configuration names (I13). */
  counts(node: number, incarnation: string): boolean;
  /** A node that counts has shown its configuration. Called before blocks of that term are applied. */
  onConfiguration?(configuration: Configuration | null): void;
  /** Entries that are not what their hashes say, on a node that counts. */
  onDamaged(node: number, incarnation: string, why: string): void;
  /** Reads of a node are cut off. Called once, and again only after a read has succeeded. */
  onCut(node: number, why: string): void;
}

/** The probes of the follower. */
interface Probes {
  now(urgency: Urgency): void;
  after(ms: number): void;
  last(): ProbeResult | null;
  underWay(): boolean;
  /** The watch of the lease has taken the place of polls. */
  rest(): boolean;
}

export class NodeTails {
  active = false;
  views: FollowedNode[] = [];
  readonly gathering: ReadBatcher;
  readonly source: PayloadSource;
  readonly proven: ProvenBlocks;
  private life = 0;

  constructor(
    private readonly options: NodeTailsOptions,
    private readonly probes: Probes,
  ) {
    this.gathering = new ReadBatcher(options.clock, options.readLimit);
    this.source = new PayloadSource(() => options.head().height);
    this.proven = new ProvenBlocks(options, this);
  }

  start(): void {
    this.active = true;
    this.life++;
    this.views = this.options.nodes.map(unseenNode);
    this.source.reset();
    this.views.forEach((_, i) => void this.tail(i, this.life));
  }

  stop(): void {
    this.active = false;
    this.gathering.end();
    for (const view of this.views) view.changed();
  }

  /** Of the entries that were read from any node. */
  get highestEpoch(): Epoch {
    return Math.max(...this.views.map((view) => view.highestEpoch));
  }

  /** Call it before a probe is sent, and its result with the answers. */
  beforeProbe(): (seen: ProbeResult) => void {
    // An answer over a newer connection counts only at the next probe.
    const generations = this.options.nodes.map((node) => node.connectionGeneration);
    const epochs = this.views.map((view) => view.highestEpoch);
    return (seen) =>
      seen.replies.forEach((reply, i) => {
        if (reply)
          this.noteAdmission(i, reply.outcome === 'accepted' ? reply.value : null, generations[i]!, epochs[i] ?? 0);
      });
  }

  /** Asks each node for its configuration whose tail has brought a later epoch. */
  showConfigurations(): void {
    this.views.forEach((view, i) => {
      if (view.admitted && view.highestEpoch > view.shownEpoch) void this.showConfiguration(i, view);
    });
  }

  /** Of the nodes that answered this probe, exactly those that count are followed. */
  agreeWith(seen: ProbeResult): boolean {
    const { nodes, counts } = this.options;
    return this.views.every((view, i) => {
      const reply = seen.replies[i];
      if (reply?.outcome !== 'accepted') return true;
      if (view.generation !== nodes[i]!.connectionGeneration) return false;
      return view.admitted === (reply.value.admission === 'admitted' && counts(i, reply.incarnation));
    });
  }

  /**
   * A block as a node showed it, with its hash checked. It is kept until the store has a block of that height,
   * whichever sequencer leads.
   */
  seen(height: Height, hash: Hash): Block | undefined {
    for (const view of this.views) {
      for (const entry of view.entries.values()) {
        if (entry.height === height && entry.hash === hash && entry.data)
          return { height, hash, parent: entry.parent, timestamp: entry.timestamp, data: entry.data };
      }
    }
    return undefined;
  }

  /** Blocks that the store lacks are on their way, and the other nodes cannot prove them sooner. */
  isReceiving(seen: ProbeResult): boolean {
    const { nodes, membership, head } = this.options;
    const read = nodes.filter((_, i) => this.views[i]?.admitted && this.source.reads(i));
    const idle = read.filter((node) => !node.reading?.arriving).length;
    return idle < Math.min(read.length, membership.quorum) && seenHeads(seen, 0).head > head().height;
  }

  /** Far behind, the payloads come from one node: all of them over one link would take several times as long. */
  chooseSource(seen: ProbeResult): void {
    const mine = this.options.head().height;
    const usable = this.views.map(({ admitted }, i): ProbedHead => {
      const reply = seen.replies[i];
      if (admitted && !reply) return 'late';
      if (!admitted || reply?.outcome !== 'accepted' || reply.value.floor > mine) return null;
      return reply.value.head;
    });
    if (this.source.choose(usable, seen.at)) for (const view of this.views) view.changed();
  }

  private noteAdmission(i: number, view: NodeView | null, generation: number, epoch: Epoch): void {
    const known = this.views[i];
    if (!known) return; // it was opened while the others were probed
    const admitted =
      view?.admission === 'admitted' &&
      this.options.nodes[i]!.connectionGeneration === generation &&
      this.options.counts(i, view.incarnation);
    if (view && (view.incarnation !== known.incarnation || generation !== known.generation)) {
      this.readAnew(i, known); // Another incarnation or connection: earlier entries prove nothing about it.
    } else if (view && view.head > Math.max(view.floor, this.options.head().height) && known.lastId !== '') {
      // A backfilled id may be lower than one that was superseded. So a head that should have been read, and was not,
      // is read again.
      const read = [...known.entries.values()];
      if (
        !read.some((entry) => entry.height === view.head && entry.hash === view.headHash) &&
        read.some((entry) => entry.height >= view.head)
      ) {
        this.readAnew(i, known);
      }
    }
    if (view) {
      known.incarnation = view.incarnation;
      known.generation = generation;
      known.configuration = parseConfiguration(view.config);
      if (admitted) this.options.onConfiguration?.(known.configuration);
      known.shownEpoch = Math.max(epoch, view.headEpoch);
    }
    if (known.admitted !== admitted) {
      known.admitted = admitted;
      known.changed();
    }
  }

  private readAnew(i: number, view: FollowedNode): void {
    view.entries.clear();
    view.lastId = '';
    // The pending read asks from another position, and may block for minutes.
    if (view.rests) void this.tail(i, this.life);
  }

  /**
   * Entries of an epoch that this node has not shown before count only by the configuration that the node knows since
   * (I10): the term of that epoch may count by more members than this follower knows of.
   */
  private async showConfiguration(i: number, view: FollowedNode): Promise<void> {
    if (view.asking) return;
    view.asking = true;
    const { nodes, nodeTimeoutMs } = this.options;
    const { connectionGeneration } = nodes[i]!;
    const epoch = view.highestEpoch;
    const reply = await nodes[i]!.call({ script: 'inspect', brief: true }, nodeTimeoutMs);
    view.asking = false;
    if (!this.active || this.views[i] !== view || reply.outcome !== 'accepted') return; // the next probe shows it
    this.noteAdmission(i, reply.value, connectionGeneration, epoch);
    this.proven.advance();
    if (view.highestEpoch > view.shownEpoch) void this.showConfiguration(i, view);
  }

  private async tail(i: number, life: number): Promise<void> {
    const { nodes, readLimit, pollMs, clock } = this.options;
    const { tailMs } = this.options.schedule.times;
    const node = nodes[i]!;
    const view = this.views[i]!;
    const reader = ++view.reader;
    view.rests = false;
    const here = () => this.active && this.life === life && view.reader === reader;
    while (here()) {
      if (!view.admitted || view.entries.size >= readLimit || !this.source.reads(i)) {
        await this.viewChange(view, view.admitted ? pollMs : tailMs);
        forgetUpTo(view, this.options.head().height);
        continue;
      }
      // Blocks that the store has got meanwhile, from other nodes or a peer, are not read again.
      if (view.lastId !== '' && Number(view.lastId.split('-', 1)[0]) < this.options.head().height) view.lastId = '';
      const after = view.lastId;
      // Only an empty read shows that a single source of payloads has run dry.
      const waitMs = nodes.every((_, at) => this.source.reads(at)) ? tailMs : Math.min(pollMs, tailMs);
      view.rests = waitMs > pollMs;
      const reply = await node.tail(after || idBelow(this.options.head().height + 1), waitMs, readLimit);
      if (!here()) return;
      view.rests = false;
      if (reply.outcome !== 'accepted') {
        this.source.failed(i);
        this.tellCut(i, view);
        // A read that is cut off again and again must not open a new connection for each attempt.
        const pauseMs = node.reading?.pauseMs ?? 0;
        if (pauseMs > 0) await pause(clock, pauseMs);
        if (!here()) return;
      } else if (reply.value.lastId === '') this.source.failed(i);
      if (node.connectionGeneration !== view.generation) {
        // The connection was lost meanwhile. Only a new probe can tell which incarnation this is.
        view.admitted = false;
        this.probes.now('routine');
        continue;
      }
      if (reply.outcome !== 'accepted') {
        await this.viewChange(view, pollMs);
        continue;
      }
      if (reply.incarnation !== view.incarnation) {
        // Re-admitted, restarted, or another server. None of its entries count until a probe shows the same incarnation
        // again.
        view.admitted = false;
        if (this.probes.rest() && view.strange > 0) this.probes.after(pollMs);
        view.entries.clear();
        view.lastId = '';
        // When the answers disagree time after time, the next poll is early enough.
        if (view.strange++ === 0) this.probes.now('routine');
        else await this.viewChange(view, pollMs);
        continue;
      }
      view.strange = 0;
      if (reply.value.lastId === '') continue;
      if (view.lastId === after) view.lastId = reply.value.lastId; // otherwise it was sent back to the start meanwhile
      this.takeEntries(i, view, reply.value);
      const gathered = this.gather(reply.value.entries);
      if (gathered) await gathered;
    }
  }

  /** Undefined when the next read is due now: the node has more, or somebody waits here for what comes. */
  private gather(entries: readonly Entry[]): Promise<void> | undefined {
    const { readLimit, urgent, isRead } = this.options;
    const newest = entries.at(-1);
    const lastProbe = this.probes.last();
    if (!newest || !lastProbe || entries.length >= readLimit || urgent() || isRead()) return undefined;
    const retained = Math.min(...admittedViews(lastProbe).map(({ head, floor }) => head - floor));
    return this.gathering.afterRead(newest.height, retained);
  }

  private takeEntries(i: number, view: FollowedNode, { entries, damaged: [bad] }: EntriesRead): void {
    if (bad) this.options.onDamaged(i, view.incarnation, `${bad.id}: ${bad.why}`);
    for (const entry of entries) {
      view.entries.set(`${entry.height}-${entry.epoch}`, entry);
      view.highestEpoch = Math.max(view.highestEpoch, entry.epoch);
    }
    // A new epoch: one probe shows the configuration of every node, and who leads now.
    if (view.highestEpoch > view.shownEpoch && !this.probes.underWay()) this.probes.now('routine');
    this.proven.advance();
  }

  private tellCut(i: number, view: FollowedNode): void {
    const trouble = this.options.nodes[i]!.reading?.trouble ?? '';
    if (trouble !== '' && !view.cut) this.options.onCut(i, trouble);
    view.cut = trouble !== '';
  }

  private viewChange(view: FollowedNode, limitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const finish = () => {
        cancel();
        view.changed = () => {};
        resolve();
      };
      const cancel = this.options.clock.after(limitMs, finish);
      view.changed = finish;
    });
  }
}

/**
 * The greatest head among admitted nodes that answered. Also the lowest floor of those that hold more than `mine`: 0
 * when no node does.
 */
export function seenHeads(seen: ProbeResult, mine: Height): { head: Height; floor: Height } {
  let head = 0;
  let floor = Infinity;
  for (const view of admittedViews(seen)) {
    head = Math.max(head, view.head);
    // A node that lags shows a low floor, but no block that could be fetched from it.
    if (view.head > mine) floor = Math.min(floor, view.floor);
  }
  return { head, floor: floor === Infinity ? 0 : floor };
}
