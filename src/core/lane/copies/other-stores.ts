// What a sequencer knows of the other stores of its lane, from their heartbeats, and which blocks therefore have a
// second copy (I20, docs/PROTOCOL.md section 6). A store whose height is unknown counts as empty. Pure.
import { isForgotten } from '../../format/heartbeat/final-record.js';
import { factOf, isOrder, runsManyLanes } from '../../format/heartbeat/presence.js';
import type { Height, NodeView, Presence } from '../../protocol/types.js';

/** The nodes list a sequencer for this long after its last heartbeat. */
const LISTED_MS = 86_400_000;
/** The saved list of running sequencers changes at most this often. */
const SAVED_TIME_STEP_MS = 3_600_000;

export interface OtherStore {
  id: string;
  /** It has synced at least this height. */
  height: Height;
  /** It is no copy of the blocks up to here. Absent if its own `--keep` is the reason. */
  lacksTo?: Height | undefined;
  /** `stranded`: it runs, but the nodes have trimmed the next block that it needs, or its store was deleted. */
  state: 'ready' | 'following' | 'stranded' | 'stopped';
  /** When it last ran, by the clock of a node. */
  seenAtMs: number;
  /** Identifies the backup that it could read when it was last seen. */
  backupId: string | undefined;
  /** Its backup had the blocks up to here when it was last seen. Absent if it writes none. */
  backupTo?: Height | undefined;
  isFleet: boolean;
}

/** Tells which ids are not those of a peer any more. */
export interface PeerIds {
  /** The ids under which this store has run before. */
  formerIds: readonly string[];
  /** Whether the store of this sequencer was forgotten, so that nobody expects it back. */
  isRetired(id: string): boolean;
}

export class OtherStores {
  /** `listedBy`: the incarnations of the nodes that have listed it. */
  private readonly known = new Map<string, { store: OtherStore; listedBy: string[]; isUnlisted?: true }>();

  /** With `awaitsBackupWriters`, only a sequencer with a backup takes the place of one that had a backup. */
  constructor(
    private readonly ownId: string,
    private readonly formerIds: readonly string[] = [],
    private readonly options = { awaitsBackupWriters: false },
  ) {}

  /** The stopped sequencers that the nodes no longer list. */
  get unlistedIds(): string[] {
    return [...this.known.values()].flatMap(({ store, isUnlisted }) => (isUnlisted ? store.id : []));
  }

  get all(): OtherStore[] {
    return [...this.known.values()].map(({ store }) => store);
  }

  /** The stopped sequencers, one per line. Their heights are left out, because a store may be replaced meanwhile. */
  stoppedText(): string {
    const stopped = [...this.known.values()].filter(({ store }) => store.state === 'stopped');
    return stopped.map(({ store, listedBy }) => lineOf(store, listedBy)).join('\n');
  }

  /** The sequencers that have a backup, in the format of `stoppedText`. */
  backupWritersText(): string {
    const writers = [...this.known.values()].filter(({ store }) => store.backupTo !== undefined);
    return writers
      .map(({ store, listedBy }) =>
        lineOf({ ...store, seenAtMs: store.seenAtMs - (store.seenAtMs % SAVED_TIME_STEP_MS) }, listedBy),
      )
      .join('\n');
  }

  /** Takes such a text of an earlier process. A line that does not parse is ignored. */
  restore(text: string, backup: Pick<OtherStore, 'backupTo'> = {}): void {
    for (const [, id = '', seenAtMs, fleet, listedBy = ''] of text.matchAll(/^(\S+) (\d+) ([01]) (.+)$/gm)) {
      const store = { id, height: 0, seenAtMs: Number(seenAtMs), backupId: undefined, isFleet: fleet === '1' };
      if (id !== this.ownId)
        this.known.set(id, { store: { ...store, ...backup, state: 'stopped' }, listedBy: listedBy.split(' ') });
    }
  }

