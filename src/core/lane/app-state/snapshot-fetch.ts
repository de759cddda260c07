// Fetches a snapshot for a sequencer that has none: from the peer with the newest one, or else from the backup or an
// old copy in another group. A store that is empty waits for the outcome, because the snapshot decides where its
// chain begins.
import { SeqError } from '../../errors/errors.js';
import { PeerLacksLane } from '../../ports/peer-port.js';
import type { SnapshotManifest, SnapshotPorts, SnapshotSource } from '../../ports/snapshots.js';
import { TIMES } from '../../timings/times.js';
import { decodeManifest, heightOfSnapshot } from '../../format/chain/snapshot.js';
import { pause, settledWithin } from '../../base/pause.js';
import { admittedViews, type ProbeResult } from '../../nodes/probe.js';
import type { Height } from '../../protocol/types.js';
import type { SequencerOptions } from '../options.js';
import type { WrongSnapshots } from './wrong-snapshots.js';

/** So many manifests are read in the search for a version. */
const MOST_MANIFESTS = 16;
/** Old copies are asked after this time. It is generous, because the backup usually has a newer snapshot. */
const BACKUP_SILENCE_MS = 5000;

interface Offered {
  source: SnapshotSource;
  id: string;
  height: Height;
}

interface Search {
  logs: boolean;
  /** Its newest snapshot comes first. */
  version?: string | undefined;
  isBad?: (id: string) => boolean;
}

/** A store that stops waiting for its child must copy the whole chain first, so it waits for a few restarts. */
const MAX_CHILD_FAILURES = 3;

export class SnapshotFetch {
  private childFailures = 0;
  private height: Height = 0;
  /** What the last probe of a quorum showed. */
  private cluster: { head: Height; peers: string[] } | null = null;
  private decided = new AbortController();
  private readonly rejected = new Set<string>();
  /** The version of each snapshot that was looked at after a wrong one. */
  private readonly writers = new Map<string, string | undefined>();

  constructor(
    private readonly options: SequencerOptions,
    private readonly ports: SnapshotPorts,
    private readonly stopping: AbortSignal,
    /** The child cannot use this one. */
    private readonly isUnusable: (id: string) => boolean,
    private readonly wrong: Pick<WrongSnapshots, 'first' | 'mayFetch'>,
  ) {
    // From an old copy's snapshot, the child would have to repeat all the work of the other group.
    if (options.store.head().height > 0 && !options.schedule.isMovingIn?.()) this.decided.abort();
  }

  /** The height of the snapshot whose blocks the store has yet to get. 0: there is none. */
  get awaited(): Height {
    return this.height > this.options.store.head().height ? this.height : 0;
  }

  /** The store is new, is an old copy or cannot go on, and nobody has looked for a snapshot yet. */
  get isWanted(): boolean {
    return !this.decided.signal.aborted;
  }

  /** Those that were named, and those that run. */
  get peers(): string[] {
    const { peers, url } = this.options;
    return [...new Set([...peers, ...(this.cluster?.peers ?? [])])].filter((one) => one !== '' && one !== url);
  }

  /** Resolves when it is known whether the child begins from a snapshot. */
  async outcome(): Promise<void> {
    while (this.isWanted && !this.stopping.aborted) await pause(this.options.clock, TIMES.turnMs, this.decided.signal);
  }

  /** The next child looks for a snapshot again, and the store waits for it. */
  again(): void {
    this.decided = new AbortController();
  }

  onChildFailed(): void {
    if (this.options.store.head().height > 0 || ++this.childFailures >= MAX_CHILD_FAILURES) this.giveUp();
  }

  /** The child has opened the lane or keeps failing, so the store waits no longer. */
  giveUp(): void {
    this.decided.abort();
  }

  probed(seen: ProbeResult, quorum: number): void {
    const views = admittedViews(seen);
    if (views.length < quorum) return;
    const running = views.flatMap((view) => view.sequencers).filter(({ role }) => role !== 'stopping');
    this.cluster = { head: Math.max(...views.map(({ head }) => head)), peers: running.map(({ url }) => url) };
  }

  /** This one is of no use here, whoever has it. */
  reject(id: string): void {
    this.rejected.add(id);
    if (this.height === heightOfSnapshot(id)) this.height = 0;
  }

  /** Lets an empty store begin behind the snapshot at this height. Resolves when the nodes have shown their head. */
  async awaitBlocks(height: Height, ended: AbortSignal): Promise<void> {
    await this.probe(ended);
    if (height > (this.cluster?.head ?? 0)) return;
    this.height = height;
    this.decided.abort();
  }

