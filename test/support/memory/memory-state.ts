// The data of one node as a plain value: the keys of docs/PROTOCOL.md section 2, in a form that can be cloned and
// compared. Clones share entries, locks and every other nested object except `record`. So these are never changed in
// place, but replaced.
import { FORMAT_LEVEL } from '../../../src/core/format/versions/level.js';
import { configurationText, DEFAULT_AGREED, firstConfiguration } from '../../../src/core/protocol/configuration.js';
import type { Epoch, Hash, Height, LeaderRequest, Owner, Presence } from '../../../src/core/protocol/types.js';

export interface MemoryEntry {
  readonly height: Height;
  readonly epoch: Epoch;
  readonly hash: Hash;
  readonly parent: Hash;
  readonly timestamp: number;
  readonly owner: Owner;
  readonly data: Uint8Array;
  /** Why a reader that checks the entry must call it damaged, or ''. Scripts cannot see it. */
  readonly damage: string;
  /** It lacks the fields of a block, so a read without payloads shows the damage too. */
  readonly isStray?: true;
}

export type EntryId = Pick<MemoryEntry, 'height' | 'epoch'>;

interface MemoryLock {
  readonly owner: Owner;
  /** null: it never expires by itself (the exhaustive model frees locks itself). */
  readonly expiresAtMs: number | null;
}

/** `seq:node:admission`. The only nested object that scripts change in place. */
export interface MemoryRecord {
  cluster: string;
  node: string;
  run: string;
  incarnation: string;
  claimant: Owner;
  head: Height;
  headEpoch: Epoch;
  headHash: Hash;
  floor: Height;
  floorHash: Hash;
  /** The nonce of a re-admission under way, `bootstrap:<nonce>` of a bootstrap, or ''. */
  pending: string;
  pendingOwner: Owner;
  pendingEpoch: Epoch;
  /** Nonces of the admissions that were begun here. */
  usedNonces: readonly string[];
  /** Set while something is pending. Each memory has a different value. */
  challenge: string;
  /** The configuration that the node knows, or ''. */
  config: string;
  /** The format level that its field `node` shows. Absent: level 1. */
  level?: number;
  /** Set in a retired node only: its new address, 'removed' after the removal of its lane, or '-'. */
  movedTo?: string;
  /** Until then it grants no lock of `seq lock`. `sees`: what it knows of leases still counts. */
  locksDoubt?: { readonly untilMs: number; readonly sees: boolean };
}

/** `seq:locks`. */
export interface MemoryLocks {
  readonly fence: bigint;
  readonly busyUntilMs: number;
  readonly leases: ReadonlyMap<string, { readonly owner: Owner; readonly fence: string; readonly untilMs: number }>;
}

export interface MemoryNodeState {
  runId: string;
  /**
   * How often this server has lost its data or got an older one back. Never reset, because challenges are made from
   * it.
   */
  lives: number;
  lock: MemoryLock | null;
  epoch: Epoch | null;
  record: MemoryRecord | null;
  /** The block stream, oldest first. */
  entries: MemoryEntry[];
  /** The highest id that was deleted by hand. Redis refuses ids up to it for as long as the stream's key exists. */
  deletedId: EntryId | null;
  orphans: readonly { readonly entry: MemoryEntry; readonly supersededBy: Hash; readonly atMs: number }[];
  /** The newest stream that was set aside. */
  aside: { readonly nonce: string; readonly entries: readonly MemoryEntry[] } | null;
  hold: { readonly by: string; readonly reason: string; readonly expiresAtMs: number } | null;
  handover: { readonly to: string; readonly expiresAtMs: number } | null;
  request: { readonly request: LeaderRequest; readonly expiresAtMs: number } | null;
  sequencers: readonly { readonly presence: Omit<Presence, 'pttlMs'>; readonly expiresAtMs: number }[];
  /** When each sequencer was last announced. */
  seen: readonly { readonly id: string; readonly atMs: number }[];
  history: string | undefined;
  terms: readonly string[];
  events: readonly string[];
  audit: readonly Record<string, string>[];
  /** The lane registry: lane → entry. */
  lanes: ReadonlyMap<string, string>;
  /** The incarnation that the lane registry belongs to. */
  lanesMark: string;
  /** The position of each removed lane in the registry's index. */
  removals: ReadonlyMap<string, number>;
  purgeReports: ReadonlyMap<string, string>;
  cordons: ReadonlyMap<string, string>;
  checks: ReadonlyMap<string, string>;
  summaries: readonly { name: string; text: string; atMs: number }[];
  startReports: readonly { name: string; text: string; atMs: number; expiresAtMs: number }[];
  /** `seq:roster`. */
  posts: ReadonlyMap<string, { readonly digest: string; readonly text: string; readonly atMs: number }>;
  founding: { readonly cluster: string; readonly runId: string } | null;
  locks: MemoryLocks | null;
  /** The same server in PROCESS_LANE, where a test runs fleets. Wipes and restarts leave the link. */
  processes?: MemoryNodeState;
}

const STRAY_HEIGHT = Date.UTC(2030, 0, 1);

