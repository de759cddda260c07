// The processes of a fleet, and the operators' orders to them (docs/PROTOCOL.md section 2). Both are presence records
// of the lane PROCESS_LANE, which has nothing else. The id of an order begins with `!`, as no sequencer's does. Pure.
import { factOf, isOrder, presenceRecord, type OrderFacts } from '../format/heartbeat/presence.js';
import { expiresAsRecordsDo, recordTtl } from '../nodes/records/announced.js';
import type { NodeCall, NodeView, Presence } from '../protocol/types.js';
import { runPattern } from './run-pattern.js';
import type { GroupMember } from './groups.js';
import { DEFAULT_LANE } from '../text/default-lane.js';
import { HOST_TIMES } from '../timings/times.js';

/** What still depends on a process: lanes without another leader, submissions without an answer, open feeds. */
export interface Remaining {
  lanes: number;
  submissions: number;
  readers: number;
}

export function remainingText({ lanes, submissions, readers }: Remaining): string {
  return `${lanes} lanes, ${submissions} submissions, ${readers} readers`;
}

export interface FleetMember extends GroupMember {
  /** Differs between any two processes. */
  instance: string;
  pattern: string;
  /** Digest of the processes and places that it ranks by. */
  ranksBy: string;
  /** It is still catching up: its event loop has been busy ever since it began to follow its lanes. */
  starting: boolean;
  remaining: Remaining;
  record: Presence;
}

type Views = readonly Pick<NodeView, 'sequencers'>[];

/** The order to read the registry now. Its token is new each time. */
export const REREAD = '!lanes';
/** The order to drain. Its token names one instance, so it does not apply to a later process with that id. */
export const drainOrder = (id: string): string => `!drain:${id}`;
/** The token of the same order that takes the drain back. */
export const undoToken = (instance: string): string => `undo:${instance}`;

/** The processes whose record was renewed lately on some node, and that have not stopped; sorted by id. */
export function liveProcesses(views: Views): FleetMember[] {
  return newestRecords(views)
    .filter((one) => one.role !== 'stopping' && one.pttlMs >= recordTtl(one) / 2)
    .flatMap((one) => memberOf(one) ?? []);
}

/** The newest record of each process, also of one that has stopped or is late. */
export function newestRecords(views: Views): Presence[] {
  const newest = new Map<string, Presence>();
  const ageOf = (one?: Presence): number => (one ? recordTtl(one) - one.pttlMs : Infinity);
  for (const one of views.flatMap((view) => view.sequencers))
    if (!isOrder(one) && expiresAsRecordsDo(one) && ageOf(one) < ageOf(newest.get(one.id))) newest.set(one.id, one);
  return [...newest.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Null for a record that no process wrote. */
export function memberOf(record: Presence): FleetMember | null {
  const pattern = factOf(record, 'pattern') ?? '';
  const count = (name: 'capacity' | 'priority' | 'led' | 'submissions' | 'readers'): number =>
    Math.max(0, factOf(record, name) ?? 0);
  try {
    const fits = runPattern(pattern);
    return {
      id: record.id,
      record,
      pattern,
      group: factOf(record, 'group'),
      provides: factOf(record, 'provides'),
      isBackupFailing: factOf(record, 'backupFailing') ?? false,
      instance: factOf(record, 'instance') ?? '',
      ranksBy: factOf(record, 'ranksBy') ?? '',
      capacity: count('capacity') || 1,
      priority: count('priority'),
      draining: factOf(record, 'draining') ?? false,
      cordoned: factOf(record, 'cordoned') !== undefined,
      starting: factOf(record, 'starting') ?? false,
      remaining: { lanes: count('led'), submissions: count('submissions'), readers: count('readers') },
      // Every process holds the default lane where nobody else does.
      runs: (lane) => lane === DEFAULT_LANE || fits(lane),
    };
  } catch {
    return null;
  }
}

export function orderCall(id: string, token: string, by: string): Extract<NodeCall, { script: 'announce' }> {
  const blank = { role: 'follower', height: 0, version: '', url: '', pid: 0, configDigest: '' } as const;
  const facts: OrderFacts = { token, by };
  return { script: 'announce', presence: presenceRecord({ ...blank, id, facts }), ttlMs: HOST_TIMES.orderKeptMs };
}

/** Deletes the record with this name, and its entry in the lane's index of sequencers. */
export function forgetCall(name: string): Extract<NodeCall, { script: 'announce' }> {
  return { ...orderCall(name, '', ''), ttlMs: 0 };
}

/** The order that `quorum` nodes show. A record on fewer nodes is no order. */
export function orderIn(views: Views, id: string, quorum: number): { token: string; by: string } | undefined {
  const shown = views
    .flatMap((view) => view.sequencers.filter((one) => one.id === id))
    .map((one) => ({ token: factOf(one, 'token') ?? '', by: factOf(one, 'by') ?? '' }));
  return shown.find(({ token }) => shown.filter((one) => one.token === token).length >= quorum);
}
