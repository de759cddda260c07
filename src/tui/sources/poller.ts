// Probes every node at its own pace, so that a node that hangs delays only its own row. At most five probes and reads
// per second and node, for any interval, any number of lanes, and however often a key asks. Read-only.
import { familyOf, generationOf } from '../../core/format/chain/generation.js';
import { bounded } from '../../core/nodes/ask-all.js';
import type { NodeProbe } from '../../core/nodes/node-probe.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { findForks, hasDivergence } from '../../core/inspect/view/nodes/forks.js';
import { gracePeriodMs, mayBeInFlight } from '../../core/inspect/view/nodes/in-flight.js';
import { bothTries, headsBehind } from '../../core/inspect/view/inspect.js';
import type { Clock, NodePort } from '../../core/ports/ports.js';
import type { Height, NodeView } from '../../core/protocol/types.js';
import { readExtraFacts } from './extra-facts.js';
import { wantedEntries } from '../model/entries.js';
import { reduce, type LaneInput } from '../model/lane.js';
import type { LaneState } from '../model/lane-state.js';
import { pause } from '../../core/base/pause.js';
import { isLate } from '../../core/protocol/no-answer.js';

export interface Demand {
  newestEntries: boolean;
  height?: Height | undefined;
}

export interface PollOptions {
  nodes: readonly NodePort[];
  /**
   * Opens the nodes again and asks them for their cluster and its members. Returns null while nothing is found. Called
   * while the cluster is unknown, when the nodes show a later generation of it, and when its members have changed.
   */
  rediscover?: () => Promise<readonly NodePort[] | null>;
  /** The nodes' cluster is known already. */
  identified?: boolean;
  limitMs: number;
  /** The nodes are files: no load to limit, and time does not advance. */
  still?: boolean;
  clock: Clock;
  state(): LaneState;
  dispatch(input: LaneInput): void;
  /** Shared by the lanes of one cluster, because they are on the same nodes. */
  budget?: Budget;
  /** What the screen shows of this lane. Nothing else is read, unless the verdict needs it. */
  demand?: () => Demand;
  /** Called for a bug while probing; nodes never cause one. */
  onError?: (error: unknown) => void;
}

/** A probe is shown when all nodes have answered, or after this time. A later answer is shown with the next probe. */
const SETTLE_MS = 150;
const REDISCOVER_MS = 2000;
/** The extra facts are read this often, and whenever the reason of the verdict changes. */
const EXTRA_FACTS_MS = 5000;

const COMMANDS_PER_SECOND = 5;

/** How many commands each node was sent within the last second. */
export class Budget {
  private readonly sent = new Map<string, number[]>();

  /** False: the limit is reached, do not send now. */
  spend(url: string, now: number): boolean {
    const recent = (this.sent.get(url) ?? []).filter((at) => now - at < 1000);
    if (recent.length >= COMMANDS_PER_SECOND) return false;
    this.sent.set(url, [...recent, now]);
    return true;
  }
}

export class Poller {
  private readonly asking = new Set<string>();
  /** Nodes that are asked for the second time at this moment. */
  private readonly retrying = new Set<string>();
  /** Nodes that were late, where the budget had no room for the second try. The next probe is that try. */
  private readonly late = new Map<string, NodeProbe>();
  private readonly budget: Budget;
  private stopped = false;
  nodes: readonly NodePort[];
  private identified: boolean;
  /** The cluster, as the nodes named it last. */
  private cluster = '';
  /** Nodes that were no members when the nodes were opened. Null: not known yet. */
  private strangers: ReadonlySet<string> | null = null;
  private triedAt = -Infinity;
  /** The last reading of the extra facts. */
  private factsRead = { at: -Infinity, reasonCode: '', done: Promise.resolve(), isRunning: false };

  constructor(private readonly options: PollOptions) {
    this.nodes = options.nodes;
    this.budget = options.budget ?? new Budget();
    this.identified = options.identified ?? options.rediscover === undefined;
  }

