// The other sequencers whose stores may have the blocks of a backfill. The store keeps the list, because the nodes lose
// theirs in a power cut, and drop a sequencer a day after its last heartbeat.
import { isForgotten } from '../../format/heartbeat/final-record.js';
import { factOf, feedOf, isOrder } from '../../format/heartbeat/presence.js';
import type { ChainStore } from '../../ports/ports.js';
import type { NodeView, Presence } from '../../protocol/types.js';

const MAX_SEQUENCERS = 256;
/** The first line of the saved list. */
const HEADER = { complete: 'complete', partial: 'partial' };

export interface KnownSequencer {
  id: string;
  /** Where it last served its blocks. Empty if that is unknown, or if another sequencer has taken the address. */
  url: string;
  /**
   * - `source`: its last heartbeat showed older blocks than this store has, or a way to get them.
   * - `other`: it showed none, or was never seen running.
   * - `lost`: the operator has declared its store lost, and it has not run since.
   */
  kind: 'source' | 'other' | 'lost';
  /** The latest one that this process has read. */
  heartbeat?: Presence | undefined;
  /** As of the last probe. The nodes list a `stopped` one, but not an `unlisted` one. */
  state: 'running' | 'stopped' | 'unlisted';
}

export class KnownSequencers {
  /** False if a sequencer may be missing, as when the stored backfill has no list of them. */
  isComplete: boolean;
  private readonly known = new Map<string, KnownSequencer>();
  private saved: string;

  constructor(
    private readonly own: { id: string; url: string },
    private readonly store: Pick<ChainStore, 'first' | 'backfill' | 'savedLog' | 'saveLog'>,
  ) {
    const isResumed = store.backfill?.state !== undefined;
    this.saved = isResumed ? (store.savedLog?.('sources') ?? '') : '';
    this.isComplete = !isResumed || this.saved.split('\n')[0] === HEADER.complete;
    for (const [, id = '', kind, url = ''] of this.saved.matchAll(/^(\S+) (source|other|lost) (\S*)$/gm))
      this.known.set(id, { id, url, kind: kind as KnownSequencer['kind'], state: 'unlisted' });
  }

  get all(): KnownSequencer[] {
    return [...this.known.values()];
  }

  /** `views` are those of admitted nodes, and not empty. */
  learn(views: readonly NodeView[]): void {
    const heartbeats = views.flatMap(({ sequencers }) => sequencers);
    const listed = new Set([...heartbeats, ...views.flatMap(({ absent = [] }) => absent)].map(({ id }) => id));
    for (const id of listed) this.add(id);
    for (const one of this.known.values()) {
      const [heartbeat] = heartbeats.filter(({ id }) => id === one.id).sort(newestFirst);
      one.state = heartbeat ? 'running' : listed.has(one.id) ? 'stopped' : 'unlisted';
      if (heartbeat) Object.assign(one, { heartbeat, url: feedOf(heartbeat), kind: this.kindOf(heartbeat) });
      else if (isForgotten(views, one.id)) one.kind = 'lost';
    }
    const taken = new Set([this.own.url, ...heartbeats.map(feedOf)]);
    for (const one of this.known.values()) if (one.state !== 'running' && taken.has(one.url)) one.url = '';
    if (this.store.backfill?.state !== undefined) this.save();
  }

  /** The next backfill of this store begins with an empty list. */
  clear(): void {
    this.known.clear();
    this.isComplete = true;
    this.saved = '';
    this.store.saveLog?.('sources', '');
  }

  private add(id: string): void {
    if (id === this.own.id || isOrder({ id }) || this.known.has(id)) return;
    if (this.known.size >= MAX_SEQUENCERS) {
      const dropped = this.all.find(({ state }) => state === 'unlisted');
      if (dropped) this.known.delete(dropped.id);
      this.isComplete = false;
    }
    this.known.set(id, { id, url: '', kind: 'other', state: 'unlisted' });
  }

  private kindOf(heartbeat: Presence): KnownSequencer['kind'] {
    const first = this.store.backfill?.state === undefined ? Infinity : this.store.first();
    const lowest = factOf(heartbeat, 'backfillTo') ?? factOf(heartbeat, 'firstHeight') ?? 1;
    return lowest < first || factOf(heartbeat, 'backupRange') !== undefined ? 'source' : 'other';
  }

  private save(): void {
    const lines = this.all.map(({ id, kind, url }) => `${id} ${kind} ${url}`);
    const text = [this.isComplete ? HEADER.complete : HEADER.partial, ...lines].join('\n');
    if (text !== this.saved) this.store.saveLog?.('sources', text);
    this.saved = text;
  }
}

/** A node may have missed the latest heartbeats of a sequencer. */
function newestFirst(a: Presence, b: Presence): number {
  return (factOf(b, 'seenAtMs') ?? 0) - (factOf(a, 'seenAtMs') ?? 0);
}
