// What a caller adds to a row of the route table: the largest reply, and how a reply is recognised. A decoder accepts
// the replies of every release, so it checks only the fields that all of them send.
import type { Received } from '../format/http/bodies.js';
import type { RouteId } from '../format/http/routes.js';
import type { AddedLane, RemovedLane } from '../format/http/lane-change.js';
import { isSnapshotId, MOST_MANIFEST_BYTES } from '../format/chain/snapshot.js';
import type { TraceAnswer } from '../format/http/trace.js';

type Json = Record<string, unknown>;

export interface ClientRoute<Value = unknown> {
  maxReplyBytes: number;
  /** The statuses that carry a value. The default is 200 alone. */
  statuses?: readonly number[];
  /** `json` is empty if the body is no JSON object. Returns undefined for a reply that is not this route's. */
  decode(json: Json, body: Buffer): Value | undefined;
}

/** The reply of `/v1/status`. */
export type RemoteStatus = Omit<Received<'Status'>, 'features'> & { features?: unknown };

interface LaneList {
  /** With `scope=cluster`, the lanes that have a group. */
  assigned?: string[];
  running: string[];
  /** How many lanes should run. */
  wanted: number;
  /** For `parseStoredHeads`. */
  stored: unknown;
  /** `next` is null on the last page, and absent if the list has no pages. */
  page: { rows: NonNullable<Received<'Lanes'>['cluster']>; next?: string | null };
}

const KIB = 1024;
const MIB = 1024 * KIB;
const TERM_NUMBERS = ['epoch', 'heightFrom', 'heightTo', 'firstAt', 'lastAt'] as const;

export const CLIENT_ROUTES = {
  submit: { maxReplyBytes: 32 * MIB, statuses: [200, 207], decode: rawBody },
  submitAfter: { maxReplyBytes: 32 * MIB, statuses: [200, 207], decode: rawBody },
  query: { maxReplyBytes: 5 * MIB, decode: rawBody },
  sync: { maxReplyBytes: 64 * KIB, decode: rawBody },
  getBlock: { maxReplyBytes: 32 * MIB, decode: decodeBlock },
  getHead: { maxReplyBytes: 64 * KIB, decode: decodeHead },
  getStatus: { maxReplyBytes: 256 * KIB, decode: decodeStatus },
  listTerms: { maxReplyBytes: MIB, decode: decodeTerms },
  verifyStore: { maxReplyBytes: 64 * KIB, decode: decodeStoreCheck },
  verifyStart: { maxReplyBytes: 256 * KIB, decode: decodeStartCheck },
  trace: { maxReplyBytes: 256 * KIB, decode: decodeTrace },
  listSnapshots: { maxReplyBytes: MIB, decode: decodeSnapshotIds },
  takeSnapshot: { maxReplyBytes: MIB, decode: decodeSnapshot },
  getManifest: { maxReplyBytes: MOST_MANIFEST_BYTES, decode: rawBody },
  listLanes: { maxReplyBytes: 16 * MIB, decode: decodeLanes },
  addLane: { maxReplyBytes: MIB, statuses: [200, 201], decode: decodeAdded },
  removeLane: { maxReplyBytes: MIB, decode: decodeRemoved },
  isLive: { maxReplyBytes: 64 * KIB, decode: rawBody },
  isLeader: { maxReplyBytes: 64 * KIB, statuses: [200, 503], decode: decodeLeader },
} as const satisfies Partial<Record<RouteId, ClientRoute>>;

export type RouteName = keyof typeof CLIENT_ROUTES;
export type RouteValue<Name extends RouteName> = NonNullable<ReturnType<(typeof CLIENT_ROUTES)[Name]['decode']>>;

/** For replies whose exact bytes matter, or that have a line for each item. */
function rawBody(_json: Json, body: Buffer): Buffer {
  return body;
}

function decodeBlock(json: Json): { parent: string; timestamp?: number; fields: Json } | undefined {
  const { data } = json;
  const fields = typeof data === 'object' && data !== null ? (data as Json) : json;
  const { parent, timestamp } = fields;
  return typeof parent === 'string' ? { parent, fields, ...(isInteger(timestamp) && { timestamp }) } : undefined;
}

function decodeHead({ height, hash, epoch }: Json): { height: number; hash: string; epoch: number } | undefined {
  const isHash = typeof hash === 'string' && /^[0-9a-f]{64}$/.test(hash);
  return isHash && isInteger(height) && isInteger(epoch) ? { height, hash, epoch } : undefined;
}