  /** One probe. Resolves when every node has answered or the time is over, and the state contains it. */
  async poll(): Promise<void> {
    const { clock, dispatch } = this.options;
    await this.findIdentity();
    await this.askAll();
    const graceMs = this.graceMs();
    if (graceMs > 0) {
      await pause(clock, graceMs);
      if (!this.stopped) await this.askAll();
    }
    if (this.stopped) return;
    dispatch({ type: 'settled', at: clock.now(), wall: clock.wall() });
    this.refreshExtraFacts();
  }

  private async askAll(): Promise<void> {
    const { limitMs } = this.options;
    const calls = this.nodes.map((node) => this.ask(node));
    await this.settle(calls, SETTLE_MS);
    // The second try decides whether a node is down. That is known soon, and not only with the next probe.
    if (this.retrying.size > 0) await this.settle(calls, limitMs);
    if (this.headsDiffer()) await this.settle([this.compareStreams()], Math.max(SETTLE_MS, limitMs));
  }

  /** As in `seq status`, a write or a handover that is in flight gets time to end before it is reported. */
  private graceMs(): number {
    const { view: before } = this.options.state().data;
    if (this.options.still || (before !== null && mayBeInFlight(before))) return 0;
    const view = this.preview();
    return view !== null && mayBeInFlight(view) ? gracePeriodMs(before ?? view, view) : 0;
  }

  /** The view that the answers so far would give. */
  private preview(): ClusterView | null {
    const { clock, state } = this.options;
    return reduce(state(), { type: 'settled', at: clock.now(), wall: clock.wall() }).data.view;
  }

  private headsDiffer(): boolean {
    const replies = this.options.state().data.nodes.map(({ probe }) => probe?.reply);
    return new Set(replies.flatMap((reply) => (reply?.outcome === 'accepted' ? reply.value.headHash : []))).size > 1;
  }

  /**
   * The heads alone do not tell a diverged node from a lagging one, nor where a fork starts. Both are read before the
   * probe is shown, so that the screen does not give a wrong diagnosis first.
   */
  private async compareStreams(): Promise<void> {
    const { clock, limitMs, state, dispatch } = this.options;
    const { nodes } = this;
    const atHeads = this.preview();
    if (atHeads === null) return;
    await Promise.all(nodes.map((node) => this.readChainAtHeads(node, atHeads)));
    const view = headsBehind(atHeads).length === 0 ? atHeads : this.preview();
    if (view === null || !hasDivergence(view) || state().extraFacts.forks !== undefined) return;
    const forks = await findForks(view, { nodes, limitMs, clock });
    if (!this.stopped && nodes === this.nodes)
      dispatch({ type: 'extra-facts', facts: { ...state().extraFacts, forks } });
  }

  /** No probe waits for this. The next one uses the result. */
  private refreshExtraFacts(): void {
    const { clock, limitMs, state, dispatch, onError } = this.options;
    const { nodes, factsRead } = this;
    const reasonCode = state().data.view?.reasonCode;
    const isDue = reasonCode !== factsRead.reasonCode || clock.now() - factsRead.at >= EXTRA_FACTS_MS;
    if (reasonCode === undefined || factsRead.isRunning || !isDue) return;
    const done = readExtraFacts(state(), { nodes, limitMs, clock })
      .then((facts) => {
        if (!this.stopped && nodes === this.nodes) dispatch({ type: 'extra-facts', facts });
      })
      .catch((error: unknown) => onError?.(error))
      .finally(() => (this.factsRead.isRunning = false));
    this.factsRead = { at: clock.now(), reasonCode, done, isRunning: true };
  }

  private async settle(calls: readonly Promise<void>[], limitMs: number): Promise<void> {
    let timeUp: () => void = () => undefined;
    const patience = new Promise<void>((resolve) => {
      timeUp = this.options.clock.after(limitMs, resolve);
    });
    await Promise.race([Promise.all(calls), patience]);
    timeUp();
  }

