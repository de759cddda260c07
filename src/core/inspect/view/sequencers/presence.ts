// What the sequencers say about themselves, merged over all nodes. Of each sequencer, the newest record wins. The
// records say nothing about leadership. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import type { RosterReading } from '../../../nodes/records/roster-heartbeats.js';
import type { Launch } from '../../../errors/launch.js';
import type { LoadSummary } from '../../../ports/load.js';
import { currentLoad } from '../../../format/heartbeat/load-summary.js';
import { factOf, runsManyLanes, type SequencerFacts } from '../../../format/heartbeat/presence.js';
import { summaryOf, type SettingsSummary } from '../../../format/node-records/settings-summary.js';
import { expiresAsRecordsDo, recordTtl } from '../../../nodes/records/announced.js';
import type { Dispute } from '../../../protocol/divergence.js';
import type { Height, NodeView, Presence } from '../../../protocol/types.js';
import { copyFacts, type CopyFacts } from './copy-facts.js';

export interface SequencerRow extends CopyFacts, Pick<SequencerFacts, (typeof OPTIONAL_FACTS)[number]> {
  id: string;
  role: Presence['role'];
  height: Height;
  /** Committed blocks that its store lacked at its latest heartbeat (lag.ts). null when that is unknown. */
  lag: number | null;
  /** For at least how long it has lacked one of them. Absent when that is unknown. */
  lagMs?: number | undefined;
  /** Age of its newest record, ms, by the node's clock. null when the record does not say. */
  seenMs: number | null;
  url: string;
  version: string;
  pid: number;
  configDigest: string;
  /** False when the sequencer says that it could not lead. `why` is its reason. */
  ready: boolean;
  why: string;
  host: string;
  /** How its process was started. */
  launch?: Launch | undefined;
  /** Its settings. */
  summary?: SettingsSummary;
  /** The reason of a leader that keeps fewer blocks on the nodes than its configuration says. '' otherwise. */
  retentionWhy: string;
  /** The heights at which its own store is damaged and not repaired yet. '' when there are none. */
  storeDamaged: string;
  /** Its store cannot take a valid copy of such a block. */
  storeUnrepairable?: true;
  /** How long ago its scrub began the latest pass that found its store intact, and the nodes. */
  storeVerifiedAgeMs?: number;
  nodesVerifiedAgeMs?: number;
  /** The lowest block of its store. */
  heightFrom?: Height;
  /** Present while it copies the blocks from this height up to `heightFrom`. */
  backfillHeight?: Height;
  /** Present while its child's state is not that of a majority. */
  dispute?: Dispute;
  /** Its recent load and latency. */
  load?: LoadSummary;
  /** The free space on the disk of its store. Absent when that is unknown. */
  storeFreeBytes?: number;
  /** Present if only that backfill keeps it from being ready. */
  canTakeOver?: true;
  /** Present while no source supplies the blocks below `heightFrom`. */
  backfillSuspended?: true;
  /** The stopped sequencers that may have those blocks. */
  backfillAwaits?: readonly string[];
  backupPurgeFailure?: string;
  unlistedStandbys?: readonly string[];
  /** Present while its store has joined above block 1, and holds clearly less than its `--keep` allows. */
  shortOfKeep?: true;
  /** Present while that disk is almost full. */
  diskLow?: true;
  /** Present while its process cannot open a file or accept a connection. */
  outOfDescriptors?: true;
  /** How long ago the lane had each of its recent unplanned failovers. Present only after repeated ones. */
  failoverAgesMs?: number[];
  /** How the term before the latest of those failovers ended. */
  lastFailover?: { code: string; cause: string };
  /** False when it runs with --no-readmit. */
  readmit?: boolean;
  /** The producer of its blocks, as lanes agree on it. '' when it does not say. */
  producer: string;
  /** Whether its store is inside the nodes' retained range, by its own statement. */
  margin: 'inside' | 'falling' | 'outside';
  /**
   * False when it has missed several announcements. Decided by the time that its records have left, so no two clocks
   * are compared. A record that expires later than any record can was not renewed since that server's clock stepped.
   */
  alive: boolean;
  /** The ttl of its lease and its block time, as it announces them. null when it does not say. */
  ttlMs: number | null;
  blockTimeMs: number | null;
  /** In a fleet: the time between two renewals while the lane rests. */
  restMs?: number;
  /** Present for a process of a fleet. */
  lanes?: 'many';
}