/** A server without any key of `seq`. */
export function emptyNodeState(runId: string, lives = 0): MemoryNodeState {
  return {
    runId,
    lives,
    lock: null,
    epoch: null,
    record: null,
    entries: [],
    deletedId: null,
    orphans: [],
    aside: null,
    hold: null,
    handover: null,
    request: null,
    sequencers: [],
    seen: [],
    history: undefined,
    terms: [],
    events: [],
    audit: [],
    lanes: new Map(),
    lanesMark: '',
    removals: new Map(),
    purgeReports: new Map(),
    cordons: new Map(),
    checks: new Map(),
    summaries: [],
    startReports: [],
    posts: new Map(),
    founding: null,
    locks: null,
  };
}

/** The first configuration of these nodes. `memory`: the nonce that the bootstrap gave to each. */
export function firstConfig(nodes: readonly { id: string; url: string }[], memory = 'boot'): string {
  const members = nodes.map(({ id, url }) => ({ id, incarnation: memory, url }));
  return configurationText(firstConfiguration(members, { ...DEFAULT_AGREED, level: FORMAT_LEVEL }));
}

/** A node right after bootstrap: admitted, floor 0, epoch 0. */
export function newNodeState(
  id: string,
  cluster: string,
  genesis: Hash,
  runId = `run-${id}`,
  nonce = 'boot',
  config = '',
): MemoryNodeState {
  const state = emptyNodeState(runId);
  state.epoch = 0;
  state.record = { ...freshRecord(cluster, id, runId, genesis), incarnation: nonce, config };
  return state;
}

export function freshRecord(cluster: string, node: string, run: string, genesis: Hash): MemoryRecord {
  return {
    cluster,
    node,
    run,
    incarnation: '',
    claimant: '',
    head: 0,
    headEpoch: 0,
    headHash: genesis,
    floor: 0,
    floorHash: genesis,
    pending: '',
    pendingOwner: '',
    pendingEpoch: 0,
    usedNonces: [],
    challenge: '',
    config: '',
  };
}

export function cloneNodeState(s: MemoryNodeState): MemoryNodeState {
  const r = s.record;
  return {
    runId: s.runId,
    lives: s.lives,
    lock: s.lock,
    epoch: s.epoch,
    record:
      r === null
        ? null
        : {
            cluster: r.cluster,
            node: r.node,
            run: r.run,
            incarnation: r.incarnation,
            claimant: r.claimant,
            head: r.head,
            headEpoch: r.headEpoch,
            headHash: r.headHash,
            floor: r.floor,
            floorHash: r.floorHash,
            pending: r.pending,
            pendingOwner: r.pendingOwner,
            pendingEpoch: r.pendingEpoch,
            usedNonces: r.usedNonces,
            challenge: r.challenge,
            config: r.config,
            ...(r.level === undefined ? {} : { level: r.level }),
            ...(r.locksDoubt === undefined ? {} : { locksDoubt: r.locksDoubt }),
            ...(r.movedTo === undefined ? {} : { movedTo: r.movedTo }),
          },
    entries: s.entries.slice(),
    deletedId: s.deletedId,
    orphans: s.orphans,
    aside: s.aside,
    hold: s.hold,
    handover: s.handover,
    request: s.request,
    sequencers: s.sequencers,
    seen: s.seen,
    history: s.history,
    terms: s.terms,
    events: s.events,
    audit: s.audit,
    lanes: s.lanes,
    lanesMark: s.lanesMark,
    removals: s.removals,
    purgeReports: s.purgeReports,
    cordons: s.cordons,
    checks: s.checks,
    summaries: s.summaries,
    startReports: s.startReports,
    posts: s.posts,
    founding: s.founding,
    locks: s.locks,
  };
}

export function isIdAbove(one: EntryId, other: EntryId | null | undefined): boolean {
  return !other || one.height > other.height || (one.height === other.height && one.epoch > other.epoch);
}

/** XDEL or XTRIM. `start` and `count` are those of `splice`. */
export function deleteEntries(s: MemoryNodeState, start: number, count = 1): void {
  const last = s.entries.splice(start, count).at(-1);
  if (last && isIdAbove(last, s.deletedId)) s.deletedId = { height: last.height, epoch: last.epoch };
}

/** XADD with the id `*`, which Redis takes from its clock. */
export function addStrayEntry(s: MemoryNodeState): void {
  const height = Math.max(STRAY_HEIGHT, s.entries.at(-1)?.height ?? 0, s.deletedId?.height ?? 0) + 1;
  const fields = { hash: '', parent: '', timestamp: 0, owner: '', data: new Uint8Array() };
  s.entries.push({ height, epoch: 0, ...fields, damage: 'field height is missing', isStray: true });
}

/** FLUSHALL: every key is gone, and the process goes on. */
export function wipe(s: MemoryNodeState): void {
  Object.assign(s, emptyNodeState(s.runId, s.lives + 1));
}

/**
 * The server process starts again under a new run id. keep 'all': everything survives. 'none': nothing survives. A
 * number: that many of the newest entries are lost, and the record fits the rest, as after a snapshot.
 */
export function restart(s: MemoryNodeState, newRunId: string, options: { keep: 'all' | 'none' | number }): void {
  s.runId = newRunId;
  if (options.keep === 'all') return;
  if (options.keep === 'none') {
    wipe(s);
    return;
  }
  s.lives += 1;
  s.entries = s.entries.slice(0, Math.max(0, s.entries.length - options.keep));
  const record = s.record;
  if (record === null) return;
  const last = s.entries[s.entries.length - 1];
  record.head = last?.height ?? record.floor;
  record.headEpoch = last?.epoch ?? 0;
  record.headHash = last?.hash ?? record.floorHash;
}
