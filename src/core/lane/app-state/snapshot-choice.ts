// What a child begins from (docs/EXEC.md, "Snapshots"): an own snapshot, one of a peer or the backup, or the chain. A
// snapshot is offered only when its files match their digests and its block is in this chain. One that the child cannot
// load, or that gives it a wrong state, gives way to the next.
import type { SeqError } from '../../errors/errors.js';
import type { ChainStore } from '../../ports/ports.js';
import type { Cancel } from '../../ports/schedule.js';
import type { ChildState, SnapshotOffer, SnapshotPorts } from '../../ports/snapshots.js';
import { TIMES } from '../../timings/times.js';
import { bytesOf, heightOfSnapshot, snapshotDamaged } from '../../format/chain/snapshot.js';
import { pause } from '../../base/pause.js';
import type { Hash, Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import { LowerChain } from './lower-chain.js';
import { SnapshotFetch } from './snapshot-fetch.js';
import type { StateWatch } from './state-watch.js';
import { UnusableSnapshots } from './unusable-snapshots.js';
import { WrongSnapshots } from './wrong-snapshots.js';

/** A child that lacks a snapshot, or has only a wrong one, looks this often for another start. */
const SEARCH_MS = 5000;
/** Without a leader, a snapshot waits this long for the last of its blocks. */
const LAST_BLOCK_MS = 2000;

export interface ChoiceParts {
  commits: { pipeline: { readonly height: Height } };
  clusterState: { readonly height: Height; readonly leader: object | null };
  role: { readonly stopping: AbortSignal };
  child: ChildState;
  states: StateWatch;
}

export interface Choice {
  /** Undefined: the chain from its first block. */
  offer: SnapshotOffer | undefined;
  /** Of the offered snapshot, and of the older ones that may serve. */
  heights: Height[];
}

export class SnapshotChoice {
  readonly fetch: SnapshotFetch;
  readonly lower: LowerChain;
  private readonly unusable = new UnusableSnapshots();
  private readonly wrong = new WrongSnapshots();
  /** The snapshot that the child was offered last. */
  private offered: { id: string; version: string | undefined } | undefined;
  /** Why the child could begin neither from a snapshot nor from the chain, until it has caught up. */
  private stranded: string | undefined;
  /** After a wrong snapshot: the child tries another start, has caught up from one, or gets that snapshot again. */
  private detour: 'trying' | 'made' | 'failed' | undefined;
  private cancelSearch: Cancel | undefined;
  /** The height of a block that the store could not get without a leader. */
  private unproven: Height | undefined;

  constructor(
    private readonly options: SequencerOptions,
    private readonly ports: SnapshotPorts,
    private readonly parts: ChoiceParts,
    private readonly warn: (error: unknown) => void,
  ) {
    const { stopping } = parts.role;
    this.fetch = new SnapshotFetch(options, ports, stopping, (id) => this.isPassedOver(id), this.wrong);
    this.lower = new LowerChain(options, stopping);
  }

  /** Why the snapshots are of no use to the child, while that lasts. */
  get trouble(): string | undefined {
    if (this.detour !== 'made' || !this.wrong.isOfOwnVersion) return this.stranded;
    return (
      `${this.wrong.first}. The child process started from an older state instead, and --keep does not ` +
      'delete the data for that state; fix how the child process saves or loads snapshots'
    );
  }

  /** A wrong snapshot of another version is no finding once the child runs. But its own `load` may be at fault. */
  get remark(): string | undefined {
    if (this.detour !== 'made' || this.wrong.isOfOwnVersion) return undefined;
    return (
      `${this.wrong.first}. That snapshot was skipped. seq replay --from-snapshot shows whether this build can ` +
      'load its own snapshots'
    );
  }

  /** While all snapshots of this build may be wrong: the height from which it has got the right state. */
  get provenHeight(): Height | undefined {
    if (this.detour === 'failed' || !this.wrong.isOfOwnVersion) return undefined;
    return this.offered === undefined ? 0 : heightOfSnapshot(this.offered.id);
  }

  get isStranded(): boolean {
    return this.stranded !== undefined;
  }

  isPassedOver(id: string): boolean {
    const height = heightOfSnapshot(id);
    const isEarly = height === this.unproven && height > this.parts.commits.pipeline.height;
    return isEarly || this.unusable.has(id) || this.isWrong(id);
  }

  isWrong(id: string): boolean {
    return this.detour !== 'failed' && this.wrong.has(id);
  }

  /** A child has said hello. */
  greeted(version: string | undefined): void {
    this.stop();
    this.unusable.offeredTo(version);
    this.wrong.offeredTo(version);
    if (this.wrong.first === undefined) this.detour = undefined;
  }

  async choose(ended: AbortSignal): Promise<Choice> {
    const choice = await this.search(ended);
    if (choice.offer !== undefined) this.parts.states.history?.offered(choice.offer);
    return choice;
  }

  /** The child has opened the lane, so an earlier failure to load this snapshot had another cause. */
  loaded(): void {
    if (this.offered !== undefined) this.unusable.loaded(this.offered.id);
  }

  /** The child has got nowhere with what it was offered. */
  passOver(how: 'declined' | 'died'): void {
    const { store } = this.options;
    if (this.offered !== undefined) {
      const told = this.unusable.failed(this.offered.id, how);
      if (told !== undefined) this.tell(this.offered.id, told);
      return;
    }
    if (this.unusable.first !== undefined && store.first() > 1)
      this.stranded =
        `${this.unusable.first}, no other snapshot is usable, ` + `and the blocks below ${store.first()} are trimmed`;
    // The fault may not have been in the snapshots, and may pass. So all of them are tried again.
    this.unusable.forget();
  }

  /** A child that may have got its wrong state from its snapshot begins again without that one. */
  standingChanged(): void {
    const { child, states } = this.parts;
    const { history } = states;
    const { offered, detour } = this;
    if (history?.rewrite === undefined || child.toldHeight === null) return;
    if (detour === 'failed' || (history.lacksSnapshot && child.takesSnapshots)) {
      this.searchLater();
    } else if (history.suspectsSnapshot && offered !== undefined) {
      this.tell(offered.id, this.wrong.add(offered.id, offered.version, history.rewrite));
      this.detour = 'trying';
      child.reopen('the snapshot that the child process loaded produced a wrong application state');
    }
  }

  /** The child is ready. */
  caughtUp(): void {
    this.stranded = undefined;
  }

  /** The child's state is sound. True when it has just got there past a wrong snapshot. */
  endDetour(): boolean {
    if (this.detour !== 'trying') return false;
    this.detour = 'made';
    this.wrong.outlived();
    return true;
  }

  stop(): void {
    this.cancelSearch?.();
  }

  private get lacksSnapshot(): boolean {
    return this.parts.states.history?.lacksSnapshot === true;
  }

  private async search(ended: AbortSignal): Promise<Choice> {
    const { store } = this.options;
    const { version } = this.parts.child;
    if (this.fetch.isWanted || this.lacksSnapshot) await this.fetch.newest(version, store.first(), ended);
    const own = await this.newestSound(ended);
    // Without a snapshot the child needs blocks that this store no longer has.
    if (own.offer !== undefined || ended.aborted || store.first() === 1) return own;
    await this.fetch.newest(version, store.first(), ended);
    const fetched = await this.newestSound(ended);
    if (fetched.offer !== undefined || ended.aborted) return fetched;
    const first = await this.lower.search(this.fetch.peers);
    if (first < store.first()) await this.fetch.newest(version, first, ended);
    const older = first < store.first() ? await this.newestSound(ended, first) : fetched;
    if (older.offer !== undefined || ended.aborted || first === 1 || this.wrong.first === undefined) return older;
    // Nothing else serves. So the child stays on that state, which `status` explains and an operator may trust.
    this.detour = 'failed';
    return this.newestSound(ended);
  }

  /** A peer may come back with older blocks, or take a sound snapshot. */
  private searchLater(): void {
    let isCancelled = false;
    const search = async (): Promise<void> => {
      const isFound = await this.hasOtherStart().catch(() => false);
      if (isCancelled) return;
      if (!isFound) return this.searchLater();
      if (this.detour === 'failed') this.detour = 'trying';
      this.parts.child.reopen(
        'the child process is now able to start from another snapshot, or by replaying the chain',
      );
    };
    this.stop();
    const cancel = this.options.clock.after(SEARCH_MS, () => void search());
    this.cancelSearch = (): void => {
      isCancelled = true;
      cancel();
    };
  }

  private async hasOtherStart(): Promise<boolean> {
    if (this.detour !== 'failed') return this.lacksSnapshot && this.fetch.hasFrom(this.options.store.first() - 1);
    const isBad = (id: string): boolean => this.unusable.has(id) || this.wrong.has(id);
    const first = await this.lower.search(this.fetch.peers);
    const below = (await this.ports.folder.held()).filter(
      (id) => heightOfSnapshot(id) + 1 < this.options.store.first(),
    );
    if (first === 1 || below.some((id) => !isBad(id) && heightOfSnapshot(id) + 1 >= first)) return true;
    return this.fetch.hasFrom(first - 1, isBad);
  }

  /** `first`: the lowest block that the child can get, where that is below the store. */
  private async newestSound(ended: AbortSignal, first: Height = Infinity): Promise<Choice> {
    const { folder } = this.ports;
    const held = (await folder.held()).filter((id) => !this.isPassedOver(id));
    this.offered = undefined;
    for (const [index, id] of held.entries()) {
      const offer = await this.sound(id, first, ended).catch(async (error: unknown) => {
        // What a later release wrote stays as it is. After any other error nobody knows that the snapshot is bad.
        const { code } = error as Partial<SeqError>;
        if (code !== 'SNAPSHOT_DAMAGED' && code !== 'FORMAT_NEWER') throw error;
        this.warn(error);
        if (code === 'SNAPSHOT_DAMAGED') await folder.setAside(id);
      });
      if (ended.aborted) break;
      if (!offer) continue;
      this.offered = { id, version: offer.version };
      this.options.emit({ type: 'snapshot', state: 'offered', height: offer.height, why: offer.path });
      return { offer, heights: held.slice(index).map(heightOfSnapshot) };
    }
    return { offer: undefined, heights: [] };
  }

  /** Undefined: its block is not to be had, the blocks after it are trimmed, or the child has ended. */
  private async sound(id: string, first: Height, ended: AbortSignal): Promise<SnapshotOffer | undefined> {
    const { store } = this.options;
    const { folder, turns } = this.ports;
    const manifest = await turns.disk(() => folder.prove(id));
    const { height, version, state, trustedFrom } = manifest;
    if (!(await this.awaitBlocks(height, ended))) return undefined;
    if (ended.aborted || height + 1 < Math.min(first, store.first())) return undefined;
    const hash = height + 1 < store.first() ? await this.lower.hashAt(height) : hashAt(store, height);
    if (hash === manifest.hash)
      return { height, path: folder.pathOf(id), bytes: bytesOf(manifest), version, state, trustedFrom };
    this.fetch.reject(id);
    throw snapshotDamaged(
      id,
      `the snapshot's block ${height} is not in this chain, because a recovery has discarded blocks ` + 'since',
    );
  }

  /**
   * The blocks of a fetched snapshot may still be on their way. False: the nodes do not prove their newest block, as
   * after a change of the settings. Only the next leader will, and this sequencer may be the only one that can lead.
   */
  private async awaitBlocks(height: Height, ended: AbortSignal): Promise<boolean> {
    const { clock } = this.options;
    const { commits, clusterState } = this.parts;
    if (commits.pipeline.height < height) await this.fetch.awaitBlocks(height, ended);
    let since = clock.now();
    while (commits.pipeline.height < height && clusterState.height >= height && !ended.aborted) {
      if (clusterState.leader !== null || commits.pipeline.height + 1 < clusterState.height) since = clock.now();
      if (clock.now() - since >= LAST_BLOCK_MS) {
        this.unproven = height;
        return false;
      }
      await pause(clock, TIMES.turnMs, ended);
    }
    return true;
  }

  private tell(id: string, what: string): void {
    const reason = `${what}; falling back to an older snapshot, a peer's snapshot, or a replay of the chain`;
    this.options.emit({ type: 'alarm', code: 'SNAPSHOT_FAILED', reason, height: heightOfSnapshot(id) });
  }
}

/** Also of the block just below the store. */
export function hashAt(store: Pick<ChainStore, 'header'>, height: Height): Hash | undefined {
  return store.header(height)?.hash ?? store.header(height + 1)?.parent;
}
