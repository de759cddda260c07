// Scans the streams of all nodes for a repair (docs/PROTOCOL.md section 9). It yields the committed chain as hashes,
// what each node lacks or holds instead, and heights with conflicting blocks. Its input is pieces in ascending order.
// It keeps 33 bytes for each block, and one for each node. Pure.
import { readLedger, type HeightVerdict, type NodeLedger } from '../../protocol/ledger.js';
import {
  sequencerOf,
  type DamagedEntry,
  type Entry,
  type Epoch,
  type Hash,
  type Height,
  type NodeView,
} from '../../protocol/types.js';
import type { Chunk } from '../../inspect/stream/chunks.js';
import { HeightTable } from './height-table.js';

/** Copies of one block at a contested height. */
export interface Copy {
  hash: Hash;
  epoch: Epoch;
  /** Sequencer that wrote it. */
  owner: string;
  nodes: string[];
}

/** A height at which no block is proven, or more than one is. */
export interface Contest {
  height: Height;
  /**
   * conflict: an invariant is broken, and only a person may choose. pending: the next term settles it by its own rule.
   */
  kind: 'conflict' | 'pending';
  why: string;
  copies: Copy[];
}

interface Orphan {
  height: Height;
  hash: Hash;
  epoch: Epoch;
  owner: string;
}

export interface Scanned {
  /** Why this node's stream is damaged, lowest height first; at most `DAMAGE_KEPT`. */
  damage: { height: Height; why: string; isHole?: boolean }[];
  damaged: number;
  /**
   * Damage that is worse than a missing or corrupt entry below the head. `contradiction`: the node has a valid block
   * or an epoch that does not belong to its chain.
   */
  distrust: 'head' | 'contradiction' | null;
  /** The uncommitted block at its head, where another block is committed. */
  orphan: Orphan | null;
}

const DAMAGE_KEPT = 20;

/** Hashes of a run of heights, packed. */
export class PackedChain {
  /** A byte that is 1 if the hash is known, and the hash. */
  private readonly hashes = new HeightTable(33);

  constructor(
    readonly from: Height,
    readonly to: Height,
  ) {}

  set(height: Height, hash: Hash): void {
    if (height < this.from || height > this.to) return;
    const slot = this.hashes.allocate(height);
    slot[0] = 1;
    slot.write(hash, 1, 'hex');
  }

  get(height: Height): Hash | undefined {
    const slot = this.hashes.find(height);
    return slot?.[0] === 1 ? slot.toString('hex', 1) : undefined;
  }
}

export class RepairScan {
  readonly nodes = new Map<string, Scanned>();
  readonly contests: Contest[] = [];
  top: { height: Height; hash: Hash } | null = null;
  /** Nodes that did not answer every piece. */
  readonly unread = new Set<string>();
  /** For each node, 1 at every height of `chain` at which it holds the proven block intact. */
  private readonly held = new Map<string, HeightTable>();
  /** The intact entries at each height that is unproven, or whose predecessor is. The head may yet vouch for them. */
  private readonly unproven = new Map<Height, { node: string; hash: Hash; parent: Hash }[]>();

  constructor(
    private readonly views: ReadonlyMap<string, NodeView>,
    private readonly n: number,
    readonly chain: PackedChain,
  ) {
    for (const id of views.keys()) {
      this.nodes.set(id, undamaged());
      this.held.set(id, new HeightTable(1));
    }
  }

  /** Whether the node has an intact copy of the block that `chain` names. The node need not be admitted. */
  holds(node: string, height: Height): boolean {
    if (this.held.get(node)?.find(height)?.[0] === 1) return true;
    return this.unproven.get(height)?.some((one) => one.node === node && one.hash === this.chain.get(height)) ?? false;
  }

  /** The parent of the block that `chain` names, where the scan could not prove that parent. */
  parentOf(height: Height): Hash | undefined {
    return this.unproven.get(height)?.find(({ hash }) => hash === this.chain.get(height))?.parent;
  }

  take(chunk: Chunk): void {
    const ledgers = chunk.ledgers.map((ledger) => this.checked(ledger));
    for (const ledger of ledgers) if (!ledger.answered && this.readable(ledger.id)) this.unread.add(ledger.id);
    for (const verdict of readLedger(ledgers, this.n, { from: chunk.from, to: chunk.to })) {
      const { height } = verdict;
      if (verdict.evidence !== null && verdict.hash !== null) {
        this.chain.set(height, verdict.hash);
        this.top = { height, hash: verdict.hash };
      }
      for (const { node, why } of verdict.damaged)
        this.damage(node, height, why, isCorrupt(chunk, node, height) ? 'corrupt' : 'contradiction');
      for (const node of [...verdict.missing, ...verdict.unknown.filter((id) => isRecorded(chunk, id, height))])
        this.damage(node, height, 'there is a hole', 'hole');
      for (const orphan of verdict.orphans) this.orphan(orphan.node, height, orphan, chunk);
      const hidden = verdict.verdict === 'conflict' ? undefined : this.findCorruptRival(verdict, chunk);
      const isConflict = verdict.verdict === 'conflict' || hidden !== undefined;
      if (isConflict || (verdict.evidence === null && verdict.candidates.length > 0)) {
        this.contests.push({
          height,
          kind: isConflict ? 'conflict' : 'pending',
          why: hidden ? `epoch ${hidden.epoch} has two blocks, one of which is corrupt` : verdict.why,
          copies: [...verdict.candidates, ...(hidden ? [hidden] : [])].map(({ hash, epoch, nodes }) => ({
            hash,
            epoch,
            nodes,
            owner: ownerOf(chunk, nodes[0] as string, height),
          })),
        });
      }
    }
    this.noteHolders(chunk);
  }

