// How far the scrub of one lane is, and what the checks of its store have found (docs/VERIFY.md). The store keeps the
// position and the damaged heights, so that a restart neither begins the pass again nor forgets damage.
import type { SequencerFacts } from '../format/heartbeat/presence.js';
import { parseObject } from '../net/http-answer.js';
import type { BlockCheck, StoreFault } from '../ports/block-check.js';
import type { ChainStore, Clock, ClusterIdentity } from '../ports/ports.js';
import type { Height } from '../protocol/types.js';
import { TIMES } from '../timings/times.js';

/** The next pass finds the others again. */
const MAX_SAVED_DAMAGES = 20;

export type ScrubbedCopy = 'store' | 'nodes';

/** A pass over the heights `next`…`last` that are left. It is intact while all the others were read and found so. */
export interface ScrubPass {
  beganAtMs: number;
  next: Height;
  last: Height;
  isIntact: boolean;
}

interface Progress {
  pass?: ScrubPass | undefined;
  /** When the latest pass began that found the copy intact. */
  verifiedAtMs?: number | undefined;
}

interface Saved extends Record<ScrubbedCopy, Progress> {
  cluster: string;
  damaged: Height[];
}

export class ScrubState {
  private readonly progress: Record<ScrubbedCopy, Progress>;
  private readonly dueAt: Record<ScrubbedCopy, number> = { store: -Infinity, nodes: -Infinity };
  private readonly savedDamage: Height[];
  private startFaults: readonly StoreFault[] = [];
  /** A block that matches its own hash and not its parent. The store cannot tell which of the two is wrong. */
  private unlinked: { height: Height; why: string } | undefined;
  private saved: { text: string; at: number };

  constructor(
    private readonly options: { store: ChainStore; clock: Clock; identity: ClusterIdentity },
    private readonly onNews: () => void,
  ) {
    const saved = (parseObject(options.store.savedLog?.('scrub') ?? '') ?? {}) as Partial<Saved>;
    // A recovery has written the nodes anew.
    const nodes = saved.cluster === options.identity.cluster ? saved.nodes : undefined;
    this.progress = { store: saved.store ?? {}, nodes: nodes ?? {} };
    this.savedDamage = saved.damaged ?? [];
    this.saved = { text: this.text(this.savedDamage), at: -Infinity };
  }

  /** Reads the blocks that were damaged before the restart, so that the store reports and repairs them again. */
  start(): void {
    const { store } = this.options;
    for (const height of this.savedDamage) store.get(height);
    store.onDamage?.(() => {
      if (store.damaged!.size <= MAX_SAVED_DAMAGES) queueMicrotask(() => this.save());
    });
  }

  isDue(copy: ScrubbedCopy): boolean {
    return this.options.clock.now() >= this.dueAt[copy];
  }

  /** The pass that is under way. The scrub advances it in place. */
  passOver(copy: ScrubbedCopy): ScrubPass | undefined {
    return this.progress[copy].pass;
  }

  verifiedAtMs(copy: ScrubbedCopy): number | undefined {
    return this.progress[copy].verifiedAtMs;
  }

  beginPass(copy: ScrubbedCopy, next: Height, last: Height): void {
    this.progress[copy].pass = { beganAtMs: this.options.clock.wall(), next, last, isIntact: true };
  }

  endPass(copy: ScrubbedCopy): void {
    const { clock } = this.options;
    const { pass, verifiedAtMs } = this.progress[copy];
    this.progress[copy] = { verifiedAtMs: pass?.isIntact ? pass.beganAtMs : verifiedAtMs };
    this.postpone(copy, pass?.isIntact ? TIMES.scrubPassMs : TIMES.scrubRetryMs);
    // An idle fleet must not write to its disk for every pass of every lane.
    if (clock.now() - this.saved.at >= TIMES.scrubSaveMs) this.save();
  }

  postpone(copy: ScrubbedCopy, ms: number): void {
    this.dueAt[copy] = this.options.clock.now() + ms;
  }

  /** Takes the result of every check of the store's blocks, whoever has asked for it. */
  noteBlocks({ heightFrom, heightTo, damages }: BlockCheck): void {
    const before = this.unlinked;
    const isCovered = before !== undefined && before.height > heightFrom && before.height <= heightTo;
    const found = damages.find(({ height }) => !this.options.store.damaged?.has(height));
    this.unlinked = found ?? (isCovered ? undefined : before);
    if (this.unlinked !== before) this.onNews();
  }

  /** Takes the result of every check of the store's files and snapshots. */
  noteStart(faults: readonly StoreFault[]): void {
    this.startFaults = faults;
    this.onNews();
  }

  /** What is wrong with the store besides the blocks that it repairs by itself. */
  get faults(): StoreFault[] {
    const { unlinked } = this;
    const ofLinks: StoreFault[] =
      unlinked && unlinked.height > this.options.store.first()
        ? [{ code: 'STORE_UNREADABLE', height: unlinked.height, why: `at height ${unlinked.height}, ${unlinked.why}` }]
        : [];
    return [...this.startFaults, ...ofLinks];
  }

  /** Reading or writing files that are cut short can end the process. */
  get areFilesDamaged(): boolean {
    return this.startFaults.some(({ code }) => code !== 'SNAPSHOT_DAMAGED');
  }

  /** Changes when the heartbeat must be written at once. The times of later passes wait for the next one. */
  get news(): string {
    return [this.faults[0]?.why, this.progress.store.verifiedAtMs === undefined].join();
  }

  facts(): SequencerFacts {
    const faults = this.faults.slice(0, 3);
    return {
      storeVerifiedAtMs: this.verifiedAtMs('store'),
      nodesVerifiedAtMs: this.verifiedAtMs('nodes'),
      storeFaults: faults.length > 0 ? faults : undefined,
    };
  }

  save(): void {
    const { store, clock } = this.options;
    const text = this.text([...(store.damaged?.keys() ?? [])].slice(0, MAX_SAVED_DAMAGES));
    if (text === this.saved.text || this.areFilesDamaged) return;
    this.saved = { text, at: clock.now() };
    store.saveLog?.('scrub', text);
  }

  private text(damaged: Height[]): string {
    return JSON.stringify({ cluster: this.options.identity.cluster, ...this.progress, damaged } satisfies Saved);
  }
}
