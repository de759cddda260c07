// Reads the blocks of many lanes on one connection to any process, and verifies the chain of each. When the feed ends
// or hangs, it opens another one with the cursors that it has reached.
import { isErrorCode } from '../core/errors/error-codes.js';
import { EXIT, SeqError, type ExitCode } from '../core/errors/errors.js';
import { sequencerErrorOf, type SequencerError } from '../core/net/http-answer.js';
import type { CommittedBlock } from '../core/ports/ports.js';
import { blockHash, genesisHash } from '../core/format/chain/block.js';
import { clusterIdOf, familyOf } from '../core/format/chain/generation.js';
import {
  DONE,
  nextHeightOf,
  parsePosition,
  parseResumePoint,
  type LanePosition,
} from '../core/format/chain/lane-position.js';
import { LaneFeedError, readLaneFeed, type FeedLine } from '../core/sequencer-api/lane-feed-stream.js';
import { decodeBlock } from '../core/sequencer-api/peer-feed.js';
import { hostOf } from '../core/sequencer-api/sequencer-probes.js';
import { LANE_ADDRESS } from '../core/sequencer-api/sequencer-client.js';
import type { Sequencers } from '../core/submit/sequencers.js';
import type { LaneCheckpoint, LaneComplete, LaneNotice, LaneProblem } from './lane-events.js';
import { Patience, noSequencer } from './retry.js';

export interface LaneFeedSources {
  /** It is called again after every address has failed. */
  urls(): Promise<readonly string[]>;
  sequencers: Pick<Sequencers, 'access' | 'cluster' | 'hasNewerCredentials'>;
  giveUpMs: number;
  /** Without it, the first process that answers decides. */
  clusterId?: string;
}

export interface LaneFeedRange {
  pattern: string;
  /** The caller keeps it up to date with `saveCursor` while it handles the entries. A new feed starts from it. */
  cursors: Map<string, string>;
  /** For the lanes without a cursor. */
  start: Extract<LanePosition, { kind: 'height' | 'time' }>;
  follow: boolean;
  idleMs: number;
  signal: AbortSignal;
  onNotice?: ((notice: LaneNotice) => void) | undefined;
}

interface LaneBlock {
  type: 'block';
  lane: string;
  block: CommittedBlock;
  /** How many of its items the consumer has already. */
  skip: number;
}

export type LaneFeedEntry = LaneBlock | LaneComplete | LaneCheckpoint | LaneProblem;

/** The exit code of each refusal that another attempt at the same address would get again. */
const FINAL_REFUSALS: Partial<Record<string, ExitCode>> = {
  MALFORMED: EXIT.usage,
  BAD_LANE: EXIT.usage,
  BODY_TOO_LARGE: EXIT.usage,
  TOKEN_NEEDED: EXIT.denied,
  TOKEN_SCOPE: EXIT.denied,
  CERTIFICATE_NEEDED: EXIT.denied,
  HOST_REFUSED: EXIT.denied,
  WRONG_CLUSTER: EXIT.precondition,
  LANE_NOT_SERVED: EXIT.precondition,
  NO_ROUTE: EXIT.precondition,
};

export class LaneFeedReader {
  #clusterId: string | undefined;
  /** The last verified block of each lane in the current feed. */
  readonly #tips = new Map<string, LanePosition>();
  /** The problem that the caller last got for each lane, so that a new feed does not repeat it. */
  readonly #reported = new Map<string, string>();
  /** The same for the message of each kind of notice. */
  readonly #notices = new Map<string, string>();
  #isAcknowledged = false;

  constructor(
    private readonly sources: LaneFeedSources,
    private readonly range: LaneFeedRange,
  ) {
    this.#clusterId = sources.clusterId;
  }

