// Finds an intact copy of every block that a rebuilt node must hold (docs/PROTOCOL.md section 8). The committed head
// vouches for each ancestor by its hash, so any node, store or backup may supply a block. It only reads.
import { BlockSource, BlockUnavailable } from '../../block-source/block-source.js';
import type { CommittedBlock } from '../../ports/ports.js';
import type { Hash, Height, NodeView } from '../../protocol/types.js';
import type { Archive } from '../../read/tail-archive.js';
import type { RepairScan } from './scan.js';

export interface IntactCopies {
  /** A rebuilt node gets the blocks above this one. */
  floor: { height: Height; hash: Hash };
  /** The highest block above the floor that no source supplied. No stream can be rebuilt without it. */
  lost: UnconfirmedBlock | null;
  /** For each node, a block that is intact on no other node, and that no store or backup supplied. */
  lastCopies: ReadonlyMap<string, UnconfirmedBlock>;
  /** The nodes with a block that is otherwise only assumed to be in the leader's store. They are rebuilt last. */
  soleHolders: ReadonlySet<string>;
  /** The stores and backups that were opened, because the nodes alone were not enough. */
  archives: readonly Archive[];
}

export interface UnconfirmedBlock {
  height: Height;
  /** What each store or backup replied. Empty if none is known. */
  why: string;
  /** A store or backup has the block, but the leader, which would fill the node, cannot read from there. */
  isOutOfReach?: true;
}

/** The sequencer that would do the rebuilds from its own store. */
export interface RefillingLeader {
  id: string;
  storeDamaged?: string;
  url?: string;
  /** The ids of the archives from which it repairs its store: the running sequencers, and its own backup. */
  sourceIds: readonly string[];
}

interface SearchedNode {
  id: string;
  view: NodeView | null;
  damaged: number;
}

interface CopySearch {
  scan: RepairScan;
  nodes: readonly SearchedNode[];
  top: { height: Height; hash: Hash };
  /** The highest height that the scan has read. */
  scannedTo: Height;
  leader: RefillingLeader | null;
  /** The nodes that are rebuilt whatever the scan found. */
  reported: readonly string[];
  openArchives: () => Promise<readonly Archive[]>;
  signal: AbortSignal | undefined;
}

/** `assumed`: the leader cannot be asked, and has reported no damage in its store. */
type Lookup = { is: 'found'; block: CommittedBlock } | { is: 'assumed' } | ({ is: 'unconfirmed' } & UnconfirmedBlock);

export async function findIntactCopies(search: CopySearch): Promise<IntactCopies> {
  const { scan, top, leader, reported } = search;
  const nodes = search.nodes.flatMap(({ view, ...rest }) =>
    view === null || view.admission === 'foreign' ? [] : { ...rest, view },
  );
  const admitted = nodes.filter(({ view }) => view.admission === 'admitted');
  const reach = Math.min(top.height, Math.max(0, ...admitted.map(({ view }) => view.head)));
  // Only the lowest floor is sure to include the blocks that wait for a standby. A lagging node's floor is outdated.
  let floor = Math.min(reach, ...nodes.filter(({ view }) => view.head >= reach).map(({ view }) => view.floor));
  const trimmedTo = Math.max(0, ...admitted.map(({ view }) => view.floor));
  const outside = new OutsideCopies(search);
  const lastCopies = new Map<string, UnconfirmedBlock>();
  const soleHolders = new Set<string>();
  let lost: UnconfirmedBlock | null = null;

  scan.chain.set(top.height, top.hash);
  for (let height = Math.min(reach, search.scannedTo); height > floor; height--) {
    const hash = scan.chain.get(height);
    if (hash === undefined) continue;
    const holders = nodes.filter(({ id }) => scan.holds(id, height));
    const [holder] = holders;
    let parent = scan.parentOf(height);
    if (holder === undefined) {
      const lookup = await outside.find(height, hash);
      if (lookup.is === 'found') parent = lookup.block.parent;
      else {
        // A block that some node has trimmed need not come back.
        if (height <= trimmedTo) floor = height;
        else if (lookup.is === 'unconfirmed') lost = lookup;
        break;
      }
    } else if (holders.length === 1 && !lastCopies.has(holder.id)) {
      const isRebuilt = holder.damaged > 0 || holder.view.admission !== 'admitted' || reported.includes(holder.id);
      // A lagging node is backfilled before any rebuild.
      const isCopiedFirst = admitted.some(({ id, view }) => view.head < height && !scan.nodes.get(id)?.distrust);
      const lookup = isRebuilt && !isCopiedFirst ? await outside.find(height, hash) : undefined;
      if (lookup?.is === 'unconfirmed') lastCopies.set(holder.id, lookup);
      if (lookup?.is === 'assumed') soleHolders.add(holder.id);
    }
    if (parent !== undefined && scan.chain.get(height - 1) === undefined) scan.chain.set(height - 1, parent);
  }
  // Without the hash of its floor a stream cannot begin there. A leader has its own floor.
  while (leader === null && floor < reach && scan.chain.get(floor) === undefined) floor++;
  return {
    floor: { height: floor, hash: scan.chain.get(floor) ?? top.hash },
    lost,
    lastCopies,
    soleHolders,
    archives: outside.archives,
  };
}

