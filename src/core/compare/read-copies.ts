// Collects every copy of one height: from the nodes' streams, their orphans and their old streams, and from stores.
import { NotReached } from '../block-source/block-source.js';
import { blockHash } from '../format/chain/block.js';
import type { Chunk } from '../inspect/stream/chunks.js';
import type { MatrixOptions, MatrixRow } from '../inspect/stream/matrix.js';
import { bounded } from '../nodes/ask-all.js';
import type { Clock, CopyPlace, NodePort } from '../ports/ports.js';
import { BlockTrimmed } from '../ports/trimmed.js';
import { describeReply } from '../protocol/describe.js';
import { sequencerOf, type Height } from '../protocol/types.js';
import type { Archive } from '../read/tail-archive.js';
import { withTimeout } from './timeout.js';
import type { UnreadSource } from './types.js';
import type { FoundCopy } from './versions.js';

export interface Copies {
  copies: FoundCopy[];
  unread: UnreadSource[];
}

/** What the nodes' streams hold at a height, and the verdict on it. */
export interface StreamReading {
  chunk: Chunk;
  row: MatrixRow;
}

/** The time to move 32 MiB, on top of the node timeout. */
const TRANSFER_MS = 1000;
const ARCHIVE_TIMEOUT_MS = 2000;

const PLACE_NAMES: Record<CopyPlace, string> = {
  stream: 'the damaged entry',
  superseded: 'the orphan blocks',
  'set-aside': 'the old stream',
};

export function joinCopies(parts: readonly Copies[]): Copies {
  return { copies: parts.flatMap(({ copies }) => copies), unread: parts.flatMap(({ unread }) => unread) };
}

export async function readNodeCopies(
  node: NodePort,
  height: Height,
  reading: StreamReading | undefined,
  options: MatrixOptions,
): Promise<Copies> {
  const ledger = reading?.chunk.ledgers.find(({ id }) => id === node.id);
  const mark = reading?.row.cells.find((cell) => cell.node === node.id)?.mark ?? '';
  const damage = ledger?.answered ? ledger.damaged.find((entry) => entry.height === height)?.why : undefined;
  const note = mark === '!' ? 'damaged stream' : /[a-z]/.test(mark) ? 'not admitted' : '';
  const copies = (reading?.chunk.entries.get(node.id) ?? [])
    .filter((entry) => entry.height === height)
    .map(({ owner, epoch, data, ...header }): FoundCopy => ({
      ...header,
      data,
      writer: sequencerOf(owner),
      isIntact: true,
      letter: /[a-z]/i.test(mark) ? mark.toUpperCase() : undefined,
      holder: { name: node.id, place: 'stream', epoch, note },
    }));
  const unread = ledger?.answered === false ? [{ source: node.id, why: 'its stream could not be read' }] : [];
  const places: CopyPlace[] = [...(damage === undefined ? [] : (['stream'] as const)), 'superseded', 'set-aside'];
  const kept = await Promise.all(places.map((place) => readPlace(node, place, height, options)));
  // The intact entries of the stream are there already.
  for (const part of kept)
    part.copies = part.copies.filter(
      ({ holder, hash, isIntact }) =>
        holder.place !== 'stream' || !isIntact || !copies.some((one) => one.hash === hash),
    );
  for (const { holder } of kept.flatMap((part) => part.copies))
    if (holder.place === 'stream') holder.note = damage ?? '';
  return joinCopies([{ copies, unread }, ...kept]);
}

async function readPlace(
  node: NodePort,
  place: CopyPlace,
  height: Height,
  { limitMs, clock }: MatrixOptions,
): Promise<Copies> {
  if (node.readCopies === undefined) return { copies: [], unread: [] };
  const reply = await bounded(
    node.readCopies(place, { from: height, to: height }, limitMs),
    limitMs + TRANSFER_MS,
    clock,
  );
  if (reply.outcome !== 'accepted')
    return { copies: [], unread: [{ source: `${PLACE_NAMES[place]} of ${node.id}`, why: describeReply(reply) }] };
  const copies = reply.value.map(
    ({ owner, epoch, damage, hash, parent, timestamp, size, data, ...rest }): FoundCopy => ({
      height: rest.height,
      hash,
      parent,
      timestamp,
      size,
      data,
      writer: sequencerOf(owner),
      isIntact: damage === '',
      holder: { name: node.id, place, epoch, note: damage },
    }),
  );
  return { copies, unread: [] };
}

export async function readArchiveCopy(
  archive: Archive,
  height: Height,
  options: { clock: Clock; signal?: AbortSignal | undefined },
): Promise<Copies> {
  using limit = withTimeout(ARCHIVE_TIMEOUT_MS, options);
  try {
    for await (const { epoch, ...block } of archive.read(height, height, limit.signal)) {
      if (block.height !== height) break;
      // A store records epoch 0 if it does not know the epoch of a block.
      const holder = { name: archive.name, place: 'store' as const, epoch: epoch === 0 ? null : epoch, note: '' };
      const isIntact = blockHash(block) === block.hash;
      return { copies: [{ ...block, size: block.data.length, writer: '', isIntact, holder }], unread: [] };
    }
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!(error instanceof NotReached || error instanceof BlockTrimmed)) {
      const why = limit.signal.aborted ? `no response within ${ARCHIVE_TIMEOUT_MS} ms` : (error as Error).message;
      return { copies: [], unread: [{ source: archive.name, why }] };
    }
  }
  return { copies: [], unread: [] };
}
