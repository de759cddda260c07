// The snapshots of one lane's child (docs/EXEC.md, "Snapshots"): when one is taken, and which are kept. None is taken
// or kept of a state that is in doubt. Which one a child is offered is for snapshot-choice.ts to say.
import { duration } from '../../text/duration.js';
import { SeqError } from '../../errors/errors.js';
import type { Cancel } from '../../ports/schedule.js';
import type {
  ChildState,
  SnapshotApi,
  SnapshotDraft,
  SnapshotInfo,
  SnapshotOffer,
  SnapshotPorts,
  SnapshotManifest,
} from '../../ports/snapshots.js';
import { seq } from '../../errors/steps.js';
import { withLastWords } from '../../format/heartbeat/child-report.js';
import {
  decodeManifest,
  heightOfSnapshot,
  noSnapshots,
  provenContent,
  snapshotFailed,
} from '../../format/chain/snapshot.js';
import { isOpen, mayLead } from '../../protocol/divergence.js';
import type { Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { hashAt, SnapshotChoice, type ChoiceParts } from './snapshot-choice.js';
import type { SnapshotFetch } from './snapshot-fetch.js';
import { dueHeight, dueTimeMs } from './snapshot-schedule.js';
import type { StartCheck, StartCheckOptions, StoreFault } from '../../ports/block-check.js';
import {
  canRebuildState,
  checkSnapshots,
  missingSnapshotFault,
  noSnapshotFault,
  snapshotFault,
  type SnapshotCheck,
} from '../../format/chain/snapshot-check.js';

const KEPT = 3;
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const TIMER_SLACK_MS = 5;
/** A successful snapshot of another lane can end a pause early. */
const PAUSE_CHECK_MS = 60_000;
/** This many failures in a row are a finding. */
const FAILURES_TOLD = 2;
/** For this long after a new version has started, `--keep` spares the blocks that the versions before it would need. */
const WAY_BACK_MS = 60 * 60_000;
/** A build that mends a bad one must not cost the way back to the one before that. */
const FORMER_VERSIONS = 2;

interface Parts extends ChoiceParts {
  presences: { checkSoon(): void };
}

export type SnapshotsParts = Omit<ChoiceParts, 'child' | 'states'>;

export class Snapshots implements SnapshotApi {
  readonly choice: SnapshotChoice;
  readonly fetch: SnapshotFetch;
  private readonly child: ChildState;
  /** The heights of the snapshots that are believed to be sound, the newest first. */
  private heights: Height[] = [];
  /** Where the last snapshot was taken or attempted, and when by the wall clock. */
  private last: { height: Height; atMs: number } | null = null;
  private taking: Promise<SnapshotInfo> | null = null;
  /** A child with the feature has been greeted. */
  private wasAsked = false;
  private failures = { count: 0, why: '' };
  /** When the present version was first greeted, and the newest snapshot of each former version. */
  private wayBack: { version: string | undefined; since: number; heights: Height[] } | undefined;
  /** Snapshots whose manifest had an I/O error. They are not pruned, because a rollback may need them. */
  private readonly unreadable = new Set<string>();
  private attempts = 0;
  /** The number of offers that are under way. Each checks the snapshots itself, and may wait long for blocks. */
  private offers = 0;
  private cancelTimer: Cancel | null = null;
  /** Changes of the folder happen one after the other. */
  private changes: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly options: SequencerOptions,
    private readonly ports: SnapshotPorts,
    private readonly parts: Parts,
  ) {
    this.child = parts.child;
    this.choice = new SnapshotChoice(options, ports, parts, (error) => this.warn(error));
    this.fetch = this.choice.fetch;
  }

  /** Why the child's snapshots are of no use, while that lasts. */
  get trouble(): string | undefined {
    const { count, why } = this.failures;
    // The text has no count, so that `status` can merge the replicas that fail alike.
    return this.choice.trouble ?? (count < FAILURES_TOLD ? undefined : `the last attempts have failed: ${why}`);
  }

  get keptForRollbackFrom(): Height {
    // Without a newer snapshot, the running version needs those blocks itself.
    return this.sparedAbove < (this.heights[0] ?? 0) ? this.sparedAbove + 1 : Infinity;
  }

  get name(): string {
    return this.ports.folder.name;
  }

  async list(): Promise<string[]> {
    await this.parts.states.stored();
    const ids = await this.ports.folder.list();
    // A peer that is rolled back on an empty store needs the last one of its version.
    const heights = [...this.heights, ...this.formerHeights];
    return ids.filter((id) => heights.includes(heightOfSnapshot(id)) && !this.choice.isWrong(id));
  }

  manifest(id: string): Promise<Buffer> {
    return this.ports.folder.manifest(id);
  }

  /** A snapshot that turns out to be damaged is replaced, while there is a state to take a new one from. */
  async *content(id: string): AsyncGenerator<Uint8Array> {
    const { folder } = this.ports;
    try {
      const manifest = decodeManifest(id, await folder.manifest(id));
      for await (const { piece } of provenContent(id, manifest, folder.content(id))) yield piece;
    } catch (error) {
      if ((error as Partial<SeqError>).code === 'SNAPSHOT_DAMAGED')
        this.change(() => this.replace(id, error)).catch((failure: unknown) => this.warn(failure));
      throw error;
    }
  }

  /** The lowest block that the child needs now, or at its next start. */
  neededFrom(): Height {
    // Nobody knows yet which snapshot is sound, so every block may be needed to make the state anew.
    if (this.parts.states.history?.obstacle !== undefined && this.fetch.awaited === 0)
      return this.options.store.first();
    // A state that is in doubt may have to be made anew from below the difference.
    const below = this.doubtedFrom;
    const own = Math.max(this.heights.find((height) => height < below) ?? 0, this.fetch.awaited);
    const base = Math.min(own, this.sparedAbove, this.choice.provenHeight ?? Infinity);
    const { toldHeight, takesSnapshots } = this.child;
    // The child may yet decline the newest snapshots, as an older build does in a rollback.
    if (toldHeight === null) return Math.min(base, ...this.heights.filter((height) => this.canSpare(height))) + 1;
    return takesSnapshots ? Math.min(base, toldHeight) + 1 : 1;
  }

  offer(ended: AbortSignal): Promise<SnapshotOffer | undefined> {
    this.wasAsked = true;
    const { version } = this.child;
    this.choice.greeted(version);
    if (this.wayBack === undefined || this.wayBack.version !== version)
      this.wayBack = { version, since: this.options.clock.now(), heights: [] };
    this.offers++;
    return this.change(async () => {
      await this.ports.folder.clearDrafts().catch((error: unknown) => this.warn(error));
      await this.dropDoubted();
      await this.findWayBack();
      const { offer, heights } = await this.choice.choose(ended);
      if (!ended.aborted) this.heights = heights;
      return offer;
    }).finally(() => this.offers--);
  }

  /** Reads every snapshot, and replaces bad ones while the child has the state. Throws if it could not check. */
  async check({ pace }: StartCheckOptions): Promise<StartCheck> {
    const { folder, turns } = this.ports;
    const { store } = this.options;
    const read = (): Promise<SnapshotCheck> =>
      checkSnapshots(folder, { pace, hashAt: (height) => hashAt(store, height) });
    // A paced check would keep its turn for a long time, and a child that loads a snapshot needs one.
    const { intact, damaged, bytes } = await (pace ? read() : turns.disk(read));
    const result = { snapshots: intact.length, bytes, faults: [], replaced: [] };
    // Until a child has the lane open, nobody has sorted out the snapshots that it cannot use.
    const hasStart = (): boolean =>
      this.child.toldHeight === null
        ? canRebuildState(intact, store.first())
        : !this.child.takesSnapshots || canRebuildState(this.heights, store.first());
    const isComplete = damaged.length === 0 && this.heights.every((height) => intact.includes(height));
    if (isComplete && hasStart()) return result;
    // Nobody knows whether a child that has not said hello needs a snapshot.
    if (this.offers > 0 || (isComplete && !this.wasAsked))
      throw new Error('the child process has not opened the lane yet');
    const lost = await this.change(() => this.dropLost(damaged));
    if (lost.length === 0 && hasStart()) return result;
    const failure = await this.take().then(
      () => undefined,
      (error: SeqError) => error.why,
    );
    if (failure === undefined || hasStart()) return { ...result, replaced: lost };
    const fault = noSnapshotFault(store.first());
    return { ...result, faults: [...lost, { ...fault, why: `${fault.why}; no new snapshot was taken: ${failure}` }] };
  }

  /** Stops relying on the snapshots that are damaged or gone, so that `--keep` spares the blocks of an older one. */
  private async dropLost(damaged: SnapshotCheck['damaged']): Promise<StoreFault[]> {
    const { folder } = this.ports;
    const held = await folder.held();
    const missing = this.heights.filter((height) => !held.some((id) => heightOfSnapshot(id) === height));
    const present = damaged.filter(({ id }) => held.includes(id));
    const lost = [...present.map(snapshotFault), ...missing.map(missingSnapshotFault)];
    this.heights = this.heights.filter((height) => !lost.some((fault) => fault.height === height));
    for (const { id } of present) await folder.setAside(id);
    for (const { why } of lost) this.options.emit({ type: 'alarm', code: 'SNAPSHOT_DAMAGED', reason: why });
    return lost;
  }

  /** When an attempt to fill the store has failed, the blocks may be trimmed. A later snapshot may have come since. */
  async prepared(): Promise<void> {
    const next = this.options.store.head().height + 1;
    if (this.attempts++ > 0 && this.wasAsked && (await this.fetch.hasFrom(next))) {
      this.child.reopen(
        'restarting the child process from a later snapshot, because the blocks that it needs next are ' +
          'not available',
      );
      this.fetch.again();
    }
    await this.fetch.outcome();
  }

  /** The child has a new block: a snapshot may be due. */
  advanced(): void {
    const { toldHeight, takesSnapshots } = this.child;
    if (this.choice.isStranded && this.options.producer.ready().ready) this.choice.caughtUp();
    if (!takesSnapshots || toldHeight === null || this.taking !== null || this.parts.role.stopping.aborted) return;
    const { clock, identity, store } = this.options;
    const { blocks, ms } = this.ports.every;
    const height = this.heights[0] ?? 0;
    // A failed attempt is repeated without a new block, or an idle lane would neither report nor end its failure.
    const isCurrent = toldHeight <= (this.last?.height ?? height) && this.failures.count === 0;
    if (isCurrent || !this.mayTake) return;
    // A new snapshot takes the place of a wrong one, also for the peers and the backup.
    if (this.choice.endDetour()) return this.takeUnasked();
    this.last ??= { height, atMs: Math.min(clock.wall(), store.header(height + 1)?.timestamp ?? Infinity) };
    const { rank } = this.parts.states;
    if (toldHeight >= dueHeight(this.last.height, blocks, rank)) return this.takeUnasked();
    if (this.cancelTimer !== null || ms === Infinity) return;
    const nowMs = clock.wall();
    const dueMs = dueTimeMs({ lastMs: this.last.atMs, nowMs, everyMs: ms }, identity.lane, rank);
    // A timer may fire a moment early, and the next snapshot must not be planned for the same slot.
    this.cancelTimer = clock.after(Math.min(LONGEST_TIMER_MS, dueMs - nowMs + TIMER_SLACK_MS), () =>
      this.takeUnasked(),
    );
  }

  /** One that is under way may be of an older state than the caller has seen, so the caller gets the next one. */
  async take(): Promise<SnapshotInfo> {
    await this.taking?.catch(() => undefined);
    return (this.taking ??= this.change(() => this.takeNow()).finally(() => {
      this.taking = null;
      // The outcome may begin or end a finding, and a resting lane seldom looks for news.
      this.parts.presences.checkSoon();
      this.advanced();
    }));
  }

  /** Removes what this sequencer's child wrote from a state that is wrong. */
  outvoted(): void {
    this.change(() => this.dropDoubted()).catch((error: unknown) => this.warn(error));
  }

  stop(): void {
    this.choice.stop();
    this.cancelTimer?.();
  }

  private takeUnasked(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
    if (this.taking !== null || !this.mayTake) return;
    const pauseMs = Math.min(this.child.snapshotPauseMs, PAUSE_CHECK_MS);
    if (pauseMs > 0) this.cancelTimer = this.options.clock.after(pauseMs + TIMER_SLACK_MS, () => this.takeUnasked());
    else this.take().catch((error: unknown) => this.warn(error));
  }

  /** The blocks above this one are spared for the versions before. */
  private get sparedAbove(): Height {
    const { since = -Infinity } = this.wayBack ?? {};
    return this.options.clock.now() - since < WAY_BACK_MS ? Math.min(...this.formerHeights) : Infinity;
  }

  private get formerHeights(): Height[] {
    return this.wayBack?.heights.filter((height) => this.canSpare(height)) ?? [];
  }

  /**
   * Only blocks that the store has are spared. One that has fallen behind its peers could never catch up, if it asked
   * them for blocks that they have trimmed.
   */
  private canSpare(above: Height): boolean {
    return this.fetch.awaited === 0 && above + 1 >= this.options.store.first();
  }

  private get doubtedFrom(): Height {
    const { dispute, history } = this.parts.states;
    const disputed = isOpen(dispute) ? dispute!.height : Infinity;
    return history?.obstacle === undefined ? disputed : Math.min(disputed, history.rewrite!.height);
  }

  private get mayTake(): boolean {
    const { obstacle, isUnchecked } = this.parts.states;
    return this.options.producer.ready().ready && obstacle === '' && !isUnchecked;
  }

  private refusal(): SeqError | undefined {
    const { obstacle } = this.parts.states;
    const readiness = this.options.producer.ready();
    if (obstacle !== '') return stateInDoubt(obstacle);
    if (this.child.toldHeight !== null && !this.child.takesSnapshots)
      return noSnapshots('its child process did not declare the feature "snapshot" in its hello message');
    if (!readiness.ready) return snapshotFailed(readiness.why);
    return this.child.toldHeight === 0 ? snapshotFailed('the chain has no block yet') : undefined;
  }

  private async takeNow(): Promise<SnapshotInfo> {
    const { clock, emit } = this.options;
    this.throwRefusal();
    const startedAt = clock.now();
    this.cancelTimer?.();
    this.cancelTimer = null;
    // After a failure the next attempt waits as long as after a success.
    this.last = { height: this.child.toldHeight!, atMs: clock.wall() };
    let draft: SnapshotDraft | undefined;
    try {
      draft = await this.ports.folder.draft();
      const taken = await this.write(draft);
      this.last.height = taken.height;
      this.failures = { count: 0, why: '' };
      await this.prune(taken.id);
      const why = `${taken.bytes} bytes, in ${Math.round(clock.now() - startedAt)} ms`;
      emit({ type: 'snapshot', state: 'taken', height: taken.height, why });
      return taken;
    } catch (error) {
      const failure = error instanceof SeqError ? error : snapshotFailed((error as Error).message);
      const ofChild = failure.changed === 'some' ? this.child.report().failure : undefined;
      const text = withLastWords(failure.why, ofChild && { ...ofChild, why: failure.why });
      // Each draft has a random path, which would keep `status` from merging the replicas that fail alike.
      const why = draft ? text.replaceAll(draft.path, '<snapshot>') : text;
      if (failure.code === 'SNAPSHOT_FAILED') this.failures = { count: this.failures.count + 1, why };
      throw failure;
    }
  }

  private async write(draft: SnapshotDraft): Promise<SnapshotInfo> {
    const { turns } = this.ports;
    try {
      let origin!: Pick<SnapshotManifest, 'hash' | 'version' | 'trustedFrom'>;
      const written = await this.child.snapshot(draft.path, (height) => {
        this.throwRefusal();
        const hash = hashAt(this.options.store, height) ?? '';
        origin = { hash, version: this.child.version, trustedFrom: this.parts.states.history?.trustedFrom };
      });
      const about = { ...written, ...origin, by: this.options.id };
      // A wrong state must not reach a peer or a backup before anybody could notice it.
      await this.parts.states.compared(about.height);
      if (this.parts.states.obstacle !== '') throw stateInDoubt(this.parts.states.obstacle);
      return await turns.disk(() => draft.publish(about));
    } finally {
      // A child that is being ended may still write into it. The next `offer` clears what is left.
      await draft.discard().catch(() => undefined);
    }
  }

  private throwRefusal(): void {
    const refusal = this.parts.role.stopping.aborted ? snapshotFailed('the sequencer is stopping') : this.refusal();
    if (refusal) throw refusal;
  }

  /** Keeps the newest few, one for each height; the last one that is beyond doubt; and the last of former versions. */
  private async prune(taken: string): Promise<void> {
    const { folder } = this.ports;
    const held = await folder.held();
    const former = await this.findWayBack();
    const older = held.filter((id) => heightOfSnapshot(id) < heightOfSnapshot(taken) && !this.choice.isPassedOver(id));
    const undisputed = older.find((id) => heightOfSnapshot(id) < (this.parts.states.dispute?.height ?? 0));
    const proven = older.find((id) => heightOfSnapshot(id) === this.choice.provenHeight);
    const kept = [taken, ...older.filter((id, index) => index < KEPT - 1 || id === undisputed || id === proven)];
    this.heights = kept.map(heightOfSnapshot);
    for (const id of held)
      if (!kept.includes(id) && !former.includes(id) && !this.unreadable.has(id)) await folder.remove(id);
  }

  /** The builds before this one may be unable to read this one's snapshots. Returns the id of the last one of each. */
  private async findWayBack(): Promise<string[]> {
    const { wayBack } = this;
    if (wayBack === undefined) return [];
    this.unreadable.clear();
    const last = new Map<string | undefined, string>();
    for (const id of await this.ports.folder.held()) {
      const manifest = await this.manifestOf(id);
      if (manifest === undefined || manifest.version === wayBack.version || last.has(manifest.version)) continue;
      if (manifest.height + 1 < this.options.store.first() || last.size === FORMER_VERSIONS) break;
      last.set(manifest.version, id);
    }
    const ids = [...last.values()];
    wayBack.heights = ids.map(heightOfSnapshot);
    return ids;
  }

  /** Undefined when it cannot be read. */
  private async manifestOf(id: string): Promise<SnapshotManifest | undefined> {
    try {
      return decodeManifest(id, await this.ports.folder.manifest(id));
    } catch (error) {
      const { code } = error as Partial<SeqError>;
      if (code === 'SNAPSHOT_DAMAGED' || code === 'FORMAT_NEWER') return undefined;
      this.unreadable.add(id);
      this.warn(error);
      return undefined;
    }
  }

  private async replace(id: string, damage: unknown): Promise<void> {
    const { folder } = this.ports;
    // A snapshot that was pruned during the download lacks files, too.
    if (!(await folder.held()).includes(id)) return;
    this.warn(damage);
    this.heights = this.heights.filter((height) => height !== heightOfSnapshot(id));
    await folder.setAside(id);
    this.takeUnasked();
  }

  private async dropDoubted(): Promise<void> {
    const { dispute, history, obstacle } = this.parts.states;
    const { folder } = this.ports;
    if (obstacle === '') return;
    const rewrite = history?.obstacle === undefined ? undefined : history.rewrite;
    // Above a rewrite, what the build that made history has written stays.
    const isDoubted = ({ height, version }: SnapshotManifest): boolean =>
      (!mayLead(dispute) && height >= dispute!.height) ||
      (rewrite !== undefined &&
        height >= rewrite.height &&
        version === rewrite.replayed.version &&
        version !== rewrite.recorded.version);
    for (const id of (await folder.held()).reverse()) {
      const manifest = await this.manifestOf(id);
      if (manifest?.by !== this.options.id || !isDoubted(manifest)) continue;
      this.heights = this.heights.filter((height) => height !== manifest.height);
      await folder.setAside(id);
    }
  }

  private change<T>(work: () => Promise<T>): Promise<T> {
    const done = this.changes.then(work);
    this.changes = done.catch(() => undefined);
    return done;
  }

  private warn(error: unknown): void {
    const { code, message, why } = error instanceof SeqError ? error : snapshotFailed((error as Error).message);
    const pauseMs = this.child.snapshotPauseMs;
    const pause = pauseMs > 0 ? `; scheduled snapshots are paused for ${duration(pauseMs)}` : '';
    const reason = `${message}: ${why}${pause}`;
    if (!this.parts.role.stopping.aborted) this.options.emit({ type: 'alarm', code, reason });
  }
}

function stateInDoubt(why: string): SeqError {
  return new SeqError({
    code: 'STATE_DIVERGED',
    message: 'no snapshot is taken while the application state may have diverged',
    why,
    changed: 'nothing',
    next: [seq('explain', 'STATE_DIVERGED')],
  });
}