  /** Opens the connections, then probes twice: the first verdict needs both. */
  async first(): Promise<void> {
    await this.findIdentity();
    const { nodes } = this;
    // While this program was loading it may have kept the nodes waiting. A connection that is slow because of us must
    // not affect the verdict.
    await Promise.all(
      nodes.map(async (node) => {
        for (let tries = 0; tries < 2 && !this.stopped; tries += 1)
          if ((await this.inspect(node)).outcome !== 'unknown') return;
      }),
    );
    await this.poll();
    // A node that takes longer than a probe waits has no outcome yet. Without an outcome there is no verdict.
    const { clock, limitMs, state } = this.options;
    const until = clock.now() + 2 * limitMs + 100;
    while (!this.stopped && clock.now() < until && state().data.nodes.some((node) => node.probe === null))
      await pause(clock, 10);
    if (state().data.polls === 0 && !this.stopped)
      this.options.dispatch({ type: 'settled', at: clock.now(), wall: clock.wall() });
    await this.poll();
    await this.factsRead.done;
    if (Object.keys(state().extraFacts).length > 0 && !this.stopped)
      this.options.dispatch({ type: 'settled', at: clock.now(), wall: clock.wall() });
  }

  stop(): void {
    this.stopped = true;
  }

  private async ask(node: NodePort): Promise<void> {
    const { clock, limitMs, dispatch, state } = this.options;
    if (this.asking.has(node.id) || !this.spend(node)) return;
    this.asking.add(node.id);
    try {
      const probe = await this.askTwice(node);
      // The nodes may have been opened again meanwhile. Then this connection is closed, which says nothing of the node.
      if (probe === null || this.stopped || !this.nodes.includes(node)) return;
      const { reply } = probe;
      dispatch({ type: 'probed', probe, askedAt: probe.askedAt ?? clock.now(), at: clock.now() });
      if (reply.outcome !== 'accepted') return;
      const track = state().data.nodes.find((one) => one.id === node.id);
      await this.readPinned(node, reply.value);
      const { view } = state().data;
      if (view !== null) await this.readChainAtHeads(node, view);
      const diverged = view?.nodes.some((row) => row.firstDivergentHeight !== null) === true;
      const unclear = diverged || view?.committed?.hash === null || (view?.pending ?? null) !== null;
      const wanted = this.options.demand?.().newestEntries ?? true;
      if (track === undefined || !(unclear || wanted)) return;
      const range = wantedEntries(track.entries, reply.value);
      if (range === null || !this.spend(node)) return;
      const read = await bounded(
        node.read({ ...range, limit: range.to - range.from + 1, data: false }, limitMs),
        limitMs,
        clock,
      );
      if (!this.stopped) dispatch({ type: 'entries', id: node.id, range, read });
    } finally {
      this.asking.delete(node.id);
    }
  }

  /**
   * A node that answered and now lets its time run out may only be busy for this moment. As in `seq status`, it is
   * asked once more before anything is concluded. Null: there is no room for that in the budget.
   */
  private async askTwice(node: NodePort): Promise<NodeProbe | null> {
    const before = this.late.get(node.id);
    this.late.delete(node.id);
    const first = await this.probe(node);
    if (before !== undefined) return bothTries(before, first);
    const known = this.options.state().data.nodes.find((one) => one.id === node.id)?.probe?.reply.outcome;
    if (!isLate(first.reply) || known === undefined || known === 'unknown') return first;
    if (!this.spend(node)) {
      this.late.set(node.id, first);
      return null;
    }
    this.retrying.add(node.id);
    try {
      return bothTries(first, await this.probe(node));
    } finally {
      this.retrying.delete(node.id);
    }
  }