  /** Yields what has arrived together. Ends when the signal is aborted. */
  async *read(): AsyncGenerator<LaneFeedEntry[], void, undefined> {
    const { sequencers, giveUpMs } = this.sources;
    const { signal } = this.range;
    const patience = new Patience(giveUpMs, signal);
    while (!signal.aborted) {
      const credentials = sequencers.access;
      const failures = new Map<string, LaneFeedError>();
      for (const url of new Set((await this.sources.urls()).map((given) => given.replace(LANE_ADDRESS, '')))) {
        try {
          do yield* this.#readFrom(url, patience);
          while (this.#isAcknowledged);
          return;
        } catch (error) {
          if (signal.aborted) return;
          if (!(error instanceof LaneFeedError)) throw error;
          failures.set(url, error);
        }
      }
      if (credentials.gateway?.headerError) throw credentials.gateway.headerError;
      const refusals = [...failures.values()].flatMap(({ refusal }) => (refusal && isFinal(refusal) ? refusal : []));
      const isHopeless = refusals.length > 0 && refusals.length === failures.size;
      const isRotated = sequencers.hasNewerCredentials(credentials);
      if (isHopeless && (!isRotated || patience.isOver)) throw refusalError(refusals[0]!);
      const why = [...failures].map(([url, { message }]) => `${url}: ${message}`).join('; ');
      if (patience.isOver) throw noSequencer(giveUpMs, why || 'no process with --lanes advertises an HTTP address');
      await patience.wait();
    }
  }

  /** Returns at the end of a feed without `follow`, and after an acknowledgement, which needs a new feed. */
  async *#readFrom(url: string, patience: Patience): AsyncGenerator<LaneFeedEntry[], void, undefined> {
    const { pattern, cursors, start, follow, idleMs, signal } = this.range;
    const { access, cluster } = this.sources.sequencers;
    const { token, tls, gateway } = access;
    if (gateway?.findRefusal(hostOf(url))) throw new LaneFeedError('a gateway has answered 429');
    this.#isAcknowledged = false;
    this.#tips.clear();
    const from = start.kind === 'time' ? { since: new Date(start.sinceMs).toISOString() } : { from: start.height };
    const body = { lanes: pattern, cursors: Object.fromEntries(cursors), ...from, follow, blocks: true };
    const onOpen = (served: string): void => this.#requireCluster(served);
    for await (const lines of readLaneFeed({
      url,
      token,
      tls,
      gateway,
      idleMs,
      signal,
      query: { cluster },
      body,
      onOpen,
    })) {
      const entries: LaneFeedEntry[] = [];
      try {
        for (const line of lines) {
          const entry = this.#decode(line, url);
          if (entry) entries.push(entry);
        }
      } finally {
        // The valid entries come before an error.
        if (entries.length > 0) yield entries;
      }
      // The time that the caller has spent does not count as time without progress.
      patience.progress();
      if (this.#isAcknowledged) return;
    }
  }

  #requireCluster(cluster: string): void {
    if ((this.#clusterId ??= clusterIdOf(cluster)) === clusterIdOf(cluster)) return;
    const message = `the process belongs to cluster ${cluster}, not ${this.#clusterId}`;
    throw new LaneFeedError(message, { code: 'WRONG_CLUSTER', message, why: 'a feed reads one cluster', facts: {} });
  }

  /** Undefined for a notice, a repeated problem, and a line of a later release. */
  #decode({ fields }: FeedLine, url: string): LaneFeedEntry | undefined {
    const { type, lane, cursor, forget } = fields;
    if (type === 'notice') this.#notify(fields);
    if (typeof lane !== 'string') return undefined;
    if (type === 'block') return this.#verify(lane, fields, url);
    if (type === 'problem') return this.#decodeProblem(lane, fields);
    if (type === 'complete') {
      this.#tips.delete(lane);
      this.#reported.delete(lane);
      return { type, lane, cursor: DONE, more: false };
    }
    if (type !== 'checkpoint') return undefined;
    if (typeof cursor !== 'string' || !Array.isArray(forget)) throw new LaneFeedError('a checkpoint is malformed');
    return { type, lane, cursor, forget: forget.map(String), more: false };
  }

  #notify({ reason, message, lanes }: FeedLine['fields']): void {
    if (typeof reason !== 'string' || typeof message !== 'string' || this.#notices.get(reason) === message) return;
    this.#notices.set(reason, message);
    this.range.onNotice?.({ reason, message, lanes: Array.isArray(lanes) ? lanes.map(String) : [] });
  }

  #decodeProblem(lane: string, fields: FeedLine['fields']): LaneProblem | undefined {
    const error = sequencerErrorOf(fields);
    const { acknowledge: cursor, skips, restarts } = fields;
    if (error === undefined || typeof cursor !== 'string') throw new LaneFeedError('a problem is malformed');
    const { code, message, why, facts } = error;
    const resume = parseResumePoint(fields['resume']);
    const report = JSON.stringify([code, resume, skips, restarts]);
    if (this.#reported.get(lane) === report) return undefined;
    this.#reported.set(lane, report);
    const continueAt = (next: string): string => {
      this.range.cursors.set(lane, next);
      this.#reported.delete(lane);
      this.#isAcknowledged = true;
      return next;
    };
    const known = isErrorCode(code) ? code : 'REFUSED';
    const retryable = facts['retryable'] === true;
    return {
      type: 'problem',
      lane,
      code: known,
      message,
      why,
      retryable,
      acknowledge: () => continueAt(cursor),
      ...(resume && { resume: { height: resume.height, accept: () => continueAt(resume.cursor) } }),
      ...(Array.isArray(skips) && { skips: skips.map(String) }),
      ...(Array.isArray(restarts) && { restarts: restarts.map(String) }),
      more: false,
    };
  }

  /** Throws CHAIN_MISMATCH unless the block has its hash, and continues the lane's chain from its cursor. */
  #verify(lane: string, fields: FeedLine['fields'], url: string): LaneBlock {
    const block = decodeBlock(fields);
    if (block === undefined) throw new LaneFeedError(`a line of lane ${lane} is not a block`);
    const { height, hash, parent } = block;
    const saved = this.range.cursors.get(lane);
    const tip = this.#tips.get(lane) ?? (saved === undefined ? this.range.start : parsePosition(saved));
    const cluster = String(fields['cluster']);
    let why: string | undefined;
    if (tip === undefined) why = 'the lane is complete';
    else if (tip.kind !== 'time' && height !== nextHeightOf(tip)) why = `block ${nextHeightOf(tip)} must come next`;
    else if (tip.kind === 'block' && parent !== tip.hash) why = `it does not link to block ${tip.height}`;
    else if (tip.kind === 'item' && hash !== tip.hash) why = "it is not the cursor's block";
    else if (
      height === 1 &&
      (clusterIdOf(cluster) !== this.#clusterId || parent !== genesisHash(familyOf(cluster), lane))
    )
      why = 'it belongs to another cluster or lane';
    else if (blockHash(block) !== hash) why = 'its content does not match its hash';
    if (why !== undefined) {
      const message = `${url} sent an invalid block ${height} of lane ${lane}`;
      throw new SeqError({ code: 'CHAIN_MISMATCH', message, why, changed: 'nothing', next: [] });
    }
    this.#tips.set(lane, { kind: 'block', height, hash });
    this.#reported.delete(lane);
    return { type: 'block', lane, block, skip: tip?.kind === 'item' ? tip.index + 1 : 0 };
  }
}

/** Does what a consumer does with its saved cursors. */
export function saveCursor(
  cursors: Map<string, string>,
  saved: { lane: string; cursor: string; forget?: string[] },
): void {
  cursors.set(saved.lane, saved.cursor);
  for (const lane of saved.forget ?? []) cursors.delete(lane);
}

function isFinal({ code, facts }: SequencerError): boolean {
  return code in FINAL_REFUSALS && facts['retryable'] !== true;
}

function refusalError({ code, message, why, facts }: SequencerError): SeqError {
  const suggested = [facts['next']].flat().filter((step) => typeof step === 'string');
  return new SeqError({
    code: isErrorCode(code) ? code : 'REFUSED',
    exit: FINAL_REFUSALS[code]!,
    message,
    why,
    changed: 'nothing',
    next: suggested,
  });
}
