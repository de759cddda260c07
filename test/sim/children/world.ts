// Runs the shipped supervision of one child for many lanes in virtual time, and checks whom it blames.
import type { ChildFailure } from '../../../src/core/ports/child-report.js';
import type { CommittedBlock } from '../../../src/core/ports/ports.js';
import { applyProducer } from '../../../src/core/child/apply.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { execProducer } from '../../../src/core/child/exec.js';
import { ChainMaker, text } from '../../support/states/blocks.js';
import { Prng } from '../random.js';
import { SimClock } from '../sim-clock.js';
import { SimChild, Trace } from './child.js';
import type { Plan } from './plan.js';

/** Each lane gets this many blocks, queries and snapshots once it is ready. */
const ACTIONS = 12;
const END_MS = 2 * 3_600_000;
/** Sixteen opens, or two snapshots, beside one digest. */
const MAX_EXPENSIVE = 17;
/** A fault is attributed within this time: the timeouts of older requests, its own, and one more start of the child. */
const FOUND_WITHIN_MS = { snapshot: 30 * 60_000, other: 15 * 60_000 };

export interface Outcome {
  anomalies: string[];
  trace: Trace;
  failures: Lane['failures'];
  /** From the fault to the first failure that names its lane. */
  foundAfterMs: number | undefined;
  /** How many sound lanes were blamed. */
  wronglyBlamed: number;
}

export async function runChildren(plan: Plan): Promise<Outcome> {
  const clock = new SimClock();
  const trace = new Trace();
  const world = { plan, clock, trace, prng: new Prng(plan.seed, 'child') };
  const spawn = (_: unknown, events: ConstructorParameters<typeof SimChild>[1]) => new SimChild(world, events);
  const host = new ChildHost({ spawn, clock, id: 'a', manyLanes: true, maxBlockBytes: 4096 });
  const lanes: Lane[] = [];
  for (const lane of plan.lanes) clock.after(lane.opensAtMs, () => lanes.push(new Lane(plan, lane, host, clock)));
  const readyInOutage: Lane[] = [];
  if (plan.outage !== undefined)
    clock.after(plan.outage.toMs, () =>
      readyInOutage.push(...lanes.filter((one) => trace.isUnavailable && one.isReady)),
    );
  await clock.runUntil(END_MS);
  const { fault } = plan;
  const isStopped = fault?.at === 'committed' && fault.how !== 'kill';
  const sound = lanes.filter(({ name }) => name !== fault?.lane);
  // A lane that stops at a block is tried again now and then, which interrupts the others for a while.
  const working = isStopped ? sound : lanes;
  await clock.runUntil(2 * END_MS, () => working.every((lane) => lane.isAtHead));

  const anomalies = working
    .filter((lane) => !lane.isAtHead)
    .map((lane) => `${lane.name} has not caught up: ${lane.state}`);
  for (const { name } of readyInOutage) anomalies.push(`${name} was ready while the child was unavailable`);
  if (trace.maxExpensive > MAX_EXPENSIVE) anomalies.push(`${trace.maxExpensive} expensive requests were in flight`);
  const failures = lanes.flatMap((lane) => lane.failures);
  const found = failures.find(({ blamed }) => blamed === fault?.lane);
  const foundAfterMs = found && found.at - trace.faultAt!;
  const outcome = { anomalies, trace, failures, foundAfterMs, wronglyBlamed: 0 };
  const staysUp = trace.faultAt === undefined || fault!.how === 'failed';
  if (trace.faultAt === undefined && trace.starts > 1) anomalies.push('a working child was killed');
  for (const { lane, why, at } of failures)
    if (trace.faultAt === undefined || at < trace.faultAt || (staysUp && lane !== fault!.lane))
      anomalies.push(`${lane} failed at ${at} ms without a fault: ${why}`);
  if (trace.faultAt === undefined) return outcome;

  // After an undecidable fault, the blame may be wrong at first. It must be corrected, and must cost no snapshot.
  const wrongBlames = failures.filter(({ blamed }) => blamed !== undefined && blamed !== fault!.lane);
  const lastFoundAt =
    failures.reduce((last, { at, blamed }) => (blamed === fault!.lane ? Math.max(last, at) : last), 0) || Infinity;
  outcome.wronglyBlamed = new Set(wrongBlames.map(({ blamed }) => blamed)).size;
  for (const { lane, why, at, blamed } of wrongBlames)
    if (!trace.isUndecidable || at > lastFoundAt) anomalies.push(`${blamed} is blamed by ${lane} at ${at}: ${why}`);
  for (const { name, isSnapshotBlamed, isSnapshotSetAside } of sound)
    if (trace.isUndecidable ? isSnapshotSetAside : isSnapshotBlamed)
      anomalies.push(`the snapshot of ${name} is blamed`);
  // A fault that happens once in a concurrent child ends that child, but cannot always be attributed.
  const recurs = fault!.how !== 'kill' && (fault!.at === 'open' || fault!.at === 'committed');
  // Nor can one in the pause of a snapshot, which is the oldest request then.
  const isSerial = plan.style === 'serial' && !(plan.pauses && trace.isUndecidable);
  const noticed = recurs || isSerial ? found : failures[0];
  const limitMs = FOUND_WITHIN_MS[fault!.at === 'snapshot' || !isSerial ? 'snapshot' : 'other'];
  if (noticed === undefined || noticed.at - trace.faultAt > limitMs) anomalies.push('the fault was not found in time');
  return outcome;
}

