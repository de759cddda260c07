// From which height on is a read linearizable? From the head that the leader confirms on a quorum after the read began
// (Raft's ReadIndex). No lease is trusted, so a paused or deposed leader cannot answer from an old state: its
// confirmation fails, and it asks its successor as any follower does. Reads that wait share one confirmation.
import { sequencerErrorOf, describeForeignAnswer, parseObject } from '../net/http-answer.js';
import type { Clock, SequencerApi, SequencerStatus } from '../ports/ports.js';
import { cursorLost, MOST_AHEAD, type Cursor } from '../format/chain/cursor.js';
import type { Hash, Height } from '../protocol/types.js';
import { failureFrom, HttpError, unavailable } from './envelope.js';
import type { LeaderPort } from './leader-port.js';

interface ReadIndexOptions {
  /** How long a read waits for a leader, and then for this store. */
  readMs: number;
  clock: Clock;
  leaders: LeaderPort;
  /** The address of a leader that announces none for this lane. */
  addressOf(leader: string, lane: string): string | undefined;
}

export interface Head {
  height: Height;
  hash: Hash;
}

/** After a failed confirmation, unless another leader is seen sooner. */
const PAUSE_MS = 100;

/** Gives each lane one index, for all its readers. */
export function readIndexes(options: ReadIndexOptions): (api: SequencerApi) => ReadIndex {
  const indexes = new WeakMap<SequencerApi, ReadIndex>();
  return (api) => {
    if (!indexes.has(api)) indexes.set(api, new ReadIndex(api, options));
    return indexes.get(api)!;
  };
}

export class ReadIndex {
  /** The round that has not begun. A read may join only that one: an earlier one may miss a later receipt. */
  private next: Promise<Head | string> | undefined;
  private running: Promise<unknown> = Promise.resolve();
  /** How long the last call to the leader took, answered or not. So a limit that was missed grows. */
  private lastCallMs = 0;

  constructor(
    private readonly api: SequencerApi,
    private readonly options: ReadIndexOptions,
  ) {}

  /** Resolves when this store has everything that was committed before the call. Throws 503. */
  async sync(): Promise<Head> {
    const { clock, readMs } = this.options;
    const until = clock.now() + readMs;
    for (;;) {
      const head = await (this.next ??= this.round());
      if (typeof head !== 'string') return head;
      const { id, role } = this.api.status();
      if (role === 'stopping') throw unavailable('STOPPING', `${id} is stopping`, 'ask another sequencer');
      if (clock.now() >= until)
        throw unavailable('NOT_CONFIRMED', 'the newest committed block could not be confirmed', head);
    }
  }

  /**
   * Resolves when this store has the cursor's block. Otherwise the nodes are asked, because only they can prove that it
   * is lost. Throws 409 CURSOR_LOST, BLOCK_TRIMMED, or 503.
   */
  async requireCursor(cursor: Cursor): Promise<void> {
    if ((await this.hashAt(cursor.height).catch(() => undefined)) === cursor.hash) return;
    const head = (await this.sync()).height;
    const found = head < cursor.height ? { head } : { hash: await this.hashAt(cursor.height) };
    if ('hash' in found && found.hash === cursor.hash) return;
    throw new HttpError({ ...failureFrom(cursorLost(cursor, found)), status: 409 });
  }

  /** A query waits for this height. A follower pauses between reads unless its block feed has a reader. */
  expect(height: Height): void {
    // The query has a limit of its own, and reports a store that stays behind.
    if (height > this.api.status().height) this.hashAt(height).catch(() => undefined);
  }

  /** Throws 404 NO_BLOCK for a first height that is far above the confirmed head, or 503. */
  async requireNear(from: Height): Promise<void> {
    const isFarAbove = (head: Height): boolean => from - 1 - head > MOST_AHEAD;
    if (!isFarAbove(this.api.status().height)) return;
    const head = (await this.sync()).height;
    if (!isFarAbove(head)) return;
    throw new HttpError({
      status: 404,
      code: 'NO_BLOCK',
      message: `the parameter "from" is ${from}, but the newest block is at height ${head}`,
      why:
        `a block feed can start at most ${MOST_AHEAD} blocks above the newest block; the height may ` +
        'belong to another cluster or lane',
      next: ['compare the height with GET /v1/sync'],
      retryable: false,
    });
  }

  /** The hash of a block, once this store has it. Throws 503 when it does not come in time. */
  private async hashAt(height: Height): Promise<Hash> {
    const { api } = this;
    const { readMs, clock } = this.options;
    const status = api.status();
    if (status.height === height) return status.hash;
    const late = new AbortController();
    const cancelTimer = clock.after(readMs, () => late.abort());
    try {
      for await (const { hash } of api.follow(height, late.signal)) return hash;
    } finally {
      cancelTimer();
    }
    const why = `its store ends at block ${api.status().height}, and did not reach ${height} within ${readMs} ms`;
    throw unavailable('STATE_NOT_READY', `${status.id} is behind`, why);
  }

  private round(): Promise<Head | string> {
    const confirmed = this.running.then(async () => {
      this.next = undefined;
      const head = await this.confirm();
      if (typeof head === 'string') await this.pause();
      return head;
    });
    this.running = confirmed.catch(() => undefined);
    return confirmed.then(async (head) => {
      if (typeof head === 'string' || (await this.hashAt(head.height)) === head.hash) return head;
      return `the leader's block ${head.height} differs from the block in this sequencer's store`;
    });
  }

  /** The head, or why it is not confirmed. */
  private async confirm(): Promise<Head | string> {
    const status = this.api.status();
    const { id, role, leader, why } = status;
    if (role === 'leader') {
      const head = await this.api.confirmHead();
      return head.confirmed ? { height: head.height, hash: head.hash } : head.why;
    }
    if (leader === null || leader.id === id) return `there is no leader right now${why === '' ? '' : `: ${why}`}`;
    const url = leader.url || this.options.addressOf(leader.id, status.lane);
    if (url === undefined)
      return `the leader ${leader.id} advertises no HTTP address; it may be running without --http`;
    return this.askLeader(status, { id: leader.id, url });
  }

  private async askLeader({ cluster, lane }: SequencerStatus, leader: { id: string; url: string }) {
    const { readMs, clock, leaders } = this.options;
    const beganAt = clock.now();
    const useless = new AbortController();
    const stop = this.api.onLeadership((status) => {
      if (status.leader?.id !== leader.id) useless.abort('that sequencer is no longer the leader');
    });
    const answer = await leaders.head({
      url: leader.url,
      chain: `${cluster}/${lane}`,
      timeoutMs: readMs,
      previousMs: this.lastCallMs,
      signal: useless.signal,
    });
    stop();
    this.lastCallMs = clock.now() - beganAt;
    if (answer.outcome !== 'answered') return `the leader ${leader.id} did not respond: ${answer.why}`;
    const said = parseObject(answer.body);
    const { height, hash } = said ?? {};
    if (answer.status === 200 && Number.isSafeInteger(height) && typeof hash === 'string')
      return { height: height as Height, hash };
    const error = sequencerErrorOf(said);
    const why = error ? `${error.message} (${error.why})` : describeForeignAnswer(answer);
    return `the request to the leader ${leader.id} failed: ${why}`;
  }

  private pause(): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        stop();
        cancelTimer();
        resolve();
      };
      const stop = this.api.onLeadership(done);
      const cancelTimer = this.options.clock.after(PAUSE_MS, done);
    });
  }
}
