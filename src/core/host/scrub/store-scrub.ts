// A pass over one lane in the host's store: the files and snapshots that a start needs, every block, and the key index.
// The store repairs a damaged block as soon as a step has read it.
import { pause } from '../../base/pause.js';
import { joinChecks } from '../../format/chain/block-check.js';
import type { ScrubPass } from '../../lane/scrub-state.js';
import type { BlockCheck } from '../../ports/block-check.js';
import type { HostedLane } from '../hosted-lane.js';
import type { CopyScrub, ScrubContext } from './scrub.js';

/** A step also waits for the disk and for the event loop, so the scrub yields to a busy host by itself. */
const REST_PER_WORK = 100;
const REST_MS = { min: 30, max: 10_000 };

export class StoreScrub implements CopyScrub {
  readonly copy = 'store';
  private workBeganAt = 0;
  /** The latest step of each lane, whose last block the next step must link to. */
  private readonly previous = new WeakMap<ScrubPass, BlockCheck>();
  /** The lanes whose files this process has checked. A pass that it resumes has not done that. */
  private readonly started = new WeakSet<HostedLane>();

  constructor(private readonly context: ScrubContext) {}

  covers(): boolean {
    return true;
  }

  async step(lane: HostedLane): Promise<boolean> {
    this.workBeganAt = this.context.clock.now();
    const hasMore = await this.advance(lane);
    if (!hasMore) lane.sequencer.scrub.endPass('store');
    await this.rest();
    return hasMore;
  }

  private async advance(lane: HostedLane): Promise<boolean> {
    const { scrub } = lane.sequencer;
    const pass = scrub.passOver('store');
    if (pass === undefined || !this.started.has(lane)) return this.checkFiles(lane);
    if (pass.next <= pass.last) return this.checkBlocks(lane, pass);
    if (await lane.store.scrub?.()) return true;
    if (scrub.faults.length > 0 || lane.store.damaged?.size) pass.isIntact = false;
    return false;
  }

  private async checkFiles(lane: HostedLane): Promise<boolean> {
    const { store, sequencer } = lane;
    const { scrub } = sequencer;
    // All lanes share one file, so one of them walks its pages.
    await sequencer.checkStart({ pages: lane === this.context.lanes()[0], pace: () => this.rest() });
    this.started.add(lane);
    if (scrub.passOver('store') === undefined) scrub.beginPass('store', store.first(), store.head().height);
    if (scrub.areFilesDamaged) scrub.passOver('store')!.isIntact = false;
    return !scrub.areFilesDamaged;
  }

  private async checkBlocks({ sequencer }: HostedLane, pass: ScrubPass): Promise<true> {
    const check = await sequencer.checkStore(pass.next, pass.last);
    const previous = this.previous.get(pass);
    if (previous) sequencer.scrub.noteBlocks(joinChecks({ ...previous, damaged: 0, damages: [] }, check));
    this.previous.set(pass, check);
    // Nothing is left to read once the store has trimmed the rest of the pass.
    pass.next = (check.heightTo < check.heightFrom ? pass.last : check.heightTo) + 1;
    return true;
  }

  private async rest(): Promise<void> {
    const { clock, signal } = this.context;
    const restMs = (clock.now() - this.workBeganAt) * REST_PER_WORK;
    await pause(clock, Math.min(REST_MS.max, Math.max(REST_MS.min, restMs)), signal);
    signal.throwIfAborted();
    this.workBeganAt = clock.now();
  }
}