/** The stores and backups. They are opened at the first lookup. A copy counts only if it can get to the node. */
class OutsideCopies {
  archives: readonly Archive[] = [];
  private source: BlockSource | undefined;
  private isLeaderAssumed = false;

  constructor(private readonly search: CopySearch) {}

  async find(height: Height, hash: Hash): Promise<Lookup> {
    if (this.isLeaderAssumed) return { is: 'assumed' };
    const { openArchives, leader, signal } = this.search;
    const isInReach = ({ id = '' }: Archive): boolean => leader === null || leader.sourceIds.includes(id);
    if (this.source === undefined) {
      this.archives = await openArchives();
      this.source = new BlockSource(this.archives.filter(isInReach), { signal });
    }
    const read = await readBlock(this.source, height, hash);
    if (!(read instanceof BlockUnavailable)) return { is: 'found', block: read };
    this.isLeaderAssumed = await this.mayAssumeLeader(read);
    if (this.isLeaderAssumed) return { is: 'assumed' };
    const faults = [...read.faults];
    for (const archive of this.archives.filter((one) => !isInReach(one))) {
      const other = await readBlock(new BlockSource([archive], { signal }), height, hash);
      if (other instanceof BlockUnavailable) faults.push(...other.faults);
      else {
        const why = `${archive.name} has it, but the leader ${leader!.id} cannot read from there`;
        return { is: 'unconfirmed', height, why, isOutOfReach: true };
      }
    }
    return { is: 'unconfirmed', height, why: faults.length === 0 ? '' : new BlockUnavailable(height, faults).message };
  }

  /** A leader that serves its newest block, but fails at an older one, has damage in its store. */
  private async mayAssumeLeader({ faults }: BlockUnavailable): Promise<boolean> {
    const { leader, top, signal } = this.search;
    if (leader === null || leader.storeDamaged) return false;
    const own = this.archives.find(({ id }) => id === leader.id || id === leader.url);
    if (own === undefined || faults.find(({ copy }) => copy === own)?.kind === 'absent') return true;
    return (await readBlock(new BlockSource([own], { signal }), top.height, top.hash)) instanceof BlockUnavailable;
  }
}

async function readBlock(source: BlockSource, height: Height, hash: Hash): Promise<CommittedBlock | BlockUnavailable> {
  try {
    for await (const block of source.readKnown(height, height, () => hash)) return block;
    return new BlockUnavailable(height, []);
  } catch (error) {
    if (error instanceof BlockUnavailable) return error;
    throw error;
  }
}
