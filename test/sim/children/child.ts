// A child behind the process port that takes drawn times for its work, each within its timeout, and has one fault.
import type { ChildEvents, ChildProcess } from '../../../src/core/ports/child-process.js';
import { runToCompletion } from '../../../src/core/ports/interruptible.js';
import type { Prng } from '../random.js';
import type { SimClock } from '../sim-clock.js';
import type { Plan } from './plan.js';

interface Message {
  type: string;
  lane: string;
  id: number;
  height: number;
  deadlineMs: number;
  items?: unknown[];
  snapshot?: { height: number };
}

/** What the children of one run have done. */
export class Trace {
  starts = 0;
  faultAt: number | undefined;
  /** A reply has overtaken a request that no snapshot of another lane held up, so the child is known as concurrent. */
  hasOvertaken = false;
  /** The fault came before that, while an older request was under way. Nothing outside the child can attribute it. */
  isUndecidable = false;
  maxExpensive = 0;
  /** The running child has said so. */
  isUnavailable = false;
  /** Blocks that took more than 10 s, and `produce` requests that were answered with `unavailable`. */
  longBlocks = 0;
  declinedBlocks = 0;
}

const TIMEOUT_MS: Record<string, number> = { committed: 10_000, query: 5000, snapshot: 60_000, digest: 60_000 };
const EXPENSIVE = ['open', 'snapshot', 'digest'];

function isHeldBySnapshot(message: Message, queue: Message[]): boolean {
  return queue
    .slice(0, queue.indexOf(message) + 1)
    .some(({ type, lane }) => type === 'snapshot' && lane === message.lane);
}

export class SimChild implements ChildProcess {
  readonly stderrTail = undefined;
  /** By lane, or one queue for all. The first message of each is in work. */
  private readonly queues = new Map<string, Message[]>();
  private readonly unanswered = new Set<Message>();
  private readonly open = new Set<string>();
  private readonly paused = new Set<Message>();
  private blockedUntil = 0;
  private isGone = false;

  constructor(
    private readonly world: { plan: Plan; clock: SimClock; prng: Prng; trace: Trace },
    private readonly events: ChildEvents,
  ) {
    world.trace.starts++;
    const hello = { type: 'hello', protocol: 2, features: ['query', 'snapshot', 'digest'] };
    this.after(world.prng.between(10, 2000), () => this.say(hello));
    const { plan, clock, trace } = world;
    if (plan.outage === undefined || plan.outage.toMs <= clock.now()) return;
    const report = (): void => {
      trace.isUnavailable = this.isInOutage;
      this.say({ type: this.isInOutage ? 'unavailable' : 'available', reason: 'an outage' });
    };
    // The child notices late, so a `produce` may meet the outage first.
    for (const at of [plan.outage.fromMs + 5000, plan.outage.toMs + 1])
      this.after(Math.max(0, at - clock.now()), report);
  }

  send(line: string): boolean {
    const { plan, trace } = this.world;
    const message = JSON.parse(line) as Message;
    if (['leading', 'revoked'].includes(message.type)) return true;
    if (message.type === 'close')
      for (const one of this.unanswered) if (one.lane === message.lane) this.unanswered.delete(one);
    if (message.type !== 'close') this.unanswered.add(message);
    const expensive = [...this.unanswered].filter(({ type }) => EXPENSIVE.includes(type));
    trace.maxExpensive = Math.max(trace.maxExpensive, expensive.length);
    const name = plan.style === 'serial' || plan.style === 'background' ? '' : message.lane;
    // A concurrent child drops the work of a closed lane, also work that hangs.
    if (name !== '' && message.type === 'close') this.queues.delete(name);
    if (!this.queues.has(name)) this.queues.set(name, []);
    const queue = this.queues.get(name)!;
    if (queue.push(message) === 1) this.after(0.1, () => this.work(name, queue));
    return true;
  }

  allowMore(): void {}

  onDrain(): void {}

  async end(): Promise<void> {
    this.exit('ended by SIGTERM', 'SIGTERM');
  }

  private get isInOutage(): boolean {
    const { plan, clock } = this.world;
    return plan.outage !== undefined && clock.now() >= plan.outage.fromMs && clock.now() < plan.outage.toMs;
  }