  /**
   * Installs the newest snapshot that can be had, if it is newer than the own ones. One of the child's `version` comes
   * first: an empty store begins behind the snapshot, and cannot go back when the child declines it. It logs what went
   * wrong. `first`: the lowest block that the child can get.
   */
  async newest(version: string | undefined, first: Height, ended: AbortSignal): Promise<void> {
    const { emit } = this.options;
    const { folder, turns } = this.ports;
    await this.probe(ended);
    for await (const { source, id, height } of this.offered(first - 1, ended, { logs: true, version })) {
      try {
        emit({ type: 'snapshot', state: 'fetching', height, why: `from ${source.name}` });
        return await turns.disk(() => folder.install(source, id));
      } catch (error) {
        if (ended.aborted) return;
        this.warn(source.name, error);
      }
    }
  }

  /** Somebody has a snapshot at this height or above, and above its own ones. */
  async hasFrom(lowest: Height, isBad = this.isUnusable): Promise<boolean> {
    const { done } = await this.offered(lowest, this.stopping, { logs: false, isBad }).next();
    return done !== true;
  }

  private async probe(ended: AbortSignal): Promise<void> {
    while (this.cluster === null && !ended.aborted) await pause(this.options.clock, TIMES.turnMs, ended);
  }

  /** Those of the peers, the newest first. The backup, and then old copies, are listed only when those fail. */
  private async *offered(
    lowest: Height,
    ended: AbortSignal,
    { logs, version, isBad = this.isUnusable }: Search,
  ): AsyncGenerator<Offered> {
    const { peer, backup, folder } = this.ports;
    if (this.cluster === null || this.cluster.head === 0) return;
    const own = heightOfSnapshot((await folder.held()).find((id) => !isBad(id)) ?? '0');
    const failed = (name: string) => (error: unknown) => (logs && !ended.aborted ? this.warn(name, error) : undefined);
    const listed = async (source: SnapshotSource | undefined, onError = failed) =>
      ((await source?.list().catch(onError(source.name))) ?? [])
        .map((id) => ({ source: source!, id, height: heightOfSnapshot(id) }))
        .filter(({ id, height }) => height > own && height >= lowest && !this.rejected.has(id) && !isBad(id));
    const listedAt = async (urls: readonly string[], onError = failed): Promise<Offered[]> =>
      (await Promise.all(urls.map((one) => listed(peer(one, ended), onError))))
        .flat()
        .sort((a, b) => b.height - a.height);
    const { peers } = this;
    yield* this.worthFetching(await ownFirst(await listedAt(peers), version));
    if (ended.aborted) return;
    const inBackup = (async () => ownFirst(await listed(await backup?.().catch(failed('the backup'))), version))();
    const inTime = await settledWithin(this.options.clock, BACKUP_SILENCE_MS, inBackup);
    yield* this.worthFetching(inTime ?? []);
    if (ended.aborted) return;
    const others = this.options.schedule
      .fleetUrls?.()
      .filter((one) => one !== this.options.url && !peers.includes(one));
    // Most processes never ran the lane, so their failures are not logged.
    yield* this.worthFetching(await ownFirst(await listedAt(others ?? [], () => () => undefined), version));
    if (inTime === undefined && !ended.aborted) yield* this.worthFetching(await inBackup);
  }

  /** Without those of a version whose snapshots keep giving a wrong state. */
  private async *worthFetching(offered: Offered[]): AsyncGenerator<Offered> {
    const { wrong, writers } = this;
    for (const one of offered) {
      if (wrong.first !== undefined && !writers.has(one.id)) {
        const manifest = await manifestOf(one);
        if (manifest !== undefined) writers.set(one.id, manifest.version);
      }
      if (!writers.has(one.id) || wrong.mayFetch(writers.get(one.id))) yield one;
    }
  }

  private warn(source: string, error: unknown): undefined {
    // A `--peer` may belong to another group.
    if (error instanceof PeerLacksLane) return;
    const known = error instanceof SeqError ? error : undefined;
    const reason = `no snapshot came from ${source}: ${(error as Error).message}${known ? `: ${known.why}` : ''}`;
    this.options.emit({ type: 'alarm', code: known?.code ?? 'SNAPSHOT_FAILED', reason });
  }
}

/** Undefined: it cannot be read. What is wrong with it is told when the snapshot is fetched. */
function manifestOf({ source, id }: Offered): Promise<SnapshotManifest | undefined> {
  return source
    .manifest(id)
    .then((bytes) => decodeManifest(id, bytes))
    .catch(() => undefined);
}

/** Moves the newest snapshot of this version to the front. */
async function ownFirst(offered: Offered[], version: string | undefined): Promise<Offered[]> {
  if (version === undefined || offered.length < 2) return offered;
  const failed = new Set<SnapshotSource>();
  for (const one of offered.slice(0, MOST_MANIFESTS)) {
    if (failed.has(one.source)) continue;
    const manifest = await manifestOf(one);
    if (manifest === undefined) failed.add(one.source);
    if (manifest?.version === version) return [one, ...offered.filter((other) => other !== one)];
  }
  return offered;
}
