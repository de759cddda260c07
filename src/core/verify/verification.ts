// `seq verify`: reads each lane on the nodes and in the stores, then the backups, and then compares the copies. Blocks
// leave the nodes for the stores and the stores for the backup, so in this order trimming cannot open a false gap.
import type { BackupTarget, Watcher } from '../backup/target.js';
import { mapConcurrently } from '../base/concurrency.js';
import { SeqError } from '../errors/errors.js';
import { advice, blank, seq } from '../errors/steps.js';
import type { Assignment } from '../fleet/groups.js';
import type { VerifyOptions } from '../inspect/stream/verify.js';
import type { ClusterView } from '../inspect/view/cluster-view.js';
import { formatHeightRange } from '../inspect/view/text/words.js';
import type { Height } from '../protocol/types.js';
import { verifyBackupCopies, type ExpectedLane } from './backup-copies.js';
import { backupWriters, expectedReach, type BackupWriter } from './backup-writers.js';
import { emptyCopy, isDamaged, isUnchecked, problemOf, type LaneCopy, type Location } from './lane-copy.js';
import { NODES, verifyNodes, type NodeCopy } from './node-copy.js';
import { checkOneChain } from './one-chain.js';
import { hasStopped, type RunningStores } from './running-stores.js';
import type { StoppedStore } from './stopped-stores.js';
import { notChecked, verifyStore, type BlockCounter } from './store-copy.js';

export const LANES_AT_ONCE = 8;

export interface LaneToVerify extends Omit<VerifyOptions, 'progress'> {
  lane: string;
  /** Its entry in the registry, if it has one. */
  assignment?: Assignment | undefined;
}

interface ReadLane {
  lane: string;
  /** It was in the registry. */
  isListed: boolean;
  cluster: string;
  nodes?: NodeCopy;
  copies: LaneCopy[];
  backups: BackupWriter[];
  /** The sequencers that have stopped lately, and whose stores were not named. */
  stopped: string[];
}

export interface VerifyReport {
  copies: LaneCopy[];
  warnings: string[];
}

interface BackupOptions {
  /** Recognises this backup in the settings of a sequencer. */
  isTarget(announced: string): boolean;
  /** How far the sequencer of a store directory has noted that it saved a lane to this backup. */
  markedHeight(dir: string, lane: string): Height | undefined;
  coversAll: boolean;
  watcher: Watcher;
}

export class Verification {
  private readonly lanes = new Map<string, ReadLane>();
  /** What belongs to no lane that was read. */
  private readonly others: LaneCopy[] = [];
  /** As the sequencers name them. */
  private readonly readBackups = new Set<string>();

  constructor(
    private readonly running: RunningStores,
    private readonly stopped: readonly StoppedStore[],
    private readonly counter: BlockCounter,
  ) {}

  /** Records a location that could not be opened, or a list of lanes that may be incomplete. */
  addFailure(location: Location, error: unknown): void {
    if (!(error instanceof SeqError)) throw error;
    this.others.push(emptyCopy(location, null, problemOf(error)));
  }

  async readLane({ lane, assignment, ...options }: LaneToVerify): Promise<void> {
    const read: ReadLane = {
      lane,
      isListed: assignment !== undefined,
      cluster: options.expectedCluster ?? '',
      copies: [],
      backups: [],
      stopped: [],
    };
    this.lanes.set(lane, read);
    let view: ClusterView | undefined;
    try {
      ({ copy: read.nodes, view } = await verifyNodes(lane, { ...options, progress: this.streamProgress() }));
      read.copies.push(read.nodes);
      read.cluster = view.cluster;
      read.backups = backupWriters(view);
      read.stopped = [...view.absent, ...view.sequencers.filter(hasStopped)]
        .map(({ id }) => id)
        .filter((id) => !this.stopped.some((one) => one.belongsTo(id)));
    } catch (error) {
      options.signal?.throwIfAborted();
      if (!(error instanceof SeqError)) throw error;
      read.copies.push(emptyCopy(NODES, lane, problemOf(error)));
    }
    const local = this.stopped.filter((store) => store.holds(lane));
    const remote = view ? this.running.sourcesOf(lane, view, assignment) : [];
    const sources = [...remote, ...local.map((store) => store.sourceOf(lane, read.cluster))];
    const copies = await Promise.all(sources.map((source) => verifyStore(lane, source, this.counter)));
    // The directory of a sequencer that cannot be asked stands in for it.
    const isReplaced = (copy: LaneCopy, index: number): boolean =>
      index < remote.length &&
      isUnchecked(copy) &&
      !isDamaged(copy) &&
      local.some((store) => store.belongsTo(copy.location.name));
    read.copies.push(...copies.filter((copy, index) => !isReplaced(copy, index)));
  }

