// `seq run --keep`: trims the lanes of the host's store to its bound, and says why when it cannot (docs/DISK.md). Where
// to cut is decided by trim-plan.ts, and what must stay by needed-blocks.ts.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { SeqError } from '../../errors/errors.js';
import type { ChainStore, Clock, RegistryCopy } from '../../ports/ports.js';
import { HOST_TIMES } from '../../timings/times.js';
import { parseEntry } from '../../fleet/entries.js';
import { groupOfStore, runsElsewhere } from '../../fleet/old-copies.js';
import type { HostFacts } from '../../format/heartbeat/presence.js';
import type { Sequencer } from '../../lane/sequencer.js';
import type { Height } from '../../protocol/types.js';
import { planTrim, type Bound, type ChainToTrim, type TrimPoint } from './trim-plan.js';
import { KEEP_REASONS, type LowestNeededBlock, type NeededBlocks } from './needed-blocks.js';
import type { HostLog } from '../../ports/log.js';

export interface TrimmableLane {
  name: string;
  store: ChainStore;
  needed: Pick<NeededBlocks, 'lowest' | 'isStale' | 'askNodes'>;
  sequencer?: Pick<Sequencer, 'uncopiedTail' | 'snapshots'>;
}

export interface StoreTrimmerOptions {
  bound: Bound;
  clock: Clock;
  log: Pick<HostLog, 'line'>;
  /** It sets `overBound` and `overBoundBy`. */
  facts: HostFacts;
  lanes(): TrimmableLane[];
  /** Every lane that will run here has been opened. Until then, the first ones would pay for the size of all. */
  hasAllLanes(): boolean;
  /** Lanes of the store that do not run here. They count for its size, and are never trimmed. */
  dormantLanes(): number;
  folder?: (() => { lanes: readonly string[]; registry: RegistryCopy | undefined }) | undefined;
  usedBytes(): number;
  fail(error: SeqError): void;
}

/** The nodes are asked about this many lanes at a time. */
const ASKED_AT_ONCE = 16;
/** A round comes early when this share of a size has been committed since the last one. */
const EARLY_SHARE = 0.02;

interface Seen {
  /** The head, and since when it is the head, by the monotonic clock. */
  height: Height;
  since: number;
  /** When the nodes were last asked, and the head at that time. */
  askedAt: number;
  askedHeight: Height;
  isAsking: boolean;
  wasAsked?: true;
}

function hasUncopied({ sequencer }: TrimmableLane): boolean {
  return (sequencer?.uncopiedTail?.blocks ?? 0) > 0;
}

function lastingNeed(lane: TrimmableLane): LowestNeededBlock {
  return lane.needed.lowest({ withoutUncopied: hasUncopied(lane) });
}

export class StoreTrimmer {
  private readonly seen = new WeakMap<ChainStore, Seen>();
  private cancel = (): void => undefined;
  private state: 'waiting' | 'trimming' | 'stopped' = 'stopped';
  private newBytes = 0;
  private asking = 0;
  private overSince: number | null = null;

  constructor(private readonly options: StoreTrimmerOptions) {}

  start(): void {
    this.wait(HOST_TIMES.keepMs);
  }

  stop(): void {
    this.state = 'stopped';
    this.cancel();
  }

  committed(bytes: number): void {
    const wasDue = this.isDue;
    this.newBytes += bytes;
    if (!wasDue && this.isDue && this.state === 'waiting') this.wait(0);
  }

  private get isDue(): boolean {
    const { unit, amount } = this.options.bound;
    return unit === 'bytes' && this.newBytes >= amount * EARLY_SHARE;
  }

  private wait(ms: number): void {
    this.cancel();
    this.state = 'waiting';
    this.cancel = this.options.clock.after(ms, () => {
      this.state = 'trimming';
      this.newBytes = 0;
      void this.round()
        .catch((error: unknown) => {
          if (!(error instanceof SeqError)) throw error;
          // A lane may be closed at any moment.
          if (error.code !== 'STORE_CLOSED') this.options.fail(error);
        })
        .then(() => this.state === 'trimming' && this.wait(this.isDue ? 0 : HOST_TIMES.keepMs));
    });
  }

