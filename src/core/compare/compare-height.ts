// Reads every version of the block at one height, compares them, and looks for the items of those that lost. It only
// reads. `seq stream inspect`, `seq repair` and `seq watch` all show its result.
import { readChunks, settledRange } from '../inspect/stream/chunks.js';
import { committedHashOf, rowsOf, type MatrixOptions, type MatrixRow } from '../inspect/stream/matrix.js';
import type { ClusterView } from '../inspect/view/cluster-view.js';
import { inspectWithProbes } from '../inspect/view/inspect.js';
import { refuseNoAnswer } from '../inspect/view/nodes/no-answer.js';
import type { NodeProbe } from '../nodes/node-probe.js';
import type { Height } from '../protocol/types.js';
import type { Archive } from '../read/tail-archive.js';
import { findChoiceDoubt, findRecoveryDoubt, judgeAcknowledgement } from './acknowledgement.js';
import { emptySearch, judgeItems, searchChain, type ChainSearch, type SearchOptions } from './item-fates.js';
import { decodePayload } from './payload.js';
import { joinCopies, readArchiveCopy, readNodeCopies, type Copies, type StreamReading } from './read-copies.js';
import type { HeightComparison } from './types.js';
import { compareVersions, type DecodedVersion } from './versions.js';

export interface CompareOptions extends MatrixOptions {
  /** Stores, feeds and backups. They may hold further versions, and the blocks that the nodes have trimmed. */
  archives?: (view: ClusterView) => Promise<Archive[]>;
  /** False: the differences have no bytes of a payload. */
  withData?: boolean;
  /** The time for finding the items in the chain. */
  searchTimeoutMs?: number;
  searchProgress?: SearchOptions['progress'];
  /** A probe of the nodes that the caller has just made. */
  inspected?: Inspected;
}

interface Inspected {
  view: ClusterView;
  probes: NodeProbe[];
}

/** `row` is undefined for a height outside the nodes' streams. */
type ComparedHeight = HeightComparison & { row?: MatrixRow | undefined };

const SEARCH_TIMEOUT_MS = 4000;

export async function compareHeight(options: CompareOptions, height: Height): Promise<ComparedHeight> {
  const { clock, withData = true } = options;
  const inspected = options.inspected ?? (await inspectWithProbes({ ...options, settle: true }));
  const { view, probes } = inspected;
  refuseNoAnswer(view);
  const archives = (await options.archives?.(view)) ?? [];
  const [{ reading, ...onNodes }, ...inArchives] = await Promise.all([
    readNodes(height, inspected, options),
    ...archives.filter(({ isFallback }) => !isFallback).map((archive) => readArchiveCopy(archive, height, options)),
  ]);
  options.signal?.throwIfAborted();
  const { copies, unread } = joinCopies([onNodes, ...inArchives]);
  const row = reading?.row;
  const recoveryDoubt = findRecoveryDoubt(height, probes, options.expectedCluster);
  // After a lossy recovery, a store or a backup may hold the chain that was given up.
  const stored =
    recoveryDoubt === undefined ? copies.filter((one) => one.isIntact && one.holder.place === 'store') : [];
  const committedHash = findCommittedHash(height, reading, inspected, new Set(stored.map(({ hash }) => hash)));
  const all = compareVersions(copies, { committedHash, decode: decodePayload, withData, clock });
  const committed = all.find(({ version }) => version.state === 'committed')?.version;
  const intact = all.filter(({ version }) => version.state !== 'damaged');
  // Below the committed head some block has won, even if the nodes that had it have trimmed it.
  const isOpen = committedHash === null && (row?.class === 'conflict' || height > (view.committed?.height ?? 0));
  const isUnrivalled = isOpen && all.length === 1;
  const losers = all.filter(
    ({ version: { state, copyOf } }) => state !== 'committed' && copyOf === undefined && !isUnrivalled,
  );
  if (losers.length > 0) {
    const sinceMs = Math.min(...losers.map(({ version }) => version.timestamp ?? 0));
    const [search, choiceDoubt] = await Promise.all([
      searchForLosers(losers, { height, committedParent: committed?.parent, reading }, view, {
        ...options,
        archives: () => Promise.resolve(archives),
        timeoutMs: options.searchTimeoutMs ?? SEARCH_TIMEOUT_MS,
        progress: options.searchProgress,
      }),
      findChoiceDoubt(height, sinceMs, options),
    ]);
    const doubt = row?.class === 'conflict' ? 'the blocks at this height conflict' : (choiceDoubt ?? recoveryDoubt);
    for (const loser of losers) {
      const others = intact.filter((one) => one !== loser);
      const { version, payload } = loser;
      if (payload?.items) version.fates = judgeItems(loser, others, search, isOpen);
      if (version.state !== 'damaged') version.acknowledged = judgeAcknowledgement(version, committed, doubt);
    }
  }
  return { height, committed: committed?.name ?? null, versions: all.map(({ version }) => version), unread, row };
}