  /** Call it after all lanes were read. */
  async readBackup(target: BackupTarget, options: BackupOptions): Promise<void> {
    const lanes = [...this.lanes.values()].map(({ lane, cluster, nodes, copies, backups }): ExpectedLane => {
      const own = backups.filter((one) => options.isTarget(one.target));
      for (const one of own) this.readBackups.add(one.target);
      const marks = this.stopped.flatMap((store) => {
        const savedTo = options.markedHeight(store.dir, lane);
        // A store of another chain says nothing about this one.
        const isIntact = copies.some((copy) => copy.location.name === store.dir && copy.problems.length === 0);
        const ids = own.map(({ id }) => id).filter((id) => store.belongsTo(id));
        return savedTo !== undefined && isIntact ? { savedTo, ids } : [];
      });
      const heights = copies.flatMap(({ ranges }) => ranges.map(({ to }) => to));
      return { lane, cluster, heights, committed: nodes?.ranges[0]?.to ?? 0, ...expectedReach(own, marks) };
    });
    for (const copy of await verifyBackupCopies(target, { ...options, lanes }))
      ((copy.lane !== null && this.lanes.get(copy.lane)?.copies) || this.others).push(copy);
  }

  listedLanesWithProblems(): string[] {
    const hasProblems = ({ isListed, copies }: ReadLane): boolean =>
      isListed && copies.some(({ problems }) => problems.length > 0);
    return [...this.lanes.values()].filter(hasProblems).map(({ lane }) => lane);
  }

  forget(lane: string): void {
    this.lanes.delete(lane);
  }

  /** `givenBackups`: the targets that the command was asked to read. */
  async finish(givenBackups: readonly string[]): Promise<VerifyReport> {
    const lanes = [...this.lanes.values()].sort((a, b) => (a.lane < b.lane ? -1 : 1));
    const hasFailedBackup = this.others.some((copy) => copy.location.kind === 'backup' && isUnchecked(copy));
    for (const lane of lanes) lane.copies.push(...unreadStore(lane));
    if (!hasFailedBackup) this.addUnreadBackups(lanes, givenBackups);
    await mapConcurrently(lanes, LANES_AT_ONCE, ({ copies, nodes }) => checkOneChain(copies, nodes));
    for (const { dir } of this.stopped.filter((store) => !lanes.some(({ lane }) => store.holds(lane)))) {
      const next = [advice('point --store to a store of these lanes, or leave it out')];
      this.addFailure(
        { kind: 'store', name: dir },
        notChecked('the store was not read', 'it holds none of the lanes', next),
      );
    }
    const copies = [...lanes.flatMap((lane) => lane.copies), ...this.others];
    return { copies, warnings: this.warningsOf(lanes, copies) };
  }

  /** Reports the backup of each lane whose sequencers write one, if none that was read has the lane. */
  private addUnreadBackups(lanes: readonly ReadLane[], givenBackups: readonly string[]): void {
    const unread = lanes.flatMap(({ lane, copies, backups }) => {
      const writer = backups.find(({ target, savedTo }) => savedTo > 0 && !this.readBackups.has(target));
      const isCovered = writer === undefined || copies.some(({ location }) => location.kind === 'backup');
      return isCovered ? [] : { lane, copies, target: writer.target };
    });
    // `--backup` replaces the context's backup, so a step with fewer targets would only report the others next.
    const backup = [...new Set([...givenBackups, ...unread.map(({ target }) => target)])];
    const next = [seq('verify', { backup, store: this.stopped.map(({ dir }) => dir) })];
    const problem = problemOf(notChecked('the backup was not read', 'this command was not given its target', next));
    for (const { lane, copies, target } of unread)
      copies.push(emptyCopy({ kind: 'backup', name: target }, lane, problem));
  }

  private warningsOf(lanes: readonly ReadLane[], copies: readonly LaneCopy[]): string[] {
    const listed = new Set([...copies.map(({ location }) => location.name), ...this.readBackups]);
    const unlisted = (names: string[]): string[] => [...new Set(names)].filter((name) => !listed.has(name));
    return [
      ...unlisted(lanes.flatMap(({ stopped }) => stopped)).map(
        (id) => `${id} is not running, so its store was not checked; --store DIR adds it`,
      ),
      ...unlisted(lanes.flatMap(({ backups }) => backups.map(({ target }) => target))).map(
        (target) => `a sequencer writes its backup to ${target}; if that is another backup, --backup adds it`,
      ),
    ];
  }

  private streamProgress(): VerifyOptions['progress'] {
    let counted = 0;
    return (done, total) => {
      if (counted === 0) this.counter.expect(total);
      this.counter.advance(done - counted);
      counted = done;
    };
  }
}

/** The nodes keep only the newest blocks, so they alone do not answer for a lane whose sequencers are all stopped. */
function unreadStore({ lane, nodes, copies }: ReadLane): LaneCopy[] {
  const trimmedTo = (nodes?.ranges[0]?.from ?? 1) - 1;
  if (trimmedTo === 0 || copies.some(({ location }) => location.kind === 'store')) return [];
  const why = `no sequencer runs, and the nodes no longer have ${formatHeightRange('height', 1, trimmedTo)}`;
  const error = notChecked('no store was read', why, [seq('verify', { store: blank('DIR') })]);
  return [emptyCopy({ kind: 'store', name: '' }, lane, problemOf(error))];
}