function decodeStatus(json: object): RemoteStatus | undefined {
  const { id, cluster, height, limits, leaseMs, epoch, leader } = json as Partial<RemoteStatus>;
  const isNamed = typeof id === 'string' && typeof cluster === 'string';
  const isValid = isNamed && typeof height === 'number' && typeof limits?.maxItemBytes === 'number';
  // Callers compare these, and comparing an object can throw.
  const isComparable = [leaseMs, epoch, leader?.epoch].every((value) => typeof (value ?? 0) === 'number');
  return isValid && isComparable ? (json as RemoteStatus) : undefined;
}

function decodeTerms({ terms }: Json): Received<'Terms'>['terms'] | undefined {
  const isTerm = (term: Json | null): boolean =>
    typeof term?.['leader'] === 'string' && TERM_NUMBERS.every((name) => isInteger(term[name]));
  return Array.isArray(terms) && terms.every(isTerm) ? (terms as Received<'Terms'>['terms']) : undefined;
}

function decodeStoreCheck(json: Json): Received<'StoreCheck'> | undefined {
  const { id, cluster, lane, height, heightFrom, heightTo, parent, hash, damaged, damages } = json;
  const isDamage = (one: Json | null): boolean => isInteger(one?.['height']) && typeof one['why'] === 'string';
  const isValid =
    [id, cluster, lane, parent ?? '', hash ?? ''].every((value) => typeof value === 'string') &&
    [height, heightFrom, heightTo, damaged].every(isInteger) &&
    Array.isArray(damages) &&
    damages.every(isDamage);
  return isValid ? (json as Received<'StoreCheck'>) : undefined;
}

function decodeStartCheck(json: Json): Received<'StartCheck'> | undefined {
  const { id, cluster, lane, done, snapshots, faults, replaced } = json;
  const isFault = (one: Json | null): boolean =>
    typeof one?.['code'] === 'string' && typeof one['why'] === 'string' && isInteger(one['height'] ?? 0);
  const isValid =
    [id, cluster, lane].every((value) => typeof value === 'string') &&
    typeof done === 'boolean' &&
    isInteger(snapshots) &&
    [faults, replaced].every((list) => Array.isArray(list) && list.every(isFault));
  return isValid ? (json as Received<'StartCheck'>) : undefined;
}

function decodeTrace(json: object): TraceAnswer | undefined {
  const { id, lane, nowMs, submissions } = json as Json;
  const isNamed = typeof id === 'string' && typeof lane === 'string';
  return isNamed && typeof nowMs === 'number' && Array.isArray(submissions) ? (json as TraceAnswer) : undefined;
}

function decodeSnapshotIds({ snapshots }: Json): string[] {
  return Array.isArray(snapshots) ? snapshots.map((one: Json | null) => one?.['id']).filter(isSnapshotId) : [];
}

function decodeSnapshot(json: Json): { id: string; files: number; bytes: number; version?: string } | undefined {
  const { id, files, bytes, version } = json;
  if (!isSnapshotId(id)) return undefined;
  return { id, ...(typeof version === 'string' && { version }), files: Number(files), bytes: Number(bytes) };
}

function decodeLanes({ lanes, wanted, stored, cluster, next }: Json): LaneList | undefined {
  if (!Array.isArray(lanes)) return undefined;
  const running = lanes.map((row: Json | null) => row?.['lane']).filter((lane) => typeof lane === 'string');
  const assigned =
    Array.isArray(cluster) && stringsIn(cluster.map((row: Json | null) => row?.['group'] && row['lane']));
  const rows = Array.isArray(cluster) ? cluster.filter((row: Json | null) => typeof row?.['lane'] === 'string') : [];
  const page = { rows, ...((typeof next === 'string' || next === null) && { next }) };
  return { running, wanted: isInteger(wanted) ? wanted : running.length, stored, page, ...(assigned && { assigned }) };
}

function decodeAdded({ lane, created, warnings }: Json): AddedLane | undefined {
  if (typeof lane !== 'string' || typeof created !== 'boolean') return undefined;
  return { lane, created, warnings: stringsIn(warnings) };
}

function decodeRemoved({ lane, changed, pendingStores, warnings }: Json): RemovedLane | undefined {
  if (typeof lane !== 'string' || typeof changed !== 'boolean') return undefined;
  const removed = { lane, changed, warnings: stringsIn(warnings) };
  return pendingStores === undefined ? removed : { ...removed, pendingStores: stringsIn(pendingStores) };
}

function decodeLeader({ leader }: Json): boolean | undefined {
  return typeof leader === 'boolean' ? leader : undefined;
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function stringsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((value) => typeof value === 'string') : [];
}
