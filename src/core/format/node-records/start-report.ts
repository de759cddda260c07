// The report that a sequencer leaves on the nodes when it cannot start (docs/PROTOCOL.md section 8, "Start reports").
// It is stored as JSON, to which a later release may add fields. Pure.
import { printable } from '../../text/printable.js';
import type { Height, NodeView } from '../../protocol/types.js';
import { clusterIdOf, clusterNamed } from '../chain/generation.js';

/** A chain that is in a sequencer's store, and that a quorum of the nodes did not have. */
export interface ReportedChain {
  /** The cluster id, without a generation. */
  cluster: string;
  /** The head of one of its lanes. */
  height: Height;
  /** The store last ran on the addresses of these nodes. */
  ranHere: boolean;
}

/** What a later process on the same machine needs to prove that the reported store was deleted. */
export interface StoreOrigin {
  /** The boot id and the namespaces in which the other fields are valid. */
  scope: string;
  pid: number;
  /** The start time of the process, which tells it from a later one with the same pid. */
  startedAt: string;
  /** The store's directory, without symbolic links. */
  path: string;
  /** `device:inode` of the parent directory. */
  parentId: string;
  /** `inode:birth time` of the directory itself, which a rename keeps. */
  storeId: string;
}

export interface StartReport {
  id: string;
  host: string;
  /** The lane of `--lane`. A process with `--lanes` reports in the default lane. */
  lane: string;
  /** The pattern of `--lanes`, or ''. */
  pattern: string;
  /** The directory of its store. '' if it has none yet. */
  store: string;
  state: 'waiting' | 'exited';
  code: string;
  message: string;
  chain?: ReportedChain | undefined;
  /** The store cannot be read, so it may hold a chain. */
  isStoreUnreadable?: boolean | undefined;
  /** Absent in old reports, and wherever a deletion could not be proven. */
  origin?: StoreOrigin | undefined;
}

export interface SeenReport extends StartReport {
  /** By the clock of a node. */
  ageMs: number;
}

export type ChainReport = SeenReport & { chain: ReportedChain };

/** A waiting sequencer renews its report several times within this period. */
const WAITING_TTL_MS = 15_000;
/** Twice the longest restart back-off of Kubernetes, so the report lasts while a supervisor keeps trying. */
const EXITED_TTL_MS = 600_000;
/** systemd does not repeat a refused start, so this report must last until an operator arrives. */
const CHAIN_TTL_MS = 86_400_000;
const MAX_FIELD_LENGTH = 600;

export function mayHoldChain({ chain, isStoreUnreadable }: StartReport): boolean {
  return chain !== undefined || isStoreUnreadable === true;
}

export function reportTtlMs(report: StartReport): number {
  if (mayHoldChain(report)) return CHAIN_TTL_MS;
  return report.state === 'waiting' ? WAITING_TTL_MS : EXITED_TTL_MS;
}

/** The name includes the chain, so that a restart on an unmounted volume cannot overwrite the report of that chain. */
export function reportName({ lane, id, chain }: Pick<StartReport, 'lane' | 'id' | 'chain'>): string {
  return `${lane}/${id}/${chain?.cluster ?? ''}`;
}

export function encodeReport(report: StartReport): string {
  return JSON.stringify(report, (_key, value: unknown) => (typeof value === 'string' ? cleanText(value) : value));
}

export function isStillWaiting({ state, ageMs }: SeenReport): boolean {
  return state === 'waiting' && ageMs < WAITING_TTL_MS;
}

/** The newest version of each report on these nodes, sorted by name. */
export function reportsIn(views: readonly NodeView[]): SeenReport[] {
  const newest = new Map<string, SeenReport>();
  for (const { ageMs, text } of views.flatMap(({ startReports = [] }) => startReports)) {
    const report = decodeReport(text);
    if (report && ageMs < (newest.get(reportName(report))?.ageMs ?? Infinity))
      newest.set(reportName(report), { ...report, ageMs });
  }
  return [...newest].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, report]) => report);
}

/** Whether the store holds the chain of another cluster than `cluster`, which is '' for empty nodes. */
export function holdsForeignChain(report: SeenReport, cluster: string): report is ChainReport {
  return report.chain !== undefined && report.chain.cluster !== clusterIdOf(clusterNamed(cluster));
}

/** The reports of chains that ran on these nodes before `cluster` was created on them. */
export function formerChains(reports: readonly SeenReport[], cluster: string): ChainReport[] {
  return reports.filter((report) => holdsForeignChain(report, cluster)).filter(({ chain }) => chain.ranHere);
}

/** A cluster that has committed is in use. Reports neither stop it, nor let a recovery replace it. */
export type ClusterUsage = 'used' | 'unused' | 'unknown';

/** The reports that concern one lane. */
export interface StartFacts {
  lane: string;
  /** The cluster on the nodes, or '' if they are empty. */
  cluster: string;
  reports: readonly SeenReport[];
  usage: ClusterUsage;
}

/** Whether a report carries this text unchanged. */
export function fitsInReport(text: string): boolean {
  return cleanText(text) === text;
}

function cleanText(value: unknown): string {
  return typeof value === 'string' ? printable(value).slice(0, MAX_FIELD_LENGTH) : '';
}

type Unchecked<T> = { [Key in keyof T]?: unknown } | null | undefined;

function decodeReport(text: string): StartReport | undefined {
  let fields: Unchecked<StartReport>;
  try {
    fields = JSON.parse(text) as Unchecked<StartReport>;
  } catch {
    return undefined;
  }
  if (typeof fields?.id !== 'string') return undefined;
  const chain = fields.chain as Unchecked<ReportedChain>;
  const origin = decodeOrigin(fields.origin as Unchecked<StoreOrigin>);
  return {
    id: cleanText(fields.id),
    host: cleanText(fields.host),
    lane: cleanText(fields.lane),
    pattern: cleanText(fields.pattern),
    store: cleanText(fields.store),
    state: fields.state === 'waiting' ? 'waiting' : 'exited',
    code: cleanText(fields.code),
    message: cleanText(fields.message),
    ...(typeof chain?.height === 'number' && {
      chain: { cluster: cleanText(chain.cluster), height: chain.height, ranHere: chain.ranHere === true },
    }),
    ...(fields.isStoreUnreadable === true && { isStoreUnreadable: true }),
    ...(origin && { origin }),
  };
}

function decodeOrigin(fields: Unchecked<StoreOrigin>): StoreOrigin | undefined {
  const { scope, pid, startedAt, path, parentId, storeId } = fields ?? {};
  const isText = (value: unknown): value is string => typeof value === 'string' && value !== '' && fitsInReport(value);
  if (typeof pid !== 'number' || !Number.isSafeInteger(pid) || pid <= 0) return undefined;
  if (!isText(scope) || !isText(startedAt) || !isText(path) || !isText(parentId) || !isText(storeId)) return undefined;
  return { scope, pid, startedAt, path, parentId, storeId };
}
