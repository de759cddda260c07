// Fetches blocks that the nodes have trimmed from other sequencers and from the backup (docs/PROTOCOL.md section 7). It
// fetches only up to a hash that the nodes prove. It asks one source after the other. When a source fails, the blocks
// that it has delivered stay. A store that may begin anew begins no higher than a source's de-duplication window, so
// that it remembers the same keys.
import { advice } from '../../base/steps.js';
import type { PeerPort } from '../../base/peer-port.js';
import { SeqError } from '../../base/errors.js';
import type { CommittedBlock } from '../../base/ports.js';
import { BlockTrimmed, type BackedBlocks } from '../../base/trimmed.js';
import type { Hash, Height } from '../../protocol/types.js';
import { joined, lowestTrimmed, provenRange, type ReadBlocks } from '../../nodes/proven-range.js';

/** A cause may quote a peer. */
const MAX_CAUSE_CHARACTERS = 300;

export interface CatchUpOptions {
  head(): { height: Height; hash: Hash };
  /** Proven by a node: the block at its floor. */
  to: { height: Height; hash: Hash };
  /** Base URLs, best first. */
  peers: readonly string[];
  backup?: BackedBlocks | undefined;
  /** Absent: the store must continue from its head. */
  anew?: BeginAnew | undefined;
  peerPort: PeerPort;
  signal: AbortSignal;
  /** A block above head+1 is the one with which the store begins anew. */
  apply(block: CommittedBlock): Promise<void> | undefined;
}

export interface BeginAnew {
  /** The store must begin here or lower, because its child needs these blocks. */
  needed: Height;
  /** What it takes where it has the choice: the whole chain, what the source's store holds, or only what is needed. */
  takes: 'all' | 'stored' | 'needed';
}

interface Source {
  name: string;
  read: ReadBlocks;
  /** Its lowest block, and the lowest one of its de-duplication window. */
  begins(): Promise<{ stored: Height; needed: Height }>;
}

/** The blocks that lead to the nodes' hash do not continue the store, so no other source can help. */
export class OtherChain extends Error {}

/** Resolves when the store has reached `to`. Throws OtherChain, or SeqError NO_PEER when nobody supplies them. */
export async function catchUpFromPeers(options: CatchUpOptions): Promise<void> {
  const { head, to, anew } = options;
  const unread = new Map<string, unknown>();
  const sources = sourcesOf(options, unread);
  const failures = new Map<Source, unknown>();
  const attempt = async (source: Source, start: () => Height | Promise<Height>): Promise<boolean> => {
    try {
      await fetchFrom(source, await start(), options);
    } catch (error) {
      if (error instanceof OtherChain) throw error;
      failures.set(source, error);
    }
    return head().height >= to.height || options.signal.aborted;
  };
  const chosen = async ({ begins }: Source): Promise<Height> =>
    anew === undefined || anew.takes === 'all' ? 1 : Math.min((await begins())[anew.takes], anew.needed, to.height);
  for (const source of sources) if (await attempt(source, () => chosen(source))) return;
  // Nobody has all that is wanted. The source that reaches furthest back comes first.
  const firstOf = (source: Source): Height => lowestTrimmed([failures.get(source)])?.firstHeight ?? Infinity;
  for (const source of sources.sort((a, b) => firstOf(a) - firstOf(b))) {
    const first = firstOf(source);
    if (mayBeginAt(first, options) && (await attempt(source, () => first))) return;
  }
  throw notSupplied(options, failures, unread);
}

function mayBeginAt(first: Height, { anew, to }: CatchUpOptions): boolean {
  return anew !== undefined && first <= Math.min(anew.needed, to.height);
}

