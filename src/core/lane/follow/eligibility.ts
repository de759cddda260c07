// Decides from the last probe whether this follower could lead, and if not, why (docs/PROTOCOL.md section 5). It needs
// enough nodes that count, a store near their heads and inside their retained range, a ready producer, and no retry
// back-off.
import type { EmitEvent } from '../../ports/events.js';
import type { Producer } from '../../ports/ports.js';
import type { Height } from '../../protocol/types.js';
import { seenHeads } from './node-tails.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';
import { MAX_ADOPT } from '../lead/leadership.js';
import type { LinkPace } from './link-pace.js';
import { retentionMargin, spareBlocksFor, type RetentionMargin } from './retention-margin.js';
import { SetBack } from './set-back.js';

export interface EligibilityOptions {
  id: string;
  quorum(): number;
  /** False while it knows no configuration: then no node's vote counts. */
  knowsMembers(): boolean;
  /** See Schedule. */
  isMovingIn?(): boolean;
  producer: Producer;
  /** Why the election holds attempts back; '' when it does not. */
  backoff(seen: ProbeResult): string;
  emit: EmitEvent;
  /** What is wrong with its disk, its store or its child's state; '' while nothing is. */
  trouble(): string;
  /** Describes a stall of its disk; '' while the disk syncs in time. */
  diskStall(): string;
  /** Why its store takes no blocks from the nodes; '' while it does. */
  whyNotFollowing(): string;
  /** Its store's head. */
  height(): Height;
  /** Only a peer has what it needs next. */
  needsPeer(seen: ProbeResult): void;
  /** Why no peer can help, and what does; '' while nothing shows that. */
  stranded?(): string;
  /** How far the fetch from a peer is; '' while no blocks arrive. */
  fetchProgress?(): string;
  /** See backfill/backfill.ts. */
  backfill?: { learn(seen: ProbeResult): void; start(): void; readonly progress: string } | undefined;
  /** What its link carries, and what it would need. */
  pace(seen: ProbeResult): LinkPace;
  /** The nodes have it: it will be here soon. */
  isBehind(): void;
}

export class Eligibility {
  private could = false;
  /** The only reason why it is not ready, if that reason lets it lead when nobody else does. */
  private lastResort: 'child' | 'backfill' | undefined;
  private isProducerUnready = false;
  private reason = 'it has not contacted the nodes yet';
  private retained: RetentionMargin = 'inside';
  private slow = false;
  private readonly setBack: SetBack;
  private setBackTold = false;

  /** It could lead. */
  get ready(): boolean {
    return this.could;
  }

  /** It is ready, or it leads when nobody else does. */
  get mayTry(): boolean {
    return this.could || this.lastResort !== undefined;
  }

  /** It could lead. It is not ready only because scripts retire the source of its backfill as soon as it is. */
  get lacksOnlyHistory(): boolean {
    return this.lastResort === 'backfill';
  }

  /** The last probe found nothing in the way but the producer. */
  get lacksOnlyProducer(): boolean {
    return this.isProducerUnready;
  }

  /** Why it could not lead, or does not; '' while nothing stands in the way. */
  get why(): string {
    return this.reason;
  }

  get margin(): RetentionMargin {
    return this.retained;
  }

  /** Its store is below the nodes' range and cannot catch up by itself: why, and what helps. Otherwise ''. */
  get stranded(): string {
    return (this.retained === 'outside' && this.options.stranded?.()) || '';
  }

  get fetchProgress(): string {
    return this.options.fetchProgress?.() ?? '';
  }

  constructor(private readonly options: EligibilityOptions) {
    this.setBack = new SetBack(options.id, options.height());
  }

