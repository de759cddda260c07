// The port through which a lane reads from other sequencers. adapters/peer-client/http-peers.ts implements it over
// HTTP.
import type { Hash, Height } from '../protocol/types.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock } from './public-types.js';

export interface PeerPort {
  /**
   * Yields the blocks `from` to `to` in order. The caller must verify their hashes, and anchor the range to a
   * hash that it trusts. Throws BlockTrimmed, PeerBusy or another SeqError.
   */
  blocks(url: string, from: Height, to: Height, signal: AbortSignal): AsyncGenerator<CommittedBlock>;
  /**
   * The lowest block that the peer stores or is backfilling, and the first block of its de-duplication window. Throws
   * if it does not answer.
   */
  lowestHeights(url: string, signal: AbortSignal): Promise<{ firstHeight: Height; keysFrom: Height }>;
}

/** The peer is running, but all its feeds are in use. */
export class PeerBusy extends SeqError {}

/** The peer does not serve the lane. */
export class PeerLacksLane extends SeqError {}

/** Finds a block by its hash outside the local store. Returns undefined when no copy has it. */
export type FetchBlock = (height: Height, hash: Hash) => Promise<CommittedBlock | undefined>;

function unreachable(url: string): never {
  throw new Error(`this process has no connection to the peer ${url}`);
}

/** For a host that runs without a network. */
export const NO_PEERS: PeerPort = { blocks: unreachable, lowestHeights: unreachable };