/** What the HTTP address of a silent sequencer shows. */
export interface SignOfLife {
  /** Its process runs but does not reach the nodes, and gives this reason. */
  cutOffBy?: string | undefined;
  /** The address accepts connections but does not respond, as that of a paused process does. */
  hangs?: true | undefined;
}

/** A sequencer of the last day that announces itself no more. */
export interface AbsentSequencer extends SignOfLife {
  id: string;
  /** How long ago it was last seen, by the nodes' clocks. */
  seenMs: number;
  /** How its process was started. */
  launch?: Launch | undefined;
  /** The settings of its last process. */
  summary?: SettingsSummary;
  /** Its process is running, and this flag with its value keeps it out of the lane. */
  runsWith?: string;
  /** `CODE: reason`, when it ended on a failure and could still say so. */
  lastWord?: string;
  /** Present for a process of a fleet. That may run on without this lane. */
  lanes?: 'many';
  /** Its process runs, and has not opened the lane yet, as before a recovery. */
  waiting?: true;
  /** The cluster of the chain in its store, if it has reported another one than that of the nodes. */
  storeCluster?: string;
}

/** Marks those whose stores post that the lane is lost, and the processes of `waiting`. */
export function withWaiting(
  absent: readonly AbsentSequencer[],
  {
    roster: seen,
    lane = DEFAULT_LANE,
    waiting = [],
  }: { roster?: RosterReading | undefined; lane?: string | undefined; waiting?: readonly string[] },
): AbsentSequencer[] {
  const posting = seen?.posts.filter(({ isLive, hasStopped, lost }) => isLive && !hasStopped && lost.includes(lane));
  const ids = [...waiting, ...(posting ?? []).map(({ id }) => seen!.roster.stores.get(id)?.name)];
  return absent.map((one) => (ids.includes(one.id) && !one.lastWord ? { ...one, waiting: true } : one));
}

