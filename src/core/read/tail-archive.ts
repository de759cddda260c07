// Reads blocks below the nodes' retained range from a sequencer's feed or a local store (docs/PROTOCOL.md section 7).
// An archive alone proves nothing. Its chain must lead, hash by hash, to the block that the nodes prove (their floor).
// Before that, no block is handed out. So the range is read twice: first for its hashes (32 bytes a block are kept),
// then for its content.
import { blank, seq } from '../base/steps.js';
import { blockHash } from '../format/block.js';
import { SeqError } from '../base/errors.js';
import type { CommittedBlock } from '../base/ports.js';
import { joined, lowestTrimmed } from '../nodes/proven-range.js';
import type { Hash, Height } from '../protocol/types.js';

export interface Archive {
  /** Name for messages: `the store DIR`, `seq-b at URL`. */
  readonly name: string;
  /** What flags call it: the sequencer's id, else its address or directory. Absent: its name. */
  readonly id?: string;
  /** Of a store directory: the sequencer that ran on it last, if the store records that. */
  readonly owner?: string | undefined;
  /**
   * Blocks from…to in order. If it ends early or throws, the archive does not have all of them. It throws NotReached
   * when its chain is known to end below `from`.
   */
  read(from: Height, to: Height, signal: AbortSignal | undefined): AsyncIterable<CommittedBlock>;
}

/** The archive's chain has not reached the height. */
export class NotReached extends Error {}

/** A range up to this size is kept in memory and not read twice. */
const KEEP_BYTES = 16 * 1024 * 1024;

export interface Range {
  from: Height;
  /** The block whose hash is `anchor`. */
  to: Height;
  anchor: Hash;
  /** The last block that is handed out. */
  last: Height;
}

/** `longer` is read in the place of `range`, if one archive has all of it. */
export async function* readArchives(
  archives: readonly Archive[],
  range: Range,
  signal: AbortSignal | undefined,
  longer?: Range,
): AsyncGenerator<CommittedBlock> {
  if (longer !== undefined)
    for (const archive of archives) {
      const chain = await verifyChain(archive, longer, signal);
      if (chain.ok) return yield* chain.kept ?? readAgain(archive, chain.hashes, longer, signal);
    }
  const reasons: string[] = [];
  const errors: unknown[] = [];
  const candidates = [...archives];
  for (const archive of candidates) {
    const chain = await verifyChain(archive, range, signal);
    if (chain.ok) {
      yield* chain.kept ?? readAgain(archive, chain.hashes, range, signal);
      return;
    }
    if (signal?.aborted) return;
    reasons.push(`${archive.name}: ${chain.why}`);
    errors.push(chain.error);
    // A trimmed store begins too high, and a backup ends too low. Together they may hold the range.
    if (archive === archives.at(-1) && archives.length > 1 && lowestTrimmed(errors))
      candidates.push(together(archives));
  }
  const trimmed = lowestTrimmed(errors);
  if (trimmed) throw trimmed;
  throw new SeqError({
    code: 'BELOW_FLOOR',
    message: `height ${range.from} was trimmed; the nodes keep ${range.to + 1} and above`,
    why:
      reasons.length > 0
        ? `no other source has that block; ${reasons.join('; ')}`
        : 'no sequencer offers a block feed, and no --store was given',
    changed: 'nothing',
    next: [seq('stream tail', { from: range.to + 1 }), seq('stream tail', { from: range.from, store: blank('DIR') })],
  });
}

export function together(archives: readonly Archive[]): Archive {
  return {
    name: 'all of them together',
    read: (from, to, signal) => joined(archives.map((one) => (next) => one.read(next, to, signal)))(from, to),
  };
}

type Chain = { ok: true; hashes: Buffer; kept: CommittedBlock[] | null } | { ok: false; why: string; error?: unknown };

async function verifyChain(archive: Archive, range: Range, signal: AbortSignal | undefined): Promise<Chain> {
  let hashes: Buffer = Buffer.allocUnsafe(32 * Math.min(range.to - range.from + 1, 1024));
  let kept: CommittedBlock[] | null = [];
  let keptBytes = 0;
  let next = range.from;
  let parent: Hash | null = null;
  try {
    for await (const block of archive.read(range.from, range.to, signal)) {
      if (block.height !== next)
        return { ok: false, why: `the source returned height ${block.height} when it was asked for height ${next}` };
      if (blockHash(block) !== block.hash)
        return { ok: false, why: `its block ${block.height} does not match its hash` };
      if (parent !== null && block.parent !== parent)
        return { ok: false, why: `its block ${block.height} does not link to the one before` };
      const at = 32 * (block.height - range.from);
      if (at + 32 > hashes.length) hashes = Buffer.concat([hashes, Buffer.allocUnsafe(hashes.length)]);
      hashes.write(block.hash, at, 32, 'hex');
      if (kept !== null && block.height <= range.last) {
        keptBytes += block.data.length + 512;
        if (keptBytes > KEEP_BYTES) kept = null;
        else kept.push(block);
      }
      parent = block.hash;
      next += 1;
      if (next > range.to) break;
    }
  } catch (error) {
    return { ok: false, why: error instanceof Error ? error.message : String(error), error };
  }
  if (next <= range.to)
    return {
      ok: false,
      why: next === range.from ? 'the source has no block at that height' : `the source ends at height ${next - 1}`,
    };
  if (parent !== range.anchor)
    return {
      ok: false,
      why:
        `its block ${range.to} is ${String(parent).slice(0, 12)}, but the committed block on the nodes ` +
        `is ${range.anchor.slice(0, 12)}`,
    };
  return { ok: true, hashes, kept };
}

async function* readAgain(
  archive: Archive,
  hashes: Buffer,
  range: { from: Height; last: Height },
  signal: AbortSignal | undefined,
): AsyncGenerator<CommittedBlock> {
  let next = range.from;
  for await (const block of archive.read(range.from, range.last, signal)) {
    const at = 32 * (next - range.from);
    if (
      block.height !== next ||
      block.hash !== hashes.toString('hex', at, at + 32) ||
      blockHash(block) !== block.hash
    ) {
      throw changed(archive, next);
    }
    yield block;
    next += 1;
    if (next > range.last) return;
  }
  if (!signal?.aborted) throw changed(archive, next);
}

function changed(archive: Archive, height: Height): SeqError {
  return new SeqError({
    code: 'ARCHIVE_CHANGED',
    message: `${archive.name} returned block ${height} once, but not on the second read`,
    why: 'the source became unreachable or changed after its chain was verified',
    changed: 'nothing',
    next: [seq('stream tail', { from: height })],
    retryable: true,
  });
}
