// Copies lanes from other processes into a feed of many. One connection carries many lanes, and its request names them
// all. To add lanes, the smaller of a process's two connections is opened again, so most lanes are not interrupted.
import { isErrorCode } from '../../../core/errors/error-codes.js';
import { sequencerErrorOf } from '../../../core/net/http-answer.js';
import { CHECKPOINT_KEY, formatPosition, parseResumePoint } from '../../../core/format/chain/lane-position.js';
import { EMPTY_CHECKPOINT, formatCheckpoint } from '../../../core/format/chain/removal-checkpoint.js';
import {
  readLaneFeed,
  type FeedLine,
  type LaneFeedCall,
  type LaneFeedError,
} from '../../../core/sequencer-api/lane-feed-stream.js';
import { decodeBlock } from '../../../core/sequencer-api/peer-feed.js';
import type { Hash, Height } from '../../../core/protocol/types.js';
import { failureFrom, unavailable, type HttpFailure } from '../../../core/routing/envelope.js';
import type { FollowedLane, LaneFailure, LaneListener } from './followed-lane.js';
import type { FeedOutput } from './output.js';

export interface RelayedOptions {
  /** The sequencers' own credentials, with the headers of a relay. */
  access(): Pick<LaneFeedCall, 'token' | 'tls' | 'headers'>;
  idleMs: number;
  /** The `generation` of the consumer's checkpoint. */
  cursorGeneration: number;
  output: FeedOutput;
  listener: LaneListener;
  asBlocks: boolean;
  follow: boolean;
}

interface Link {
  lanes: Map<string, FollowedLane>;
  /** The lanes of which the process has said nothing yet. */
  unanswered: Set<string>;
  openedAt: number;
  stop: AbortController;
}

interface Peer {
  links: Link[];
  queued: FollowedLane[];
}

const MAX_LINKS = 2;
/** A process may need the time of a read to check a cursor. A link that is replaced earlier would never report it. */
const ANSWER_TIMEOUT_MS = 12_000;
/** New lanes wait this long for the smaller link, before the larger one is interrupted. */
const USUAL_ANSWER_MS = 1000;
/** A process whose link has broken is tried last for this long. */
const SUSPECT_MS = 10_000;

export class RelayedLanes {
  /** By address. */
  readonly #peers = new Map<string, Peer>();
  readonly #brokenAt = new Map<string, number>();

  constructor(private readonly options: RelayedOptions) {}