class Lane {
  readonly name: string;
  /** `blamed`: the lane that the failure is attributed to. */
  readonly failures: { lane: string; at: number; why: string; blamed: string | undefined }[] = [];
  isSnapshotBlamed = false;
  /** As in a sequencer, after two failures without a successful load between them. */
  isSnapshotSetAside = false;
  private loadFailures = 0;
  private readonly blocks: CommittedBlock[] = [];
  private readonly maker = new ChainMaker();
  private readonly producer: ReturnType<typeof applyProducer>;
  private readonly prng: Prng;
  private lastFailure: string | undefined;

  constructor(
    private readonly plan: Plan,
    { name, backlog, snapshotBytes }: Plan['lanes'][number],
    host: ChildHost,
    private readonly clock: SimClock,
  ) {
    this.name = name;
    this.prng = new Prng(plan.seed, name);
    for (let count = 0; count <= backlog; count++) this.grow();
    const chain = { head: () => ({ height: this.blocks.length }), get: (height: number) => this.blocks[height - 1] };
    const options = { host, clock, chain, identity: { cluster: 'c1.1', lane: name }, maxBlockBytes: 4096 };
    this.producer = plan.produces ? execProducer(options) : applyProducer(options);
    const { replica } = this.producer.machine;
    replica.watch({
      offer: async () => (this.isSnapshotSetAside ? undefined : { height: 1, path: name, bytes: snapshotBytes }),
      unusable: () => {
        if (replica.offered === undefined) return;
        this.isSnapshotBlamed = true;
        this.isSnapshotSetAside = ++this.loadFailures >= 2;
      },
      opened: () => void (this.loadFailures = 0),
      judge: () => undefined,
      rank: () => 0,
      wasApplied: () => false,
      needsDigest: () => false,
      changed() {},
      applied() {},
      lend: () => undefined,
      neededFrom: () => 1,
      prepared: async () => {},
    });
    this.producer.onFailure((why) => this.noteFailure(why, replica.report().failure));
    void this.act();
  }

  get state(): string {
    return JSON.stringify(this.producer.ready());
  }

  get isReady(): boolean {
    return this.producer.ready().ready;
  }

  get isAtHead(): boolean {
    return this.isReady && this.producer.machine.applied === this.blocks.length;
  }

  private noteFailure(why: string, failure: ChildFailure | undefined): void {
    // A lane that is only delayed gives up the lead, and stays open.
    if (this.producer.machine.isOpen) return this.producer.revoked(why);
    const isOwn = /; it was |did not |reported a failure/.test(failure!.why);
    const blamed = failure!.otherLane ?? (isOwn ? this.name : undefined);
    if (failure!.why !== this.lastFailure) this.failures.push({ lane: this.name, at: this.clock.now(), why, blamed });
    this.lastFailure = failure!.why;
  }

  private grow(items = 1): CommittedBlock {
    const block = this.maker.block(Array(items).fill({ data: text('x') }));
    this.blocks.push(block);
    return block;
  }

  private async act(): Promise<void> {
    const { prng, producer, plan, clock } = this;
    const pauseMs = prng.pick([20, 2000, 20_000]);
    for (let done = 0; done < ACTIONS && clock.now() < END_MS / 2;) {
      const isReady = producer.ready().ready;
      await new Promise<void>((resolve) => clock.after(prng.between(0, isReady ? pauseMs : 20_000), resolve));
      if (!producer.ready().ready) continue;
      done++;
      const action = prng.pick(['block', 'block', 'block', 'query', 'snapshot']);
      if (action === 'query') void producer.machine.query(String(done), 0, 10_000);
      if (action === 'snapshot') void producer.machine.replica.snapshot('draft').catch(() => {});
      if (action !== 'block') continue;
      const request = { height: this.blocks.length + 1, parent: '', epoch: 1, deadlineMs: 1900, items: [] };
      if (plan.produces) await producer.produce(request).catch(() => {});
      void producer.committed(this.grow(done % 5 === 0 ? plan.burstItems : 1));
    }
  }
}