  /** A corrupt entry whose block, as its successor or the node's record names it, conflicts with an intact one. */
  private findCorruptRival(
    { height, damaged, candidates }: HeightVerdict,
    chunk: Chunk,
  ): Omit<Copy, 'owner'> | undefined {
    for (const { node } of damaged) {
      const { head, headHash } = this.views.get(node)!;
      const hash =
        head === height ? headHash : chunk.entries.get(node)?.find((one) => one.height === height + 1)?.parent;
      const rival = candidates.find(
        (one) => one.hash !== hash && corruptEntries(chunk, node).some(({ id }) => id === `${height}-${one.epoch}`),
      );
      if (hash !== undefined && rival !== undefined) return { hash, epoch: rival.epoch, nodes: [node] };
    }
    return undefined;
  }

  private noteHolders({ from, to, entries }: Chunk): void {
    const hashes = Array.from({ length: to - from + 2 }, (_, at) => this.chain.get(from - 1 + at));
    for (const [node, ofNode] of entries) {
      const held = this.held.get(node)!;
      for (const { height, hash, parent } of ofNode) {
        if (height < from || height > to) continue;
        const proven = hashes[height - from + 1];
        if (hash === proven) held.allocate(height)[0] = 1;
        if (proven === undefined || hashes[height - from] === undefined)
          this.unproven.getOrInsert(height, []).push({ node, hash, parent });
      }
    }
  }

  /** Nodes without a stream of this cluster are not read at all. */
  private readable(id: string): boolean {
    const admission = this.views.get(id)?.admission;
    return admission !== undefined && admission !== 'foreign' && admission !== 'pristine';
  }

  private orphan(node: string, height: Height, { hash, epoch }: { hash: Hash; epoch: Epoch }, chunk: Chunk): void {
    const scanned = this.nodes.get(node) as Scanned;
    if (height >= (this.views.get(node) as NodeView).head)
      scanned.orphan = { height, hash, epoch, owner: ownerOf(chunk, node, height) };
    else this.damage(node, height, `block ${hash.slice(0, 8)} differs from the committed block`, 'contradiction');
  }

  private damage(node: string, height: Height, why: string, kind: 'hole' | 'corrupt' | 'contradiction'): void {
    const scanned = this.nodes.get(node) as Scanned;
    scanned.damaged += 1;
    if (scanned.damage.length < DAMAGE_KEPT) scanned.damage.push({ height, why, isHole: kind === 'hole' });
    if (kind === 'contradiction') scanned.distrust = kind;
    else if (height >= (this.views.get(node) as NodeView).head) scanned.distrust ??= 'head';
  }

  /**
   * Damage that only the node's record shows: the head is not the block that the record names, or has an epoch that the
   * node never promised.
   */
  private checked(ledger: NodeLedger): NodeLedger {
    const view = this.views.get(ledger.id);
    if (!ledger.answered || view === undefined || view.admission !== 'admitted') return ledger;
    const wrong = (entry: Pick<Entry, 'height' | 'epoch' | 'hash'>): string | undefined =>
      entry.height === view.head && entry.epoch === view.headEpoch && entry.hash !== view.headHash
        ? `the stream has block ${entry.hash.slice(0, 8)}, but the node has recorded ` +
          `${view.headHash.slice(0, 8)} as its newest block`
        : (entry.height < view.head || entry.epoch === view.headEpoch) && entry.epoch > view.epoch
          ? `the block's epoch ${entry.epoch} is above the node's epoch ${view.epoch}`
          : undefined;
    const bad = ledger.entries.filter((entry) => wrong(entry) !== undefined);
    if (bad.length === 0) return ledger;
    return {
      ...ledger,
      entries: ledger.entries.filter((entry) => wrong(entry) === undefined),
      damaged: [
        ...ledger.damaged,
        ...bad.map((entry) => ({ id: `${entry.height}-${entry.epoch}`, height: entry.height, why: wrong(entry)! })),
      ],
    };
  }
}

export function undamaged(): Scanned {
  return { damage: [], damaged: 0, distrust: null, orphan: null };
}

/** Whether the entry fails its own hash, as opposed to a valid block in the wrong place. */
function isCorrupt(chunk: Chunk, node: string, height: Height): boolean {
  return corruptEntries(chunk, node).some((entry) => entry.height === height);
}

function corruptEntries({ ledgers }: Chunk, node: string): readonly DamagedEntry[] {
  const ledger = ledgers.find(({ id }) => id === node);
  return ledger?.answered ? ledger.damaged : [];
}

/** Whether the node's record says that it holds this height. The ledger sees only holes between two entries. */
function isRecorded({ ledgers }: Chunk, node: string, height: Height): boolean {
  const ledger = ledgers.find(({ id }) => id === node);
  return (
    ledger?.answered === true && ledger.facts !== null && ledger.facts.floor < height && height <= ledger.facts.head
  );
}

function ownerOf(chunk: Chunk, node: string, height: Height): string {
  const entry = chunk.entries.get(node)?.find((one) => one.height === height);
  return entry === undefined ? '' : sequencerOf(entry.owner);
}
