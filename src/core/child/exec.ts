// The producer that asks a child process for the content of blocks (docs/PROTOCOL.md section 6). The child is asked
// only when its state holds the parent. That state, and the life of the child, are in child-machine.ts.
import { advice } from '../errors/steps.js';
import { encodeExec, execOverhead, itemDigest, type TakenItem } from '../format/chain/items.js';
import { SeqError } from '../errors/errors.js';
import type { CommittedBlock, Item, Produced, Producer, ProduceRequest } from '../ports/ports.js';
import type { Epoch, Height } from '../protocol/types.js';
import type { FailureKind } from './child-host.js';
import { ChildMachine, type MachineOptions } from './child-machine.js';
import type { LaneMessage } from './child-messages.js';
import { READ_GRACE_MS } from './pending-requests.js';
import { Suspects } from './suspects.js';

export interface ExecOptions extends MachineOptions {
  maxBlockBytes: number;
}

interface BuildRequest {
  request: ProduceRequest;
  offered: Item[];
  sent: boolean;
  /** Its failure has been counted against its items. */
  isBlamed?: true;
  resolve: (made: Produced) => void;
  reject: (error: SeqError) => void;
  cancelDeadline: () => void;
}

export function execProducer(options: ExecOptions): Producer & { machine: ChildMachine } {
  return new ExecProducer(options);
}

class ExecProducer implements Producer {
  readonly name = 'exec';
  readonly needsChain = true;
  readonly machine: ChildMachine;
  /** The epoch under which the child was told that it leads. */
  private leads: Epoch | null = null;
  private build: BuildRequest | null = null;
  /** A question of a term that is gone. The child still owes the answer, and the next question waits for it. */
  private voidBuild: BuildRequest | null = null;
  private readonly suspects: Suspects;

  constructor(private readonly options: ExecOptions) {
    this.suspects = new Suspects(options.clock);
    this.machine = new ChildMachine(options, {
      made: (message, workMs) => this.answer(message, workMs),
      applied: () => this.ask(),
      failed: (why, kind) => this.childFailed(why, kind),
      warning: () => this.suspects.warning,
      asked: () => this.asked?.request,
    });
    this.machine.start();
  }

  neededFrom(): Height {
    return this.machine.replica.neededFrom();
  }

  prepareStart(): Promise<void> {
    return this.machine.replica.prepareStart();
  }

  ready(): ReturnType<Producer['ready']> {
    return this.machine.ready();
  }

  produce(request: ProduceRequest): Promise<Produced> {
    const eligibility = this.ready();
    if (!eligibility.ready) return Promise.reject(failed(eligibility.why));
    if (this.build !== null)
      return Promise.reject(failed(`a request for block ${this.build.request.height} is still pending`));
    return new Promise((resolve, reject) => {
      const { clock, host } = this.options;
      const { items, deadlineMs } = request;
      this.suspects.recordDeadline(deadlineMs);
      const build = { request, offered: this.fitting(items), sent: false, resolve, reject, cancelDeadline() {} };
      const wasIdle = host.isIdle;
      this.build = build;
      this.ask();
      // The child's own time is for the host to enforce. A request that has to wait may use up the lease before that.
      const isWaiting = !wasIdle || !build.sent;
      if (!isWaiting && !this.suspects.isTrial(build.offered)) return;
      const why = `block ${request.height} was not built by the child process within ${Math.floor(deadlineMs)} ms`;
      const dueAt = clock.now() + deadlineMs;
      build.cancelDeadline = clock.after(deadlineMs, () => {
        if (isWaiting) return this.machine.delayed(why);
        // A trial is decided before the term ends. Otherwise its item would be passed on, and stall the next leader
        // too. But after a pause of this process, the answer may be unread, so the host's timeout decides.
        if (clock.now() - dueAt <= READ_GRACE_MS) this.blame(build, why, true);
      });
    });
  }

  refusal(item: Item): string | null {
    return this.suspects.refusal(item);
  }

  committed(block: CommittedBlock): Promise<void> {
    return this.machine.committed(block);
  }

  revoked(reason: string): void {
    const build = this.build;
    if (build !== null) {
      this.build = null;
      build.reject(
        new SeqError({
          code: 'PRODUCER_REVOKED',
          message: `block ${build.request.height} no longer needs to be built by the block producer`,
          why: reason,
          changed: 'nothing',
          next: [advice('no action is needed; the block is produced in a later term')],
          retryable: true,
        }),
      );
      build.cancelDeadline();
      if (build.sent) this.voidBuild = build;
    }
    if (this.machine.isOpen) this.machine.send({ type: 'revoked', epoch: this.leads, reason });
    this.leads = null;
  }

