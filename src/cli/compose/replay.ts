// Joins a store or a backup with a child, for `seq replay`. The child gets a copy of a snapshot: it may write into the
// folder, and a running sequencer may remove the original.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RecordedBlock } from '../../core/adapters/produce/read-ahead.js';
import { replay, type ReplayOptions } from '../../core/adapters/produce/replay.js';
import { snapshotFolder } from '../../core/adapters/snapshot/folder.js';
import { SeqError } from '../../core/base/errors.js';
import type { Replayed } from '../../core/base/replayed.js';
import type { SnapshotSource } from '../../core/base/snapshots.js';
import { advice, seq, type SeqStep, type StepFlags } from '../../core/base/steps.js';
import { decodeBlockData } from '../../core/format/items.js';
import { bytesOf, decodeManifest, heightOfSnapshot, snapshotDamaged } from '../../core/format/snapshot.js';
import { systemClock } from '../../core/nodes/system-clock.js';
import type { Height } from '../../core/protocol/types.js';

export interface ReplayRequest extends Pick<ReplayOptions, 'child' | 'signal' | 'progress' | 'warn'> {
  store: string | undefined;
  backup: string | undefined;
  lane: string;
  fromSnapshot: boolean;
  to: Height | undefined;
  onClose(close: () => Promise<void> | void): void;
}

interface Source {
  /** Completes "block 5 is not in …". */
  name: string;
  chain: { cluster: string; lane: string; generation: number };
  first: Height;
  head: Height;
  snapshots: SnapshotSource;
  read(from: Height, to: Height): AsyncIterable<RecordedBlock>;
}

export async function replayLane(request: ReplayRequest): Promise<Replayed & { lane: string; to: Height }> {
  const source = await (request.store === undefined ? backupSource(request) : storeSource(request.store, request));
  const { cluster, lane, generation } = source.chain;
  const { to = source.head } = request;
  if (to > source.head) throw beyondHead(source, request);
  const snapshots = snapshotCopies(source, to, request);
  try {
    const replayed = await replay({
      ...request,
      identity: { cluster: `${cluster}.${Math.max(1, generation)}`, lane },
      produces: await isOfProducer(source),
      head: source.head,
      to,
      read(from) {
        if (from < source.first) throw trimmed(source, from, request);
        return source.read(from, to);
      },
      nextSnapshot: async () => (await snapshots.next()).value ?? undefined,
      clock: systemClock,
    });
    return { ...replayed, lane, to };
  } finally {
    await snapshots.return();
  }
}

/** The same command with other flags. */
function replayStep({ store, backup, lane, fromSnapshot, child }: ReplayRequest, flags: StepFlags = {}): SeqStep {
  const own = { store, backup, lane: lane === '' ? undefined : lane, 'from-snapshot': fromSnapshot };
  return { ...seq('replay', own, flags), child: [child.command, ...child.args] };
}

async function storeSource(dir: string, { lane, onClose }: ReplayRequest): Promise<Source> {
  const reader = (await import('../../core/adapters/store/lmdb-reader.js')).openStoreReader(dir, lane);
  onClose(() => reader.close());
  return {
    name: `the store ${dir}`,
    chain: reader,
    first: reader.first(),
    head: reader.head().height,
    snapshots: snapshotFolder(dir, { cluster: reader.cluster, lane: reader.lane }),
    async *read(from, to) {
      for (const block of reader.range(from, to)) yield { block, record: reader.history.get(block.height) };
    },
  };
}

async function backupSource({ backup = '', lane, signal, onClose }: ReplayRequest): Promise<Source> {
  const { backupChain, openTarget } = await import('./backups.js');
  const { note, first, head, snapshots, read, history } = await backupChain(
    await openTarget(backup, signal, onClose),
    lane,
  );
  return {
    name: `the backup ${backup}`,
    chain: note,
    first,
    head,
    snapshots,
    async *read(from, to) {
      for await (const block of read(from, to)) yield { block, record: await history(block) };
    },
  };
}

/** A lane has one producer, and each block of a child says so. */
async function isOfProducer({ read, head }: Source): Promise<boolean> {
  if (head === 0) return true;
  for await (const { block } of read(head, head)) return decodeBlockData(block.data).format === 'exec';
  return false;
}

/** The sound snapshots from which the child can reach block `to`, the newest first. Each is removed before the next. */
async function* snapshotCopies(source: Source, to: Height, request: ReplayRequest) {
  if (!request.fromSnapshot) return;
  // The block that `--to` names is to be replayed, so it must not be in the snapshot.
  const highest = request.to === undefined ? to : to - 1;
  const { cluster, lane } = source.chain;
  for (const id of await source.snapshots.list()) {
    const height = heightOfSnapshot(id);
    if (height > highest || height + 1 < source.first) continue;
    const scratch = await mkdtemp(join(tmpdir(), 'seq-replay-'));
    try {
      const manifest = decodeManifest(id, await source.snapshots.manifest(id));
      for await (const { block } of source.read(height + 1, Math.min(height + 1, source.head)))
        if (block.parent !== manifest.hash) throw snapshotDamaged(id, 'it is of another chain than the blocks');
      const copies = snapshotFolder(scratch, { cluster, lane });
      await copies.install(source.snapshots, id);
      yield { height, path: copies.pathOf(id), version: manifest.version, bytes: bytesOf(manifest) };
    } catch (error) {
      if (!(error instanceof SeqError) || error.code !== 'SNAPSHOT_DAMAGED') throw error;
      request.warn(`the snapshot at block ${height} is damaged: ${error.why}`);
    } finally {
      await rm(scratch, { recursive: true, force: true });
    }
  }
}

function beyondHead({ name, head }: Source, request: ReplayRequest): SeqError {
  return new SeqError({
    code: 'HEIGHT_NOT_FOUND',
    message: `block ${request.to} is not in ${name}`,
    why: `it ends at block ${head}`,
    changed: 'nothing',
    next: [replayStep(request)],
  });
}

function trimmed({ name, first }: Source, height: Height, request: ReplayRequest): SeqError {
  return new SeqError({
    code: 'BLOCK_TRIMMED',
    message: `the child needs block ${height}, but ${name} begins at block ${first}`,
    why: request.fromSnapshot
      ? 'the older blocks were removed, and the child has loaded no snapshot that leads to the others'
      : 'the older blocks were removed, and without --from-snapshot the child is offered no snapshot',
    changed: 'nothing',
    next: request.fromSnapshot
      ? [advice('replay a backup that has the older blocks, or a build that can load one of the snapshots')]
      : [replayStep(request, { 'from-snapshot': true, to: request.to })],
  });
}
