// The stores that the nodes know of, besides those that the operator gives (docs/PROTOCOL.md section 8). A plan must
// see what each of them holds, also where its sequencer has given its lanes up, or could not open them. It is asked
// over HTTP, or read from this machine's disk, or else its posted head stands for it.
import { liveProcesses } from '../../fleet/processes.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { parsePost } from '../../format/node-records/roster-text.js';
import type { RosterReading } from '../../nodes/records/roster-heartbeats.js';
import type { Head, Seat } from '../../protocol/roster.js';
import { MAX_NUMBER, type Presence } from '../../protocol/types.js';
import { findLane, memberViews, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import type { Retention, RosterEvidence, StoreEvidence } from './evidence.js';
import type { LocalStoreFolder } from './read-store.js';

export interface KnownStore {
  /** Its `dir` is empty if the roster does not record it. */
  seat: Seat & { isRunning: boolean };
  /** Of its sequencer; empty when that has none. */
  url: string;
  /** Its identity on the roster. */
  id?: string | undefined;
  /** What it has posted of the lanes that it calls lost. */
  posted?: { lanes: readonly string[]; heads: ReadonlyMap<string, Head> } | undefined;
  /** For a process of a fleet: whether its pattern fits this lane. */
  fits?: ((lane: string) => boolean) | undefined;
  group?: string | undefined;
  retention?: Retention | undefined;
  /** It runs on this machine, and was opened for reading. */
  folder?: LocalStoreFolder | undefined;
}

/** Opens the store at a seat, if that is on this machine and can be read. The caller of the recovery closes it. */
export type ReadHere = (seat: Seat) => LocalStoreFolder | undefined;

/** The stores of the roster that have posted, and those of a fleet's processes. */
export async function knownStores(access: LaneAccess, seen: RosterReading, readHere: ReadHere): Promise<KnownStore[]> {
  const posting = seen.posts.flatMap(({ id, isLive, hasStopped, lost, heads, ...post }): KnownStore[] => {
    const seat = seen.roster.stores.get(id);
    if (seat === undefined) return [];
    // A store that does not run is read only when it is given: an operator may have chosen to go on without it.
    const folder = isLive ? storeHere(id, seat, readHere) : undefined;
    // The address and the retention of a sequencer that was shut down no longer apply.
    const runs = hasStopped ? undefined : post.runs;
    const posted = heads && { lanes: lost, heads };
    return [{ id, seat: { ...seat, isRunning: isLive }, url: runs?.url ?? '', retention: runs, posted, folder }];
  });
  const processes = liveProcesses(memberViews(await findLane(access, PROCESS_LANE))).flatMap(
    ({ record, runs, group }) =>
      isKnown(record, posting) ? [] : { ...announcedStore(record, readHere), fits: runs, group },
  );
  return [...posting, ...processes];
}

/** Another store may have taken its path. */
function storeHere(id: string, seat: Seat, readHere: ReadHere): LocalStoreFolder | undefined {
  const here = readHere(seat);
  const said = parsePost(here?.roster ?? '');
  return said !== null && said !== 'newer' && said.post.id === id ? here : undefined;
}

/** The directories of those among `others` that do not run, and that the operator could give on this machine. */
export function idleStoresHere(others: RosterEvidence['others'], readHere: ReadHere): string[] {
  return others.flatMap(({ id, seat, isRunning }) => (!isRunning && storeHere(id, seat, readHere) ? seat.dir : []));
}

/** Adds the stores of the sequencers that announce themselves in one lane. */
export function withAnnounced(
  known: readonly KnownStore[],
  records: readonly Presence[],
  readHere: ReadHere | undefined,
): KnownStore[] {
  const newest = [...new Map(records.map((record) => [record.id, record])).values()];
  const more = newest.filter((record) => !isKnown(record, known) && factOf(record, 'store') !== undefined);
  return [...known, ...more.map((record) => announcedStore(record, readHere))];
}

function isKnown(record: Presence, known: readonly KnownStore[]): boolean {
  const host = factOf(record, 'host');
  const dir = factOf(record, 'store');
  return known.some(
    ({ seat }) => seat.isRunning && seat.name === record.id && seat.host === host && seat.dir === (dir ?? seat.dir),
  );
}

function announcedStore(record: Presence, readHere: ReadHere | undefined): KnownStore {
  const seat = { name: record.id, host: factOf(record, 'host') ?? '', dir: factOf(record, 'store') ?? '' };
  const folder = seat.dir === '' ? undefined : readHere?.(seat);
  return { seat: { ...seat, isRunning: true }, url: record.url, folder };
}

/** The least that any sequencer lets the nodes retain. Undefined when none says. */
export function leastRetention(known: readonly KnownStore[], records: readonly Presence[]): Retention | undefined {
  const announced = records.map((one) => ({
    retainBlocks: factOf(one, 'retainBlocks') ?? Infinity,
    retainBytes: factOf(one, 'retainBytes') ?? Infinity,
  }));
  const all = [...known.flatMap(({ retention }) => retention ?? []), ...announced];
  const retainBytes = Math.min(...all.map((one) => one.retainBytes));
  const retainBlocks = Math.min(...all.map((one) => one.retainBlocks));
  return retainBytes === Infinity ? undefined : { retainBlocks, retainBytes };
}

/** A store as its posted head shows it. A head that its store could not read is no head, and not a low one. */
export function headEvidence(id: string, { cluster, height, hash, config, provenance }: Head): StoreEvidence {
  const shown = { id, url: '', cluster, config };
  if (height === MAX_NUMBER) return { ...shown, chain: null, why: 'its newest block cannot be read' };
  return { ...shown, chain: { floor: height, floorHash: hash, links: [] }, why: '', provenance, isHeadOnly: true };
}
