// Which blocks and snapshots of a lane in a store or a backup does `seq replay` give to a child? The child gets a copy
// of a snapshot: it may write into the folder, and a running sequencer may remove the original.
import type { RecordedBlock } from './read-ahead.js';
import { replay, type ReplayOptions } from './replay.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { SeqError } from '../errors/errors.js';
import type { ReplayOutcome } from '../ports/replayed.js';
import type { ScratchFolder, SnapshotSource } from '../ports/snapshots.js';
import { advice, seq, type SeqStep } from '../errors/steps.js';
import { BlockPending } from '../ports/store-backfill.js';
import type { Lanes } from '../fleet/entries.js';
import { decodeBlockData } from '../format/chain/items.js';
import { bytesOf, decodeManifest, heightOfSnapshot, snapshotDamaged } from '../format/chain/snapshot.js';
import { parseConfiguration } from '../protocol/configuration.js';
import { AGREED_PRODUCERS } from '../protocol/producers.js';
import type { Height } from '../protocol/types.js';

export interface ReplayRequest extends Pick<
  ReplayOptions,
  'spawn' | 'maxAckMs' | 'clock' | 'signal' | 'progress' | 'warn'
> {
  /** The child's command line, for suggested commands. */
  child: readonly string[];
  scratch(): Promise<ScratchFolder>;
  store: string | undefined;
  backup: string | undefined;
  lane: string;
  /** The pattern of `--lanes`. */
  lanes?: string | undefined;
  fromSnapshot: boolean;
  to: Height | undefined;
  /** `held`: the lanes of the store or the backup, but the default lane only if it has had a child. */
  listLanes(): Promise<{ held: string[]; registry: Lanes }>;
  /** `lanes`: the pattern of the lanes that are opened one after another, in the order of their names. */
  openLane(lane: string, onClose: (close: () => Promise<void> | void) => void, lanes?: string): Promise<Source>;
}

export interface Source {
  /** Completes "block 5 is not in …". */
  name: string;
  chain: { cluster: string; lane: string; generation: number; config?: string | undefined };
  first: Height;
  /** The blocks from here up to `first` are on their way. */
  backfillTo?: Height | undefined;
  head: Height;
  /** See `HistoryMark`. In a backup or a restored store, only the snapshots say it. */
  trustedFrom?: Height | undefined;
  snapshots: SnapshotSource;
  read(from: Height, to: Height): AsyncIterable<RecordedBlock>;
}

/** The source is closed with its lane, so that a thousand lanes do not hold a thousand readers. */
export async function replayOne(request: ReplayRequest): Promise<ReplayOutcome> {
  await using closers = new AsyncDisposableStack();
  const source = await request.openLane(request.lane, (close) => closers.defer(close), request.lanes);
  return await replaySource(source, request);
}

async function replaySource(source: Source, request: ReplayRequest): Promise<ReplayOutcome> {
  const { cluster, lane, generation } = source.chain;
  const { to = source.head } = request;
  if (to > source.head) throw beyondHead(source, request);
  const damages: string[] = [];
  const snapshots = snapshotCopies(source, to, request, (text) => damages.push(text));
  const trial = await request.scratch().catch(() => undefined);
  try {
    const replayed = await replay({
      ...request,
      identity: { cluster: `${cluster}.${Math.max(1, generation)}`, lane },
      produces: await isOfProducer(source),
      head: source.head,
      to,
      trialFolder: trial?.path,
      read(from) {
        if (from >= source.first) return source.read(from, to);
        const isPending = from >= (source.backfillTo ?? Infinity);
        throw isPending ? new BlockPending(from, source.name, source.first) : trimmed(source, from, damages);
      },
      nextSnapshot: async () => (await snapshots.next()).value ?? undefined,
      async recordAt(height) {
        if (height >= source.first) for await (const { record } of source.read(height, height)) return record;
        return undefined;
      },
    });
    const mayNeedSnapshot =
      replayed.end === 'different' && !request.fromSnapshot && replayed.whyNoSnapshot === 'none-fits';
    const held = mayNeedSnapshot ? await source.snapshots.list().catch(() => []) : [];
    const hasLaterSnapshot = held.some((id) => heightOfSnapshot(id) > (replayed.openedAt ?? 0));
    return { ...replayed, lane, retained: source.head + 1 - source.first, hasLaterSnapshot };
  } finally {
    await snapshots.return();
    await trial?.remove();
  }
}

/** The typed command without `--to`, for the same lanes. */
export function replayStep({ store, backup, lane, lanes, fromSnapshot, child }: ReplayRequest): SeqStep {
  const own = {
    store,
    backup,
    lane: lanes !== undefined || lane === DEFAULT_LANE ? undefined : lane,
    lanes,
    'from-snapshot': fromSnapshot,
  };
  return { ...seq('replay', own), child };
}