  /** `why`: the reasons of the nodes that would refuse its promotion. */
  judge(seen: ProbeResult, why: string): void {
    const { producer, backoff, height, trouble, backfill } = this.options;
    const quorum = this.options.quorum();
    const head = height();
    const heads = seenHeads(seen, head);
    this.judgeMargin(head, heads, spareBlocksFor(this.options.id, head, admittedViews(seen)));
    backfill?.learn(seen);
    if (heads.floor <= head) backfill?.start();
    const producing = producer.ready();
    this.could = false;
    this.lastResort = undefined;
    this.isProducerUnready = false;
    const answering = admittedViews(seen).length;
    const missing = answering < quorum ? '' : this.judgeSetBack(seen, head, quorum);
    if (answering < quorum) {
      this.reason =
        `it reaches ${answering} admitted ${answering === 1 ? 'node' : 'nodes'}, ` +
        `but the quorum is ${quorum} (${why})`;
    } else if (heads.floor > head) {
      this.reason =
        `its store ends at height ${head}, but the nodes have trimmed blocks up to ${heads.floor}; ` +
        (this.options.diskStall() ||
          this.fetchProgress ||
          this.stranded ||
          'it must fetch the missing blocks from a peer');
      this.options.needsPeer(seen);
    } else if (heads.head - head > MAX_ADOPT) {
      const barred = this.options.whyNotFollowing();
      // A stalled disk makes the store fall behind and miss its roster updates, so it is the cause of both.
      this.reason = this.options.diskStall() || barred || this.lag(heads.head - head, this.options.pace(seen));
      if (barred === '') this.options.isBehind();
    } else if (missing !== '') {
      this.reason = missing;
    } else if (!this.options.knowsMembers()) {
      this.reason = why;
    } else if (trouble() !== '') {
      this.reason = trouble();
    } else if (!producing.ready) {
      this.reason = `its block producer is not ready: ${producing.why}`;
      this.isProducerUnready = true;
    } else {
      const pause = backoff(seen);
      const behind = producer.machine?.replica?.behind;
      this.reason = pause;
      if (pause === '' && behind !== undefined) {
        this.lastResort = 'child';
        this.reason = `its block producer is not ready: ${behind}`;
      } else if (pause === '' && backfill?.progress) {
        this.lastResort = 'backfill';
        this.reason = `it leads only as a last resort, because it is still ${backfill.progress}`;
      }
      this.could = this.reason === '';
    }
  }

  /** It could lead, but the nodes are not free: somebody leads, or a hold is set. */
  notFree(why: string): void {
    if (this.could) this.reason = why;
  }

  /** It begins to lead: its store ends at the head of the nodes' retained range. */
  led(): void {
    this.retained = 'inside';
  }

  /** Its leadership is over. */
  ended(reason: string): void {
    this.reason = reason;
  }

  /** It cannot lead any more, for a reason that the nodes do not show. The next probe judges anew. */
  prevented(reason: string): void {
    this.could = false;
    this.lastResort = undefined;
    this.isProducerUnready = false;
    this.reason = reason;
  }

  /** It stops, and never leads again. */
  stopped(): void {
    this.could = false;
    this.lastResort = undefined;
  }

  /** Why nobody may lead from here. Blocks that the nodes have lost are reported once, even if this store has them. */
  private judgeSetBack(seen: ProbeResult, head: Height, quorum: number): string {
    const found = this.setBack.judge(seen, head, quorum);
    if (found?.certain === false) this.options.isBehind(); // the next probe says whether it is so
    if (found?.certain === true && !this.setBackTold)
      this.options.emit({ type: 'alarm', code: 'NODES_SET_BACK', reason: found.why });
    this.setBackTold = found !== null && (found.certain || this.setBackTold);
    return found?.lost ? found.why : '';
  }

  private lag(blocks: number, pace: LinkPace): string {
    const reason = `its store is ${blocks} blocks behind${pace.text === '' ? '' : ` (${pace.text})`}`;
    if (pace.tooSlow && !this.slow) this.options.emit({ type: 'alarm', code: 'LINK_TOO_SLOW', reason });
    this.slow = pace.tooSlow;
    return reason;
  }

  private judgeMargin(mine: Height, heads: { head: Height; floor: Height }, spareBlocks: number): void {
    const before = this.retained;
    this.retained = retentionMargin(before, mine, heads, spareBlocks);
    if (before !== 'inside' || this.margin === 'inside') return;
    // An empty store or a group's old copy has not fallen behind. The catch-up logs its own progress and failures.
    if (mine === 0 || this.options.isMovingIn?.()) return;
    const reason =
      this.margin === 'outside'
        ? `this store ends at height ${mine}, but the nodes have trimmed blocks up to ${heads.floor}; the missing ` +
          'blocks must come from a peer'
        : `this store is ${heads.head - mine} blocks behind; ` +
          `after ${mine - heads.floor + spareBlocks} more commits, the ` +
          'nodes will trim the next block that it needs';
    this.options.emit({
      type: 'alarm',
      code: this.margin === 'outside' ? 'RETENTION_LOST' : 'RETENTION_CLOSING',
      reason,
    });
  }
}