  private async round(): Promise<void> {
    const { bound, usedBytes } = this.options;
    if (bound.unit === 'bytes' && !this.options.hasAllLanes()) return;
    const lanes = this.options.lanes();
    const chains = lanes.map(({ store, needed }) => ({
      store,
      neededFrom: () => needed.lowest().from,
      nowMs: this.nowOf(store),
    }));
    let cuts = planTrim(bound, chains, usedBytes);
    if (bound.unit === 'bytes' && cuts.every(({ isHeld }) => isHeld)) {
      await this.yieldKeyFloors(lanes, chains, cuts);
      if (this.state === 'stopped') return;
      cuts = planTrim(bound, chains, usedBytes);
    }
    const held = lanes.filter((_, at) => cuts[at]!.isHeld);
    const waiting = held.filter(({ needed }) => needed.isStale);
    this.askNodes(waiting);
    // Otherwise the lanes that were asked first would lose new blocks while others keep old ones.
    if (bound.unit === 'bytes' && waiting.some(({ store }) => !this.seen.get(store)!.wasAsked)) return;
    this.reportOverBound(lanes, held.some(hasUncopied) ? this.planWithoutUncopied(lanes, chains, cuts) : cuts);
    // All lanes of one round share a transaction.
    const trims = lanes.flatMap(({ store }, at) =>
      cuts[at]!.first > store.first() ? store.trim(cuts[at]!.first) : [],
    );
    await Promise.all(trims);
  }

  /** A size protects the disk, so the five-minute floor of the keys yields when nothing else can be deleted. */
  private async yieldKeyFloors(
    lanes: readonly TrimmableLane[],
    chains: readonly ChainToTrim[],
    cuts: readonly TrimPoint[],
  ): Promise<void> {
    const { bound, usedBytes } = this.options;
    const unbound = lanes.map(({ needed }, at) => ({
      ...chains[at]!,
      neededFrom: () => needed.lowest({ withoutKeyFloor: true }).from,
    }));
    const wanted = planTrim(bound, unbound, usedBytes);
    const yielding = lanes.map(async ({ store }, at) => {
      if (wanted[at]!.first > cuts[at]!.first) await store.yieldKeyFloor?.(wanted[at]!.first);
    });
    await Promise.all(yielding);
  }

  /**
   * Blocks that wait on the nodes for a second copy also stay in the leader's store. They may exceed a count or an age
   * without a warning. A size protects the disk, so the nodes give them up when nothing else can be deleted.
   */
  private planWithoutUncopied(
    lanes: readonly TrimmableLane[],
    chains: readonly ChainToTrim[],
    cuts: readonly TrimPoint[],
  ): TrimPoint[] {
    const { bound, usedBytes } = this.options;
    // Otherwise each of the two would wait for the other to yield.
    const withoutKeyFloor = bound.unit === 'bytes';
    const unbound = lanes.map((lane, at) => ({
      ...chains[at]!,
      neededFrom: () => lane.needed.lowest({ withoutUncopied: hasUncopied(lane), withoutKeyFloor }).from,
    }));
    const wanted = planTrim(bound, unbound, usedBytes);
    if (bound.unit === 'bytes' && cuts.every(({ isHeld }) => isHeld))
      lanes.forEach(({ sequencer }, at) => {
        if (wanted[at]!.first > cuts[at]!.first) sequencer?.uncopiedTail?.yieldTo(wanted[at]!.first);
      });
    return wanted;
  }