export function mergePresence(
  views: readonly NodeView[],
  committed: Height | null,
  summaries: readonly SettingsSummary[] = [],
): SequencerRow[] {
  const newest = new Map<string, { presence: Presence; timeMs: number }>();
  const alive = new Set<string>();
  for (const view of views) {
    for (const presence of view.sequencers) {
      if (isFresh(presence)) alive.add(presence.id);
      const known = newest.get(presence.id);
      if (known === undefined || isNewer(presence, known.presence))
        newest.set(presence.id, { presence, timeMs: view.timeMs });
    }
  }
  return [...newest.values()]
    .map(({ presence, timeMs }): SequencerRow => {
      const saidAt = factOf(presence, 'seenAtMs') ?? 0;
      // The sequencer's time is corrected by the clock error that it has measured itself.
      const clockOffMs = factOf(presence, 'clockOffMs') ?? 0;
      const restMs = factOf(presence, 'restMs');
      const dispute = factOf(presence, 'states')?.dispute;
      const load = factOf(presence, 'load');
      const storeFreeBytes = factOf(presence, 'storeFreeBytes');
      const failoverAgesMs = factOf(presence, 'failovers')?.map((at) => Math.max(0, timeMs - at));
      const heightFrom = factOf(presence, 'firstHeight');
      const backfillHeight = factOf(presence, 'backfillTo');
      const cause = factOf(presence, 'failoverCause');
      const readmit = factOf(presence, 'readmit');
      const storeVerifiedAtMs = factOf(presence, 'storeVerifiedAtMs');
      const nodesVerifiedAtMs = factOf(presence, 'nodesVerifiedAtMs');
      const ageOf = (atMs: number): number => Math.max(0, Math.round(timeMs - atMs + clockOffMs));
      const summary = summaryOf(summaries, { id: presence.id, instance: factOf(presence, 'instance') });
      return {
        id: presence.id,
        role: presence.role,
        height: presence.height,
        lag: committed === null ? null : Math.max(0, committed - presence.height),
        seenMs: Number.isSafeInteger(saidAt) && saidAt > 0 ? Math.max(0, timeMs - saidAt + clockOffMs) : null,
        url: presence.url,
        version: presence.version,
        pid: presence.pid,
        configDigest: presence.configDigest,
        ready: factOf(presence, 'ready') !== false,
        why: factOf(presence, 'why') ?? '',
        host: factOf(presence, 'host') ?? '',
        retentionWhy: factOf(presence, 'retentionWhy') ?? '',
        storeDamaged: factOf(presence, 'storeDamaged') ?? '',
        ...optionalFacts(presence),
        ...(storeVerifiedAtMs && { storeVerifiedAgeMs: ageOf(storeVerifiedAtMs) }),
        ...(nodesVerifiedAtMs && { nodesVerifiedAgeMs: ageOf(nodesVerifiedAtMs) }),
        ...(heightFrom && { heightFrom }),
        ...(backfillHeight && { backfillHeight }),
        ...copyFacts(presence),
        ...(dispute ? { dispute } : {}),
        ...(load ? { load: currentLoad(load, saidAt) } : {}),
        ...(storeFreeBytes === undefined ? {} : { storeFreeBytes }),
        ...(failoverAgesMs ? { failoverAgesMs } : {}),
        ...(cause && { lastFailover: { code: factOf(presence, 'failoverCode') ?? '', cause } }),
        ...(readmit === undefined ? {} : { readmit }),
        producer: factOf(presence, 'producer') ?? '',
        margin: factOf(presence, 'margin') ?? 'inside',
        alive: alive.has(presence.id),
        ttlMs: factOf(presence, 'ttlMs') ?? null,
        blockTimeMs: factOf(presence, 'blockTimeMs') ?? null,
        ...(restMs === undefined ? {} : { restMs }),
        ...(runsManyLanes(presence) && { lanes: 'many' as const }),
        ...(summary && { summary, launch: summary.launch }),
      };
    })
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The facts that a row has under the same name, unless they are empty or false. */
const OPTIONAL_FACTS = [
  'certificateExpired',
  'certificateUntrusted',
  'backupBehind',
  'backupVanished',
  'backupPurgeFailure',
  'overBound',
  'overBoundBy',
  'stranded',
  'catchUp',
  'canTakeOver',
  'backfillSuspended',
  'backfillAwaits',
  'unlistedStandbys',
  'shortOfKeep',
  'child',
  'blockedByChild',
  'storeDeleted',
  'storeUnrepairable',
  'storeFaults',
  'soleCopyTo',
  'storeVolatile',
  'backupOnStoreDevice',
  'backupMisplaced',
  'ignoredRetention',
  'diskLow',
  'unreached',
  'lostLeaders',
  'outOfDescriptors',
  'cordoned',
  'links',
  'httpErrors',
  'callers',
  'consumers',
  'unreachedGroups',
  'failingLanes',
  'refusedLanes',
  'backupFailure',
  'backupProgress',
  'tokenDeniedBy',
  'certificateDeniedBy',
  'tokenFileProblem',
  'secretProblem',
  'unresponsiveParts',
  'degradedParts',
  'taskShortage',
  'replacedProgram',
  'nodeProblems',
] as const;

function optionalFacts(presence: Presence): Partial<SequencerRow> {
  const facts: Record<string, unknown> = {};
  for (const name of OPTIONAL_FACTS) {
    const value = factOf(presence, name);
    if (value) facts[name] = value;
  }
  return facts;
}

/**
 * Compares by the sequencer's own clock when both records state a time. Otherwise it compares the time left, which is
 * longest on the node that got the record last.
 */
function isNewer(a: Presence, b: Presence): boolean {
  const atA = factOf(a, 'seenAtMs') ?? 0;
  const atB = factOf(b, 'seenAtMs') ?? 0;
  if (atA > 0 && atB > 0 && atA !== atB) return atA > atB;
  return a.pttlMs > b.pttlMs;
}

/** Its record on this node was renewed lately: at least half of the record's time is left, and no more than all. */
function isFresh(presence: Presence): boolean {
  return presence.pttlMs >= recordTtl(presence) / 2 && expiresAsRecordsDo(presence);
}

export function isRunning({ alive, role }: SequencerRow): boolean {
  return alive && role !== 'stopping';
}

/** The sequencers that no node shows any more, the last seen first. */
export function absentSequencers(views: readonly NodeView[]): AbsentSequencer[] {
  const present = new Set(views.flatMap((view) => view.sequencers.map(({ id }) => id)));
  const seen = new Map<string, AbsentSequencer>();
  for (const view of views)
    for (const { id, seenAtMs, ...said } of view.absent ?? []) {
      const seenMs = Math.max(0, view.timeMs - seenAtMs);
      if (!present.has(id) && seenMs < (seen.get(id)?.seenMs ?? Infinity)) seen.set(id, { id, seenMs, ...said });
    }
  return [...seen.values()].sort((a, b) => a.seenMs - b.seenMs);
}