  private async probe(node: NodePort): Promise<NodeProbe> {
    const { clock, still } = this.options;
    const askedAt = clock.now();
    const reply = await this.inspect(node);
    const took = Math.round((clock.now() - askedAt) * 10) / 10;
    return {
      id: node.id,
      url: node.url,
      reply,
      rttMs: reply.outcome === 'unknown' || still === true ? null : took,
      askedAt,
    };
  }

  /** Reads the open height at every probe, because a repair may replace its block. */
  private async readPinned(node: NodePort, view: NodeView): Promise<void> {
    const { clock, limitMs, dispatch, demand } = this.options;
    const height = demand?.().height;
    if (height === undefined || height <= view.floor || height > view.head || !this.spend(node)) return;
    const range = { from: height, to: Math.min(height + 1, view.head) };
    const read = await bounded(
      node.read({ ...range, limit: range.to - range.from + 1, data: false }, limitMs),
      limitMs,
      clock,
    );
    if (!this.stopped) dispatch({ type: 'entries', id: node.id, range, read, pinned: true });
  }

  /** As `seq status` does: where another node is behind, and this one is not, what does the chain have at its head? */
  private async readChainAtHeads(node: NodePort, view: ClusterView): Promise<void> {
    const { clock, limitMs, dispatch, state } = this.options;
    const { nodes } = state().data;
    for (const { id, head, source } of headsBehind(view)) {
      const known = nodes.find((one) => one.id === id)?.chainAtHead?.height === head;
      if (known || source !== node.id || !this.spend(node)) continue;
      const read = await bounded(node.read({ from: head, to: head, limit: 1, data: false }, limitMs), limitMs, clock);
      if (!this.stopped) dispatch({ type: 'chain-at-head', id, height: head, read });
    }
  }

  /** Without the identity, every node of this cluster would count as another cluster's. */
  private async findIdentity(): Promise<void> {
    const { clock, dispatch, rediscover } = this.options;
    const later = this.laterGeneration();
    const members = this.identified && later === '' && this.membersChanged();
    if (rediscover === undefined || (this.identified && later === '' && !members)) return;
    if (clock.now() - this.triedAt < REDISCOVER_MS) return;
    this.triedAt = clock.now();
    // The probes show what is wrong with the nodes. Here an error only means that the identity is not known yet.
    const found = await rediscover().catch(() => null);
    if (found === null || this.stopped) return;
    this.identified = true;
    this.strangers = null;
    this.nodes = found;
    const nodes = found.map(({ id, url }) => ({ id, url }));
    dispatch({ type: 'nodes', nodes, at: clock.now(), later, members });
  }

  /** `seq cluster recover` gave the cluster a later generation: for the old name, all its nodes are foreign. */
  private laterGeneration(): string {
    const { view } = this.options.state().data;
    if (view === null) return '';
    if (view.cluster !== '') this.cluster = view.cluster;
    const shown = view.nodes.filter(
      ({ state, cluster }) =>
        state === 'FOREIGN' &&
        familyOf(cluster) === familyOf(this.cluster) &&
        generationOf(cluster) > generationOf(this.cluster),
    );
    return shown.length >= view.quorum ? (shown[0]?.cluster ?? '') : '';
  }

  /** `seq cluster resize`: the nodes name a member that nobody asks here, or leave one out that is asked. */
  private membersChanged(): boolean {
    const { view } = this.options.state().data;
    if (view === null) return false;
    const strangers = view.nodes.filter(({ state }) => state === 'STRANGER').map(({ id }) => id);
    const before = (this.strangers ??= new Set(strangers));
    return (
      strangers.some((id) => !before.has(id)) ||
      view.nodes.some(({ id, state }) => state !== 'STRANGER' && !this.nodes.some((node) => node.id === id))
    );
  }

  private inspect(node: NodePort) {
    const { limitMs, clock } = this.options;
    return bounded(node.call({ script: 'inspect' }, limitMs), limitMs, clock);
  }

  private spend({ url }: NodePort): boolean {
    return this.options.still === true || this.budget.spend(url, this.options.clock.now());
  }
}