async function fetchFrom({ read }: Source, start: Height, options: CatchUpOptions): Promise<void> {
  const { to, apply, signal } = options;
  const head = options.head();
  for await (const block of provenRange(read, {
    // The link to the head is checked after the proof: before it, either side may be the one with another chain.
    after: { height: Math.max(head.height, start - 1), hash: null },
    to: to.height,
    anchor: to.hash,
    maySkipTo: (first) => mayBeginAt(first, options),
    mismatch: (what, why) => new Error(`${what}: ${why}`),
  })) {
    if (signal.aborted) return;
    if (block.height === head.height + 1 && block.parent !== head.hash)
      throw new OtherChain(
        `at height ${head.height} this store holds ${head.hash.slice(0, 8)}, but the committed chain ` +
          `has ${block.parent.slice(0, 8)}`,
      );
    const waiting = apply(block);
    if (waiting) await waiting;
  }
}

/**
 * The backup fills in below each peer's first block. It is asked alone, too, for when no peer runs. `unread` gets the
 * error of each source that has failed without saying which blocks it has.
 */
function sourcesOf({ peers, backup, peerPort, signal }: CatchUpOptions, unread: Map<string, unknown>): Source[] {
  const noteFailure = (name: string, error: unknown): never => {
    const isLacking =
      error instanceof BlockTrimmed || (error instanceof SeqError && error.code === 'PEER_LACKS_BLOCKS');
    if (isLacking) unread.delete(name);
    else unread.set(name, error);
    throw error;
  };
  const noting = (name: string, read: ReadBlocks): ReadBlocks =>
    async function* (from, to) {
      try {
        yield* read(from, to);
      } catch (error) {
        noteFailure(name, error);
      }
    };
  const backed = backup ? [noting('the backup', (from, to) => backup.read(from, to))] : [];
  const sources = peers.map((url): Source => {
    const feed = noting(url, (from, to) => peerPort.blocks(url, from, to, signal));
    const begins: Source['begins'] = async () => {
      const { firstHeight, keysFrom } = await peerPort
        .lowestHeights(url, signal)
        .catch((error: unknown) => noteFailure(url, error));
      return { stored: firstHeight, needed: keysFrom };
    };
    return { name: url, read: joined([feed, ...backed]), begins };
  });
  if (!backup) return sources;
  const begins: Source['begins'] = async () => {
    const keysFrom = (await backup.keysFrom().catch((error: unknown) => noteFailure('the backup', error))) ?? 1;
    return { stored: keysFrom, needed: keysFrom };
  };
  return [...sources, { name: 'the backup', read: backed[0]!, begins }];
}

function notSupplied(
  { head, to, peers }: CatchUpOptions,
  failures: ReadonlyMap<Source, unknown>,
  unread: ReadonlyMap<string, unknown>,
): SeqError {
  const trimmed = lowestTrimmed([...failures.values()]);
  const causes = [...failures].map(([{ name }, error]) => `${name}: ${describe(unread.get(name) ?? error)}`);
  const stuck = (): string => {
    const [name, error] = [...unread][0] ?? [];
    const others = unread.size > 1 ? ` and ${unread.size - 1} more` : '';
    if (name !== undefined) return `${name}${others} may have them, but could not be read: ${describe(error)}`;
    if (trimmed) return `the oldest available block is ${trimmed.firstHeight}`;
    return peers.length === 0 ? 'no peer is known that could supply them' : 'no peer has these blocks';
  };
  return new SeqError({
    code: 'NO_PEER',
    message: `blocks ${head().height + 1} to ${to.height} are below the nodes' retained range, and ${stuck()}`,
    why: causes.join('; ') || 'no --peer was given, and no other sequencer advertises a URL',
    changed: 'nothing',
    next:
      unread.size > 0
        ? [advice('check the token, the certificates and the address with which this sequencer reaches that source')]
        : [
            advice('start another sequencer that holds these blocks, with --http'),
            advice('or specify such a sequencer with --peer URL'),
          ],
    retryable: true,
    cause: trimmed,
  });
}

function describe(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return (error instanceof SeqError ? `${text} (${error.why})` : text).slice(0, MAX_CAUSE_CHARACTERS);
}