async function readNodes(
  height: Height,
  { view, probes }: Inspected,
  options: CompareOptions,
): Promise<Copies & { reading: StreamReading | undefined }> {
  const held = settledRange(view, probes);
  let reading: StreamReading | undefined;
  if (held !== null && held.from <= height && height <= held.to) {
    const range = { from: height, to: height, newestFirst: false, keepData: true };
    for await (const chunk of readChunks({ ...options, probes, ...range }))
      reading = { chunk, row: rowsOf(chunk, options.nodes, view.configured, true)[0]! };
  }
  const parts = options.nodes.map(async (node): Promise<Copies> => {
    const { state, note } = view.nodes.find(({ id }) => id === node.id) ?? {};
    if (state === 'EMPTY') return { copies: [], unread: [] };
    if (state === 'OK' || state === 'WARN' || state === 'OUT') return readNodeCopies(node, height, reading, options);
    return { copies: [], unread: [{ source: node.id, why: note ?? '' }] };
  });
  return { ...joinCopies(await Promise.all(parts)), reading };
}

/** The nodes decide. Where they prove nothing, stores that agree do, because a store holds only committed blocks. */
function findCommittedHash(
  height: Height,
  reading: StreamReading | undefined,
  { probes, view }: Inspected,
  storedHashes: ReadonlySet<string>,
): string | null {
  if (reading?.row.class === 'conflict') return null;
  const proven = reading && committedHashOf(reading.row);
  if (proven) return proven;
  for (const { id, reply } of probes)
    if (reply.outcome === 'accepted' && reply.value.floor === height)
      if (view.nodes.some((node) => node.id === id && node.admitted)) return reply.value.floorHash;
  return storedHashes.size === 1 ? [...storedHashes][0]! : null;
}

function searchForLosers(
  losers: readonly DecodedVersion[],
  at: { height: Height; committedParent: string | undefined; reading: StreamReading | undefined },
  view: ClusterView,
  options: SearchOptions,
): Promise<ChainSearch> {
  const { height, committedParent, reading } = at;
  if (view.committed === null) return Promise.resolve(emptySearch('the committed chain could not be read'));
  const wanted = losers.flatMap(({ payload }) => payload?.items ?? []);
  const to = view.committed.height;
  if (reading?.row.class === 'conflict') {
    const above = [...reading.chunk.entries.values()].flat().filter((entry) => entry.height === height + 1);
    const isForked = new Set(above.map(({ hash }) => hash)).size > 1;
    if (isForked) return Promise.resolve(emptySearch('the nodes hold two chains'));
    return searchChain(wanted, { from: height + 1, to }, options);
  }
  // A leader takes no item whose key the chain below its block has, so only a block of another chain needs more.
  const isOtherChain = losers.some(({ version }) => version.parent !== (committedParent ?? version.parent));
  return searchChain(wanted, { from: isOtherChain ? 1 : height, to }, options);
}
