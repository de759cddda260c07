// How a command asks the leader for a change: it leaves a request on the nodes, and reads the leader's answer from
// their audit trail. So a command that waits for the effect can show a refusal at once.
import { seq, type NextStep } from '../../base/steps.js';
import type { ErrorCode } from '../../base/error-codes.js';
import { EXIT, SeqError } from '../../base/errors.js';
import { changeNodes, type NodeChange } from '../../nodes/change-all.js';
import { pause } from '../../nodes/pause.js';
import { outcomeOf } from '../../nodes/requests.js';
import type { Clock, NodePort, Random } from '../../base/ports.js';

/** The leader's refusal is taken as final when it has the same words this many times in a row. */
const FINAL_AFTER = 3;
/** How often a command that waits reads the answers of the leader. */
const READ_EVERY_MS = 250;

interface Readers {
  nodes: readonly NodePort[];
  limitMs: number;
  clock: Clock;
}

export interface AskingOptions extends Readers {
  random: Random;
  operator: { by: string };
  reason: string;
}

/** The requests of one command. A new request takes the place of the one before. */
export class LeaderAsker {
  private request = '';
  private leader = '';
  private refusal = '';
  private refusals = 0;
  askedAt = -Infinity;
  /** The epoch of the leader that was asked last. */
  askedEpoch = -1;
  /** Whether the leader took the last request that it answered. */
  taken = false;
  /** What the leader waits for with it; '' when it says nothing. */
  waits = '';

  constructor(private readonly options: AskingOptions) {}

  /** The nodes take the request only while this leader holds their lock. It expires after `ttlMs`. */
  async ask(
    leader: { id: string; epoch: number },
    { kind, to, plan }: { kind: string; to: string; plan: object },
    ttlMs: number,
  ): Promise<{ id: string; changes: NodeChange[] }> {
    const { nodes, limitMs, clock, random, operator, reason } = this.options;
    const { epoch } = leader;
    const request = { id: random.hex(8), kind, to, plan: JSON.stringify(plan), by: operator.by, reason, epoch };
    const call = { script: 'request_leader', request, ttlMs, expect: { leader: leader.id, epoch } } as const;
    const changes = await changeNodes(nodes, (node) => node.call(call, limitMs), limitMs, clock);
    [this.request, this.leader, this.askedAt, this.askedEpoch] = [request.id, leader.id, clock.now(), epoch];
    return { id: request.id, changes };
  }

  /** The refusal of the last request that was answered, with the leader's name. '' when it was not refused. */
  async readRefusal(): Promise<string> {
    const outcome = this.request === '' ? '' : await outcomeOf(this.request, this.options);
    if (outcome === '') return this.refusal;
    this.request = '';
    this.taken = outcome.startsWith('taken');
    this.waits = /^taken, and waits: (.*)$/.exec(outcome)?.[1] ?? '';
    const words = outcome.startsWith('refused') ? `${this.leader} ${outcome}` : '';
    this.refusals = words !== '' && words === this.refusal ? this.refusals + 1 : 1;
    this.refusal = words;
    return words;
  }

  get isRefusedForGood(): boolean {
    return this.refusal !== '' && this.refusals >= FINAL_AFTER;
  }
}

/** The request of a command that waits for its effect. */
export interface Waiting extends Readers {
  id: string;
  leader: string;
  /** The command that says more. */
  next: NextStep;
  /** The nodes for which the same command was carried out before. */
  done?: readonly string[];
}

/** Fails as soon as the leader refuses the request. Nothing was done then. Resolves when `signal` aborts. */
export async function failWhenRefused(waiting: Waiting, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const outcome = await outcomeOf(waiting.id, waiting);
    if (outcome.startsWith('refused') && !signal.aborted)
      throw new SeqError({
        code: 'REQUEST_REFUSED',
        exit: EXIT.precondition,
        message: `${waiting.leader} ${outcome}`,
        why: 'only the leader can do this, and it says no',
        ...(waiting.done === undefined || waiting.done.length === 0
          ? { changed: 'nothing' }
          : { changed: 'some', changedNodes: [...waiting.done] }),
        next: [waiting.next],
      });
    await pause(waiting.clock, READ_EVERY_MS, signal);
  }
}

/** A change that is refused before anything was written. */
export function refused(
  code: ErrorCode,
  message: string,
  why: string,
  exit: SeqError['exit'],
  next: readonly NextStep[] = [seq('status')],
): SeqError {
  return new SeqError({ code, exit, message, why, changed: 'nothing', next });
}