  /** `views` are those of a quorum of admitted nodes. */
  learn(views: readonly NodeView[]): void {
    const incarnationOf = ({ node, incarnation }: NodeView): string => `${node}/${incarnation}`;
    const idsOf = ({ sequencers, absent = [] }: NodeView): string[] => [...sequencers, ...absent].map(({ id }) => id);
    const nowMs = Math.max(...views.map(({ timeMs }) => timeMs));
    const standbys = views
      .flatMap(({ sequencers }) => sequencers)
      .filter((one) => one.id !== this.ownId && !isOrder(one));
    for (const id of new Set([...views.flatMap(idsOf), ...this.known.keys()])) {
      if (id === this.ownId || isOrder({ id })) continue;
      const before = this.known.get(id);
      const listedBy = views.filter((view) => idsOf(view).includes(id)).map(incarnationOf);
      const hasHeartbeat = views.some(({ sequencers }) => sequencers.some((one) => one.id === id));
      if (!hasHeartbeat && isForgotten(views, id)) this.known.delete(id);
      else if (listedBy.length > 0) this.known.set(id, { store: storeIn(views, id, before?.store, nowMs), listedBy });
      else if (before !== undefined) {
        // A node that was restarted has lost its list, which does not mean that the sequencer has left.
        const wasRemoved = views.some((view) => before.listedBy.includes(incarnationOf(view)));
        const hasExpired = nowMs - before.store.seenAtMs > LISTED_MS;
        // Only a process of a fleet withdraws from a lane. Any other standby is expected until one takes its place.
        const hasLeft = wasRemoved && !hasExpired && before.store.isFleet;
        const needsBackup = this.options.awaitsBackupWriters && before.store.backupTo !== undefined;
        const hasSuccessor = standbys.some((one) => !needsBackup || backupToOf(one) !== undefined);
        const isReplaced = (wasRemoved || hasExpired) && (hasSuccessor || this.formerIds.includes(id));
        if (hasLeft || isReplaced) this.known.delete(id);
        else this.known.set(id, { ...before, store: { ...before.store, state: 'stopped' }, isUnlisted: true });
      }
    }
  }
}

function lineOf({ id, seenAtMs, isFleet }: OtherStore, listedBy: readonly string[]): string {
  return [id, seenAtMs, Number(isFleet), ...listedBy].join(' ');
}

/** A backup has no range before its first round. */
function backupToOf(record: Presence): Height | undefined {
  return factOf(record, 'backupRange')?.to ?? (factOf(record, 'backupLagMs') === undefined ? undefined : 0);
}

function storeIn(views: readonly NodeView[], id: string, before: OtherStore | undefined, nowMs: number): OtherStore {
  const records = views.flatMap(({ sequencers }) => sequencers.filter((one) => one.id === id));
  // A node may have missed the heartbeats since the store was replaced by an empty one.
  const startOf = (one: Presence): number => factOf(one, 'startedAtMs') ?? 0;
  const [record] = records.sort((a, b) => startOf(b) - startOf(a) || b.height - a.height);
  if (record !== undefined) {
    const state = stateOf(record);
    const backupId = factOf(record, 'backupId');
    const hasBackfill = factOf(record, 'backfillTo') !== undefined || factOf(record, 'backfillSuspended') === true;
    const isTrimmed = factOf(record, 'keep') !== undefined && !hasBackfill;
    const lacksTo = isTrimmed ? undefined : (factOf(record, 'firstHeight') ?? 1) - 1;
    const height = wouldBeLost(record) ? 0 : record.height;
    const backupTo = backupToOf(record);
    return { id, height, lacksTo, state, seenAtMs: nowMs, backupId, backupTo, isFleet: runsManyLanes(record) };
  }
  const entries = views.flatMap(({ absent = [] }) => absent.filter((one) => one.id === id));
  const { seenAtMs, lanes } = entries.sort((a, b) => b.seenAtMs - a.seenAtMs)[0]!;
  const { height = 0, lacksTo, backupId, backupTo } = before ?? {};
  return { id, height, lacksTo, state: 'stopped', seenAtMs, backupId, backupTo, isFleet: lanes === 'many' };
}

/** The store would not outlast its process or its host. */
function wouldBeLost(record: Presence): boolean {
  return factOf(record, 'storeDeleted') === true || factOf(record, 'storeVolatile') === true;
}

function stateOf(record: Presence): OtherStore['state'] {
  if (record.role === 'stopping') return 'stopped';
  if (factOf(record, 'margin') === 'outside' || wouldBeLost(record)) return 'stranded';
  return factOf(record, 'ready') === true ? 'ready' : 'following';
}

export function isFollowing({ state }: OtherStore): boolean {
  return state === 'ready' || state === 'following';
}

/** Both are Infinity where no second copy is expected. */
export interface Coverage {
  /** Another store or the backup has the blocks up to here. */
  copiedTo: Height;
  /** A standby could take over without the nodes' blocks up to here. It is at most `copiedTo`. */
  releasableTo: Height;
}

export function coverageOf(
  stores: readonly OtherStore[],
  backup: { id: string | undefined; savedTo: Height } | undefined,
): Coverage {
  const savedTo = backup?.savedTo ?? (stores.length === 0 ? Infinity : 0);
  if (stores.length === 0) return { copiedTo: savedTo, releasableTo: savedTo };
  // A standby that is catching up from the nodes is not pushed to the slower backup.
  const readsBackup = backup?.id !== undefined && stores.some((one) => one.backupId === backup.id && !isFollowing(one));
  const storedTo = Math.max(...stores.map(({ height }) => height));
  const copiedTo = Math.max(storedTo, savedTo);
  return { copiedTo, releasableTo: readsBackup ? copiedTo : storedTo };
}