  onFailure(listener: (why: string) => void): void {
    this.machine.onFailure(listener);
  }

  close(): Promise<void> {
    this.dropBuilds('the child process has been shut down');
    return this.machine.close();
  }

  /** Asks for the block once the child has applied the parent and owes no other answer. */
  private ask(): void {
    const { build, machine } = this;
    if (build === null || build.sent || this.voidBuild !== null || machine.applied < build.request.height - 1) return;
    build.sent = true;
    const { request, offered: items } = build;
    // Every term makes a block. So the child hears of each, and only when its state holds the whole chain.
    if (this.leads !== request.epoch) machine.send({ type: 'leading', epoch: request.epoch, fence: request.fence });
    this.leads = request.epoch;
    machine.send({ type: 'produce', request, items, maxBytes: this.options.maxBlockBytes - execOverhead(items) });
  }

  private answer(message: Extract<LaneMessage, { type: 'block' | 'no block' }>, workMs: number | undefined): void {
    const { height } = message;
    const { build, machine } = this;
    const { maxBlockBytes } = this.options;
    if (this.voidBuild !== null) {
      const { request, offered } = this.voidBuild;
      if (message.type === 'block' && (workMs ?? 0) > request.deadlineMs / 2) machine.pace.overran(offered.length);
      this.voidBuild = null;
      return this.ask();
    }
    if (build === null || !build.sent) return machine.fail(`the child process sent block ${height} without a request`);
    const { request, offered } = build;
    if (height !== request.height)
      return machine.fail(`the child process sent block ${height} when asked for ${request.height}`);
    if (message.type === 'no block') return this.dropBuilds('the child process is unavailable');
    const { taken, refused, data: own } = message;
    if (taken > offered.length)
      return machine.fail(
        `the child process reports that it took ${taken} items, but it was offered ${offered.length}`,
      );
    const data = encodeExec(offered.filter((_, at) => at < taken && !refused?.has(at)).map(takenItem), own);
    if (data.length > maxBlockBytes)
      return machine.fail(
        `the child process built block ${height} with ${data.length} bytes, but the maximum is ${maxBlockBytes}`,
      );
    build.cancelDeadline();
    this.build = null;
    const isTrial = taken > 0 && taken < request.items.length && taken === this.suspects.offerable(request.items);
    this.suspects.passed(offered, taken);
    machine.pace.built(height, offered.length, taken, workMs);
    machine.worked();
    build.resolve({ data, taken, ...(refused && { refused }), ...(isTrial && { isTrial }) });
  }

  /** Takes items from the front, as many as leave at least half of a block for the child's own data. */
  private fitting(items: readonly Item[]): Item[] {
    let count = this.suspects.offerable(items);
    while (count > 0 && execOverhead(items.slice(0, count)) > this.options.maxBlockBytes / 2)
      count = Math.floor(count / 2);
    return items.slice(0, count);
  }

  /** The `produce` that the child has yet to answer. */
  private get asked(): BuildRequest | null {
    return this.voidBuild ?? (this.build?.sent === true ? this.build : null);
  }

  private childFailed(why: string, kind: FailureKind | undefined): void {
    const { asked } = this;
    if (asked !== null) this.blame(asked, why, kind === 'timeout');
    this.leads = null;
    this.dropBuilds(`the producer failed: ${why}`);
  }

  private blame(build: BuildRequest, why: string, isTimeout: boolean): void {
    if (build.isBlamed) return;
    build.isBlamed = true;
    const { host } = this.options;
    const { session, pace } = this.machine;
    const mayBeCause = !host.isBehindOthers(session) && host.whyUnavailable(session) === undefined;
    this.suspects.failed(build.offered, why, mayBeCause, isTimeout);
    if (isTimeout) pace.overran(build.offered.length);
  }

  private dropBuilds(why: string): void {
    this.voidBuild = null;
    const build = this.build;
    this.build = null;
    build?.cancelDeadline();
    build?.reject(failed(why));
  }
}

function takenItem(item: Item): TakenItem {
  const digest = itemDigest(item.data);
  return item.key === undefined ? { digest } : { key: item.key, digest };
}

function failed(why: string): SeqError {
  return new SeqError({
    code: 'PRODUCER_FAILED',
    message: 'the child process did not build a block',
    why,
    changed: 'nothing',
    next: [
      advice(
        "see the child process's own output in this log; when a child process fails, it is restarted " +
          'automatically',
      ),
    ],
    retryable: true,
  });
}