  isSuspect(url: string): boolean {
    return performance.now() - (this.#brokenAt.get(url) ?? -Infinity) < SUSPECT_MS;
  }

  /** The lane is requested at the next `connect`. */
  add(lane: FollowedLane, url: string): void {
    this.#peers.getOrInsert(url, { links: [], queued: [] }).queued.push(lane);
  }

  connect(): void {
    const now = performance.now();
    for (const [url, peer] of this.#peers) {
      if (peer.links.length + peer.queued.length === 0) this.#peers.delete(url);
      if (peer.queued.length === 0) continue;
      let kept: FollowedLane[] = [];
      if (peer.links.length >= MAX_LINKS) {
        const replaced = chooseReplaced(peer.links, now);
        if (replaced === undefined) continue;
        kept = this.#disconnect(peer, replaced);
      }
      const lanes = new Map([...kept, ...peer.queued.splice(0)].map((lane) => [lane.name, lane]));
      const link = { lanes, unanswered: new Set(lanes.keys()), openedAt: now, stop: new AbortController() };
      peer.links.push(link);
      void this.#run(url, peer, link);
    }
  }

  close(): void {
    for (const peer of this.#peers.values()) for (const link of peer.links) this.#disconnect(peer, link);
  }

  /** Returns the lanes that the link still had. */
  #disconnect(peer: Peer, link: Link): FollowedLane[] {
    const lanes = [...link.lanes.values()];
    link.lanes.clear();
    link.stop.abort();
    peer.links = peer.links.filter((other) => other !== link);
    return lanes;
  }

  async #run(url: string, peer: Peer, link: Link): Promise<void> {
    const { access, idleMs, output, listener, follow } = this.options;
    let why = 'the feed has ended';
    try {
      // The lane of a link that was replaced may be in the middle of a block.
      await output.inTurn(async () => undefined);
      const cursors = Object.fromEntries([...link.lanes].map(([name, lane]) => [name, formatPosition(lane.position)]));
      cursors[CHECKPOINT_KEY] = formatCheckpoint({ ...EMPTY_CHECKPOINT, generation: this.options.cursorGeneration });
      const body = { lanes: '*', cursors, follow, blocks: true };
      for await (const lines of readLaneFeed({ ...access(), url, body, idleMs, signal: link.stop.signal })) {
        if (lines.length > 0) await output.inTurn(() => this.#copy(lines, link));
        if (link.lanes.size === 0) break;
      }
    } catch (error) {
      why = (error as LaneFeedError).message;
      if (!link.stop.signal.aborted) this.#brokenAt.set(url, performance.now());
    }
    const { failure } = unavailable('NO_SEQUENCER', 'a process that has the lane cannot be read', why);
    for (const lane of this.#disconnect(peer, link)) listener.onFailure(lane, failure);
  }

  async #copy(lines: readonly FeedLine[], { lanes, unanswered }: Link): Promise<void> {
    const { listener, follow } = this.options;
    for (const line of lines) {
      const { type, lane: name } = line.fields;
      const lane = lanes.get(name as string);
      if (lane === undefined) continue;
      unanswered.delete(lane.name);
      const failure = type === 'block' ? await this.#copyBlock(lane, line) : toFailure(line);
      if (lanes.get(lane.name) !== lane) continue;
      if (failure || type === 'complete' || (type === 'current' && !follow)) lanes.delete(lane.name);
      if (failure) listener.onFailure(lane, failure);
      else if (type === 'complete') listener.onComplete(lane);
      else if (type === 'current') listener.onCurrent(lane);
    }
  }

  /** As in any relay, the consumer verifies the chain. */
  async #copyBlock(lane: FollowedLane, { text, fields }: FeedLine): Promise<HttpFailure | undefined> {
    const { output, asBlocks } = this.options;
    if (asBlocks) {
      const block = fields as { height: Height; hash: Hash; timestamp: number };
      lane.advanceTo(block);
      return lane.isWanted(block) ? output.write([[text, '\n']]).then(() => undefined) : undefined;
    }
    const block = decodeBlock(fields);
    if (!block) return unavailable('PEER_SPOKE_GARBAGE', 'a relayed line is not a block', 'it is damaged').failure;
    return output.write(lane.piecesOf(block, '', false)).then(() => undefined, failureFrom);
  }
}

/** Undefined if the new lanes should wait. */
function chooseReplaced(links: readonly Link[], now: number): Link | undefined {
  for (const link of [...links].sort((a, b) => a.lanes.size - b.lanes.size)) {
    const ageMs = now - link.openedAt;
    if (link.unanswered.size === 0 || ageMs > ANSWER_TIMEOUT_MS) return link;
    if (ageMs < USUAL_ANSWER_MS) return undefined;
  }
  return undefined;
}

function toFailure({ fields }: FeedLine): LaneFailure | undefined {
  const error = sequencerErrorOf(fields);
  if (error === undefined) return undefined;
  const { code, message, why, facts } = error;
  // The consumer's own scopes were checked here.
  if (code === 'TOKEN_SCOPE') return unavailable('FORWARD_DENIED', "the sequencers' token was refused", why).failure;
  const { retryable, firstHeight, next } = facts;
  return {
    status: 503,
    code: isErrorCode(code) ? code : 'REFUSED',
    message,
    why,
    next: Array.isArray(next) ? next.map(String) : [],
    retryable: retryable === true,
    resume: parseResumePoint(fields['resume']),
    ...(typeof firstHeight === 'number' && { facts: { firstHeight } }),
  };
}
