// Gathers the evidence for a repair plan: one probe of every node, their streams read in bounded pieces, and a second
// probe. It only reads. Without a leader, nothing may change between the probes. With a leader, the blocks that
// are in flight are left out.
import { seq } from '../../errors/steps.js';
import { familyOf } from '../../format/chain/generation.js';
import { genesisHash } from '../../format/chain/block.js';
import { SeqError } from '../../errors/errors.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import { describeReply } from '../../protocol/describe.js';
import type { Hash, Height, NodeView } from '../../protocol/types.js';
import { refuseNoAnswer } from '../../inspect/view/nodes/no-answer.js';
import type { ClusterView } from '../../inspect/view/cluster-view.js';
import { inspectWithProbes, probeNodes } from '../../inspect/view/inspect.js';
import { PackedChain, RepairScan, undamaged, type Contest, type Scanned } from './scan.js';
import { heldRange, readChunks, settledRange } from '../../inspect/stream/chunks.js';
import type { Archive } from '../../read/tail-archive.js';
import { findIntactCopies, type IntactCopies, type RefillingLeader } from './intact-copies.js';
import { askStores, type StoreCopy } from './store-copies.js';

export interface EvidenceNode extends Scanned {
  id: string;
  url: string;
  /** Null when it did not answer everything. `why` says at which step. */
  view: NodeView | null;
  why: string;
  /** Committed blocks above its head. */
  lacks: number;
}

export interface RepairEvidence extends IntactCopies {
  view: ClusterView;
  lane: string;
  nodes: EvidenceNode[];
  /** The proven committed head. */
  top: { height: Height; hash: Hash };
  chain: PackedChain;
  contests: Contest[];
  /** What the sequencers' stores hold at contested heights. */
  stores: StoreCopy[];
}

export interface EvidenceOptions {
  nodes: readonly NodePort[];
  lane: string;
  limitMs: number;
  clock: Clock;
  signal?: AbortSignal;
  expectedCluster: string;
  /** Nodes that an operator wants rebuilt, even if no damage is found on them. */
  reported?: readonly string[];
  /** Stores, feeds and backups. They are asked about contested heights, and for blocks that the nodes cannot spare. */
  archives?: (view: ClusterView) => Promise<Archive[]>;
  progress: (done: number, total: number) => void;
}

const ATTEMPTS = 3;

export async function gatherEvidence(options: EvidenceOptions): Promise<RepairEvidence> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const evidence = await gatherOnce(options);
    if (evidence !== null) return withStores(evidence, options);
  }
  throw new SeqError({
    code: 'CLUSTER_MOVES',
    message: `the nodes changed during each of ${ATTEMPTS} attempts to read them`,
    why: 'an election or a re-admission is in progress, or something else is writing to the nodes',
    changed: 'nothing',
    next: [seq('status')],
    retryable: true,
  });
}

/**
 * A repair's term holds the locks too, but it has no presence record and makes no block. A head that is pending under
 * it is not on its way, and stays pending if that repair was killed.
 */
export function sequencerLeads({ leader, sequencers }: ClusterView): boolean {
  return leader !== null && (!leader.id.startsWith('repair.') || sequencers.some(({ id }) => id === leader.id));
}

