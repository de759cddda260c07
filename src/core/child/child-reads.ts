// What callers read from one lane of a child: the results of items and the answers to queries. A read waits until the
// state includes its block, and gets nothing from a state that is distrusted.
import type { Producer } from '../ports/ports.js';
import type { ItemResult, QueryOutcome } from '../ports/state-machine.js';
import type { Height } from '../protocol/types.js';
import type { BlockWaiters } from './block-waiters.js';
import type { Ack, Feature } from './child-messages.js';
import type { ChildResults } from './child-results.js';
import type { Queries } from './queries.js';

/** The lane in its child, as child-machine.ts describes it. */
interface ReadableChild extends Pick<Producer, 'ready'> {
  readonly applied: Height;
  readonly doubted: string;
  readonly isOpen: boolean;
  readonly isDelayed: boolean;
  readonly isApplying: boolean;
  has(feature: Feature): boolean;
}

export class ChildReads {
  distrusted = '';
  private isClosed = false;

  constructor(
    private readonly child: ReadableChild,
    private readonly kept: ChildResults,
    private readonly queries: Queries,
    private readonly waiters: BlockWaiters,
  ) {}

  async results(
    places: readonly { height: Height; index: number }[],
    timeoutMs: number,
    maxMs: number,
  ): Promise<ItemResult[]> {
    const last = places.reduce((most, { height }) => Math.max(most, height), 0);
    if (!this.kept.has(last) && this.mustWaitFor(last))
      await this.waiters.forResults(last, timeoutMs, maxMs, () => this.child.isApplying);
    const doubt = this.child.doubted || this.distrusted;
    if (doubt !== '') return places.map(() => ({ unknown: doubt, code: 'RESULT_IN_DOUBT' }));
    return places.map(({ height, index }) => this.kept.at(height, index, (at) => this.whyWithout(at)));
  }

  async includes(height: Height, timeoutMs: number): Promise<string> {
    if (this.mustWaitFor(height)) await this.waiters.forAnyChild(height, timeoutMs);
    return this.child.doubted || (this.whyWithout(height) ?? '');
  }

  query(json: string, atLeast: Height, timeoutMs: number): Promise<QueryOutcome> {
    const eligibility = this.child.ready();
    if (this.distrusted !== '') return Promise.resolve({ outcome: 'diverged', why: this.distrusted });
    if (!eligibility.ready && (!this.child.isOpen || this.child.isDelayed))
      return Promise.resolve({ outcome: 'down', why: eligibility.why });
    if (!this.child.has('query'))
      return Promise.resolve({
        outcome: 'unsupported',
        why: 'its child process did not declare the feature "query" in its hello message',
      });
    return this.queries.ask(json, atLeast, timeoutMs);
  }

  /** While there is a reason, this state gives no results and no answers. '' ends that. */
  distrust(why: string): void {
    const before = this.distrusted;
    this.distrusted = why;
    if (why === '' || before !== '') return;
    this.kept.drop(this.child.applied);
    this.queries.refuseAll(why);
    this.waiters.releaseAll();
  }

  /** A child has opened the lane with the state of this block. */
  onOpened(height: Height): void {
    this.kept.opened(height);
    // The child may have been fixed, and the results of its predecessor are the ones in doubt.
    if (this.child.doubted !== '' || this.distrusted !== '') this.kept.drop(0);
  }

  /** `rewritten` says why the block's results must not be given. */
  keepResults(height: Height, items: number, results: Ack['results'], rewritten: string | undefined): void {
    if (rewritten === undefined) this.kept.given(height, items, results);
    else this.kept.drop(height);
  }

  close(): void {
    this.isClosed = true;
    this.queries.close('it is stopping');
    this.waiters.releaseAll();
    this.kept.drop(0);
  }

  /** Undefined when the state includes this block and may be used. */
  private whyWithout(height: Height): string | undefined {
    if (this.child.isOpen && this.distrusted === '' && height <= this.child.applied) return undefined;
    const eligibility = this.child.ready();
    return eligibility.ready ? `the child process has not applied block ${height} in time` : eligibility.why;
  }

  /** The block is not applied yet, and may still be. */
  private mustWaitFor(height: Height): boolean {
    return this.distrusted === '' && !this.isClosed && !(this.child.isOpen && height <= this.child.applied);
  }
}