  /** Not the clock of this machine: one that leaps ahead must not remove a month of blocks. */
  private nowOf(store: ChainStore): number {
    const now = this.options.clock.now();
    const { height, timestamp } = store.head();
    const seen = this.seen.get(store) ?? { height, since: now, askedAt: -Infinity, askedHeight: 0, isAsking: false };
    if (seen.height !== height) {
      seen.height = height;
      seen.since = now;
    }
    this.seen.set(store, seen);
    return timestamp + now - seen.since;
  }

  /** For lanes whose cut the nodes' floor holds back. A lane without new blocks is asked rarely. */
  private askNodes(held: readonly TrimmableLane[]): void {
    const now = this.options.clock.now();
    const due = held
      .map(({ store, needed }) => ({ needed, seen: this.seen.get(store)! }))
      .filter(
        ({ seen }) => !seen.isAsking && (seen.askedHeight < seen.height || now - seen.askedAt > HOST_TIMES.overBoundMs),
      )
      .sort((a, b) => a.seen.askedAt - b.seen.askedAt);
    for (const { needed, seen } of due.slice(0, ASKED_AT_ONCE - this.asking)) {
      Object.assign(seen, { askedAt: now, askedHeight: seen.height, isAsking: true });
      this.asking++;
      void needed.askNodes().finally(() => {
        seen.isAsking = false;
        seen.wasAsked = true;
        this.asking--;
      });
    }
  }

  /** Says once that the bound is exceeded, when that lasts, and again when the reason changes or it is kept. */
  private reportOverBound(lanes: readonly TrimmableLane[], cuts: readonly TrimPoint[]): void {
    const { bound, clock, facts, log } = this.options;
    const over = lanes
      .map((lane, at) => ({ ...lane, ...cuts[at]!, blocks: lane.store.head().height - cuts[at]!.first }))
      .filter(({ isOver }) => isOver)
      .sort((a, b) => b.blocks - a.blocks)[0];
    if (over === undefined) {
      if (facts.overBound !== undefined)
        log.line('info', `the store is within --keep ${bound.text} again`, { event: 'keep' });
      facts.overBound = undefined;
      facts.overBoundBy = undefined;
      this.overSince = null;
      return;
    }
    this.overSince ??= clock.now();
    if (clock.now() - this.overSince < HOST_TIMES.overBoundMs) return;
    this.overSince = clock.now();
    const { by, from } = lastingNeed(over);
    const cause = by === 'child' && over.sequencer?.snapshots?.keptForRollbackFrom === from ? 'rollback' : by;
    const dormant = bound.unit === 'bytes' ? this.describeDormant() : '';
    // It has no numbers that change: every lane announces a new text.
    const reason = `${KEEP_REASONS[cause]}${dormant}`;
    const text = `more than --keep ${bound.text}; old blocks cannot be deleted, because ${reason}`;
    if (text === facts.overBound) return;
    facts.overBound = text;
    facts.overBoundBy = cause;
    const where = over.name === DEFAULT_LANE || dormant !== '' ? '' : ` (mostly in lane ${over.name})`;
    const fields = { event: 'keep', code: 'STORE_OVER_BOUND', lane: over.name, neededBy: by, firstHeight: over.first };
    log.line('warn', `the store holds ${text}${where}`, fields);
  }

  private describeDormant(): string {
    if (this.options.dormantLanes() === 0) return '';
    const { lanes = [], registry } = this.options.folder?.() ?? {};
    const names = new Set(lanes);
    const held = registry?.entries.flatMap((one) => (names.has(one.name) && parseEntry(one)) || []) ?? [];
    const group = groupOfStore(registry);
    // This comes first, because a purge of such a lane would delete it in its new group too.
    if (held.some((entry) => entry.state === 'open' && runsElsewhere(entry, group)))
      return '; the store also holds old copies of lanes that other groups run, which stay until the store is replaced';
    return held.some(({ state }) => state === 'removed')
      ? '; the store also holds removed lanes, which count towards --keep until seq lane rm --purge deletes them'
      : '; the store also holds lanes that this process does not run, which are never trimmed';
  }
}