/** Null when the nodes changed although nobody leads, or when a node's stream was replaced during the read. */
async function gatherOnce(options: EvidenceOptions): Promise<RepairEvidence | null> {
  const { nodes, clock, limitMs } = options;
  const { view, probes } = await inspectWithProbes({ ...options, settle: true });
  refuseNoAnswer(view);
  const views = new Map(
    probes.flatMap((o): [string, NodeView][] => (o.reply.outcome === 'accepted' ? [[o.id, o.reply.value]] : [])),
  );
  const leads = sequencerLeads(view);
  const held = leads ? settledRange(view, probes) : heldRange(probes);
  const genesis = genesisHash(familyOf(view.cluster), options.lane);
  const from = held?.from ?? 1;
  const to = leads ? Math.min(held?.to ?? 0, view.committed?.height ?? 0) : (held?.to ?? 0);
  const floors = [...views.values()].filter((one) => one.admission === 'admitted').map((one) => one.floor);
  const chain = new PackedChain(Math.max(0, Math.min(from - 1, ...floors)), Math.max(to, ...floors, 0));
  chain.set(0, genesis);
  for (const one of views.values())
    if (one.admission === 'admitted' && one.floorHash !== '') chain.set(one.floor, one.floorHash);
  const scan = new RepairScan(views, view.configured, chain);
  if (held !== null && from <= to) {
    for await (const chunk of readChunks({ ...options, probes, from, to, newestFirst: false })) {
      scan.take(chunk);
      options.progress(chunk.to - from + 1, to - from + 1);
    }
    options.signal?.throwIfAborted();
  }
  const later = new Map(
    (await probeNodes({ nodes, limitMs, clock })).flatMap((o): [string, NodeView][] =>
      o.reply.outcome === 'accepted' ? [[o.id, o.reply.value]] : [],
    ),
  );
  const hasChanged = (before: NodeView, now = before): boolean =>
    view.leader === null
      ? mark(before) !== mark(now)
      : before.admission === 'admitted' && before.incarnation !== now.incarnation;
  if ([...views].some(([id, before]) => hasChanged(before, later.get(id)))) return null;

  const known =
    view.committed !== null && view.committed.hash !== null
      ? { height: view.committed.height, hash: view.committed.hash }
      : { height: 0, hash: genesis };
  const top = scan.top !== null && scan.top.height >= known.height ? scan.top : known;
  const rows = probes.map((o): EvidenceNode => {
    const now = later.get(o.id) ?? null;
    const scanned = scan.nodes.get(o.id) ?? undamaged();
    // A node without a vote is rebuilt whatever it holds. What could not be read of it counts as no copy.
    const isUnread = now === null || (scan.unread.has(o.id) && now.admission === 'admitted');
    const why =
      o.reply.outcome !== 'accepted'
        ? describeReply(o.reply)
        : isUnread
          ? 'its stream could not be read to the end'
          : '';
    const seen = why === '' ? now : null;
    const keepsUp = leads && !view.nodes.find(({ id }) => id === o.id)?.lag;
    const lacks =
      keepsUp || seen === null || seen.admission !== 'admitted'
        ? 0
        : Math.max(0, top.height - (scanned.orphan === null ? seen.head : scanned.orphan.height - 1));
    // An orphan that was replaced during the read is no orphan any more.
    const orphan =
      scanned.orphan !== null &&
      seen !== null &&
      seen.head === scanned.orphan.height &&
      seen.headHash === scanned.orphan.hash
        ? scanned.orphan
        : null;
    return { id: o.id, url: o.url, ...scanned, orphan, view: seen, why, lacks };
  });
  const copies = await findIntactCopies({
    scan,
    nodes: rows,
    top,
    scannedTo: to,
    leader: leads ? refillingLeader(view) : null,
    reported: options.reported ?? [],
    openArchives: async () => (await options.archives?.(view)) ?? [],
    signal: options.signal,
  });
  // Damage may leave too few copies to prove a block, but the head vouches for it.
  const contests = scan.contests.filter(
    ({ kind, height, copies }) =>
      kind === 'conflict' || height >= top.height || copies.some(({ hash }) => hash !== (chain.get(height) ?? hash)),
  );
  return { ...copies, view, lane: options.lane, nodes: rows, top, chain, contests, stores: [] };
}

function refillingLeader({ leader, sequencers }: ClusterView): RefillingLeader {
  const row = sequencers.find(({ id }) => id === leader?.id);
  const sourceIds = [...sequencers.flatMap(({ id, url }) => [id, url]), row?.summary?.settings['backup']];
  return { ...row, id: leader!.id, sourceIds: sourceIds.flatMap((id) => id || []) };
}

async function withStores(evidence: RepairEvidence, options: EvidenceOptions): Promise<RepairEvidence> {
  if (evidence.contests.length === 0 || options.archives === undefined) return evidence;
  const archives = evidence.archives.length > 0 ? evidence.archives : await options.archives(evidence.view);
  const heights = evidence.contests.slice(0, 8).map(({ height }) => height);
  return { ...evidence, stores: await askStores(archives, evidence.view, heights, options.signal) };
}

/** Everything about a node that a plan depends on while nobody leads. */
export function mark(view: NodeView): string {
  return [
    view.admission,
    view.runId,
    view.incarnation,
    view.epoch,
    view.claimant,
    view.lock?.owner ?? '',
    view.head,
    view.headEpoch,
    view.headHash,
    view.floor,
    view.floorHash,
    view.length,
    view.hold?.by ?? '',
    view.handover?.to ?? '',
  ].join('|');
}