/** A lane has one producer. Each block says which, unless it is empty. */
async function isOfProducer({ chain, read, head }: Source): Promise<boolean> {
  if (head === 0) return true;
  for await (const { block } of read(head, head))
    if (block.data.length > 0) return decodeBlockData(block.data).format === 'exec';
  return parseConfiguration(chain.config ?? '')?.settings.producer === AGREED_PRODUCERS.exec;
}

/** The intact snapshots from which the child can reach block `to`. Each is removed before the next. */
async function* snapshotCopies(source: Source, to: Height, request: ReplayRequest, onDamage: (text: string) => void) {
  // The block that `--to` names is to be replayed, so it must not be in the snapshot.
  const highest = request.to === undefined ? to : to - 1;
  const { cluster, lane } = source.chain;
  const ids = await snapshotIds(source, highest, request);
  const tried = new Set<string>();
  for (let id = ids.shift(); id !== undefined; id = ids.shift()) {
    tried.add(id);
    const height = heightOfSnapshot(id);
    if (height > highest || height + 1 < source.first) continue;
    const scratch = await request.scratch();
    try {
      const manifest = decodeManifest(id, await source.snapshots.manifest(id));
      for await (const { block } of source.read(height + 1, Math.min(height + 1, source.head)))
        if (block.parent !== manifest.hash)
          throw snapshotDamaged(id, 'the snapshot belongs to a different chain than the blocks');
      const copies = scratch.snapshots({ cluster, lane });
      await copies.install(source.snapshots, id);
      yield {
        height,
        path: copies.pathOf(id),
        version: manifest.version,
        state: manifest.state,
        bytes: bytesOf(manifest),
      };
    } catch (error) {
      if (!(error instanceof SeqError) || error.code !== 'SNAPSHOT_DAMAGED') throw error;
      const held = await snapshotIds(source, highest, { ...request, warn() {} });
      if (held.includes(id)) {
        const damage = `the snapshot at block ${height} is damaged: ${error.why}`;
        request.warn(damage);
        onDamage(damage);
      } else {
        // A running sequencer has removed it, and has newer ones.
        ids.splice(0, ids.length, ...held.filter((one) => !tried.has(one)));
      }
    } finally {
      await scratch.remove();
    }
  }
}

/**
 * In the order in which they are offered. Without `--from-snapshot`, the replay covers as many blocks as it can. It
 * needs a snapshot when the first blocks were removed, or when `--trust-state` has replaced the records from some block
 * on: no build agrees both with those records and with the ones below.
 */
async function snapshotIds(source: Source, highest: Height, request: ReplayRequest): Promise<string[]> {
  const { snapshots } = source;
  if (request.fromSnapshot) return snapshots.list();
  const trustedFrom = source.trustedFrom ?? (await trustedFromOf(snapshots, request));
  if (trustedFrom === 0 || trustedFrom > highest) return source.first > 1 ? (await snapshots.list()).toReversed() : [];
  request.warn(
    `--trust-state replaced the recorded state history after block ${trustedFrom}, so the replay ` +
      'starts at the oldest snapshot from that block on, and does not compare older blocks',
  );
  return (await snapshots.list()).filter((id) => heightOfSnapshot(id) >= trustedFrom).reverse();
}

/** What the newest readable snapshot says. A replay of the chain needs no snapshot, so it does not fail for one. */
async function trustedFromOf(snapshots: SnapshotSource, { warn }: { warn(text: string): void }): Promise<Height> {
  const skip = (error: Error & Partial<SeqError>): undefined => {
    // A damaged snapshot is reported if the replay needs it.
    if (error.code !== 'SNAPSHOT_DAMAGED')
      warn(`cannot read the snapshots of ${snapshots.name}: ${error.why ?? error.message}`);
  };
  for (const id of (await snapshots.list().catch(skip)) ?? []) {
    const manifest = await snapshots
      .manifest(id)
      .then((bytes) => decodeManifest(id, bytes))
      .catch(skip);
    if (manifest !== undefined) return manifest.trustedFrom ?? 0;
  }
  return 0;
}

function beyondHead({ name, head }: Source, request: ReplayRequest): SeqError {
  return new SeqError({
    code: 'HEIGHT_NOT_FOUND',
    message: `block ${request.to} is not in ${name}`,
    why: `the chain there ends at block ${head}`,
    changed: 'nothing',
    next: [replayStep(request)],
  });
}

function trimmed({ name, first }: Source, height: Height, damages: readonly string[]): SeqError {
  const why = 'the older blocks were removed, and the child process could not load a snapshot that covers them';
  const elsewhere =
    damages.length > 0
      ? "replay another sequencer's store, or a backup that has an intact snapshot or the older blocks"
      : 'replay a backup that has the older blocks, or use a build that can load one of the snapshots';
  return new SeqError({
    code: 'BLOCK_TRIMMED',
    message: `the child process needs block ${height}, but ${name} begins at block ${first}`,
    why: [why, ...damages].join('; '),
    changed: 'nothing',
    next: [advice(elsewhere)],
  });
}
