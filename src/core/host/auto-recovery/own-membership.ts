// This store's place on the roster (docs/PROTOCOL.md section 8): its identity, and what it has synced of the others.
// Invariant: `now` changes only after the store has synced it, so that no post says more than survives a power cut.
import { formatNewer } from '../../format/versions/newer.js';
import { headsOf } from '../../change/recovery/automatic-recovery.js';
import { parseInherited, parsePost, postText } from '../../format/node-records/roster-text.js';
import { absentStores, describeRosterStore, type RosterReading } from '../../nodes/records/roster-heartbeats.js';
import type { Random } from '../../ports/ports.js';
import {
  EMPTY_ROSTER,
  hasJoined,
  isMember,
  leaving,
  merged,
  seatsIn,
  withSeats,
  type Membership,
  type Roster,
  type Seat,
} from '../../protocol/roster.js';
import type { RosterStore } from '../ports.js';

const ID_BYTES = 6;

export class OwnMembership {
  /** A write of the roster is waiting for the disk. */
  isSyncing = false;
  /** The store had the mark of `seq store forget` when the process started. */
  readonly wasForgotten: boolean;
  private synced: Membership;
  /** False until the store has a record of its present identity. */
  private isStored: boolean;
  /** By lane: the head that the store had when it took its identity. */
  inherited: ReadonlyMap<string, number>;

  /** `cluster`: its id. Throws FORMAT_NEWER. */
  constructor(
    private readonly cluster: string,
    private readonly store: RosterStore,
    private readonly who: { name: string; host: string; random: Random },
  ) {
    const record = store.read();
    const said = record === undefined ? null : parsePost(record.text);
    if (said === 'newer')
      throw formatNewer(
        `the list of stores for automatic recovery in the store ${store.dir} was written by a newer seq`,
      );
    const kept = said?.cluster === cluster ? said.post : null;
    const { id, joined, round, roster } = kept ?? { id: '', joined: false, round: 0, roster: EMPTY_ROSTER };
    // A copy lacks what the original has acknowledged since, so it cannot speak for it.
    this.isStored = kept !== null && !record!.isCopy;
    this.inherited = parseInherited(record?.text ?? '');
    this.synced = this.isStored ? { id, joined, round, roster } : this.newcomer({ round, roster });
    this.wasForgotten = this.isStored && store.isForgotten?.(id) === true;
    // As if it had read this on the nodes. It then takes a new identity, and a newcomer cannot recover alone.
    if (this.wasForgotten) this.synced = leaving(this.synced, new Map());
  }

  get now(): Membership {
    return this.synced;
  }

  /** It is on no roster: it is new, a copy, or gone. */
  get isOutside(): boolean {
    return !this.isStored || this.synced.roster.gone.has(this.synced.id);
  }

  /** Takes an identity. From its first post on, every recovery waits for it. */
  async enter(): Promise<void> {
    const folder = this.store.folder();
    this.inherited = new Map([...headsOf(folder, folder.lanes)].map(([lane, { height }]) => [lane, height]));
    await this.keep(this.isStored ? this.newcomer(this.synced) : this.synced);
  }

  /** Takes in what the others have posted, and `more`. True when there is something new to post. */
  async learn(seen: RosterReading, more: readonly Partial<Roster>[], round: number): Promise<boolean> {
    const before = this.synced;
    const others = seen.posts.filter(({ id }) => id !== before.id);
    const roster = withSeats(more.reduce<Roster>(merged, merged(before.roster, seen.roster)), seatsIn(others));
    const next: Membership = {
      ...before,
      roster,
      joined: isMember(before, roster),
      round: Math.max(before.round, round),
    };
    if (!next.joined && !roster.gone.has(next.id) && seen.trouble === '')
      next.joined = hasJoined(next, seen.posts, seen.founding);
    if (roster === before.roster && next.joined === before.joined && next.round === before.round) return false;
    await this.keep(next);
    return true;
  }

  /** Records that the store has moved, or that its sequencer has another id. */
  async updateSeat(): Promise<void> {
    const roster = withSeats(this.synced.roster, [[this.synced.id, this.seat]]);
    if (roster !== this.synced.roster) await this.keep({ ...this.synced, roster });
  }

  async keep(next: Membership): Promise<void> {
    this.isSyncing = true;
    try {
      await this.store.write(postText(this.cluster, next, this.inherited));
    } finally {
      this.isSyncing = false;
    }
    this.synced = next;
    this.isStored = true;
  }

  /** For a store that has not joined: what it waits for, and what an operator can do. */
  whyNotJoined(seen: RosterReading): string {
    const { id, roster } = this.synced;
    const absent = absentStores({ roster, posts: seen.posts }).filter((one) => one.id !== id);
    const waits = 'its store is not registered for automatic recovery yet';
    const forget = `seq store forget ${absent.map((one) => one.id).join(' ')}`;
    if (absent.length > 0 && absent.every(({ name }) => name === this.who.name))
      return (
        `${waits}; run ${forget} if it replaces ${absent.map(describeRosterStore).join(' and ')} for good; ` +
        'otherwise start this sequencer with that store'
      );
    if (absent.length > 0)
      return (
        `${waits}; start the sequencer with ${absent.map(describeRosterStore).join(', or ')}; ` +
        `only if that store is permanently lost, run ${forget}`
      );
    if (seen.founding || seen.posts.some((post) => isMember(post, roster))) return waits;
    return (
      `${waits}, and the nodes know of no registered store; start a sequencer that has one, or if none ` +
      'is left, run seq cluster set --auto-recover on'
    );
  }

  private get seat(): Seat {
    return { name: this.who.name, host: this.who.host, dir: this.store.dir };
  }

  private newcomer({ round, roster }: Pick<Membership, 'round' | 'roster'>): Membership {
    const id = this.who.random.hex(ID_BYTES);
    const stores = new Map([[id, this.seat]]);
    return { id, joined: false, round, roster: merged(roster, { stores }) };
  }
}