  private work(name: string, queue: Message[]): void {
    const { plan, clock } = this.world;
    if (this.queues.get(name) !== queue) return;
    const message = queue[0]!;
    const { type, lane } = message;
    const next = (): void => {
      queue.shift();
      if (queue.length > 0) this.work(name, queue);
    };
    if (type === 'open') this.open.add(lane);
    if (type === 'close') this.open.delete(lane);
    if (!this.open.has(lane)) return next();
    if (this.meetsFault(message)) return this.fail(message, next);
    const ms = Math.max(this.timeOf(message), (message.items?.length ?? 0) * plan.itemMs);
    if (type === 'committed' && ms > 10_000) this.world.trace.longBlocks++;
    if (type === 'snapshot' && plan.pauses && !this.paused.has(message)) {
      this.paused.add(message);
      return this.after(ms, () => this.pause(name, queue));
    }
    const isInBackground = type === 'snapshot' && plan.style === 'background';
    if (type === 'open' && plan.style === 'blocking') this.blockedUntil = clock.now() + ms;
    const finish = (): void => {
      if (this.queues.get(name) !== queue) return;
      if (this.open.has(lane)) this.reply(message);
      if (!isInBackground) next();
    };
    // The work that blocks the thread is the first to go on.
    if (type === 'open' && plan.style === 'blocking') clock.after(ms, () => this.isGone || finish());
    else this.after(ms, finish);
    if (isInBackground) next();
  }

  private pause(name: string, queue: Message[]): void {
    const others = queue.filter((message) => !isHeldBySnapshot(message, queue));
    queue.splice(0, queue.length, ...others, ...queue.filter((message) => !others.includes(message)));
    this.work(name, queue);
  }

  private timeOf({ type, lane, deadlineMs, snapshot }: Message): number {
    const { plan, prng } = this.world;
    if (type === 'open') return snapshot ? plan.lanes.find(({ name }) => name === lane)!.loadMs : 1;
    const isSlow = prng.chance(EXPENSIVE.includes(type) ? 10 * plan.slowShare : plan.slowShare);
    return prng.between(0, isSlow ? 0.95 * (TIMEOUT_MS[type] ?? deadlineMs) : 8);
  }

  private meetsFault({ type, lane, height, snapshot }: Message): boolean {
    const { plan, trace } = this.world;
    const { fault } = plan;
    if (fault?.lane !== lane || fault.at !== type) return false;
    if ((type === 'committed' && height !== fault.height) || (type === 'open' && !snapshot)) return false;
    return trace.faultAt === undefined || (fault.how !== 'kill' && (type === 'open' || type === 'committed'));
  }

  private fail(message: Message, next: () => void): void {
    const { plan, trace, clock } = this.world;
    const { how } = plan.fault!;
    const [oldest] = this.unanswered;
    trace.faultAt ??= clock.now();
    trace.isUndecidable ||= how !== 'failed' && how !== 'lane hang' && !trace.hasOvertaken && oldest !== message;
    if (how === 'hang') this.blockedUntil = Infinity;
    if (how === 'crash') this.exit('ended with exit code 1', null);
    if (how === 'kill') this.exit('ended by SIGKILL', 'SIGKILL');
    if (how !== 'failed') return;
    this.open.delete(message.lane);
    this.after(0.1, () => (this.say({ type: 'failed', lane: message.lane, reason: 'a fault' }), next()));
  }

  private reply(message: Message): void {
    const { type, lane, id, height, snapshot } = message;
    const all = [...this.unanswered];
    const oldest = all.find((one) => one.lane === lane || !isHeldBySnapshot(one, all));
    if (this.unanswered.delete(message) && oldest !== message) this.world.trace.hasOvertaken = true;
    if (type === 'open') this.say({ type: 'opened', lane, height: snapshot?.height ?? 0 });
    if (type === 'committed') this.say({ type: 'ack', lane });
    if (type === 'query') this.say({ type: 'answer', lane, id, answer: 1 });
    if (type === 'snapshot') this.say({ type: 'snapshotted', lane });
    if (type === 'digest') this.say({ type: 'digested', lane, state: 'x' });
    if (type !== 'produce') return;
    if (!this.isInOutage) return this.say({ type: 'block', lane, height, data: '', taken: 0 });
    this.world.trace.declinedBlocks++;
    this.say({ type: 'unavailable', lane, height, reason: 'an outage' });
  }

  private say(message: object): void {
    if (!this.isGone) runToCompletion(this.events.line(JSON.stringify(message)));
  }

  /** Runs on the child's thread: later while that is blocked, and never once it hangs. */
  private after(ms: number, run: () => void): void {
    const { clock } = this.world;
    clock.after(ms, () => {
      if (this.isGone || this.blockedUntil === Infinity) return;
      if (this.blockedUntil > clock.now()) this.after(this.blockedUntil - clock.now() + 0.01, run);
      else run();
    });
  }

  private exit(how: string, signal: string | null): void {
    if (this.isGone) return;
    this.isGone = true;
    this.world.trace.isUnavailable = false;
    this.world.clock.after(5, () => this.events.ended(how, signal));
  }
}
