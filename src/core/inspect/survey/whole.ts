// Combines the verdicts of many lanes. The worst one decides, and lanes with the same problem are reported together.
// Pure.
import { inLane, seq } from '../../errors/steps.js';
import { DEFAULT_LANE_NAME } from '../../text/default-lane.js';
import type { LoadSummary } from '../../ports/load.js';
import type { SeqError } from '../../errors/errors.js';
import { type Verdict, VERDICT_RANK, ok, type Assessment } from '../../errors/verdicts.js';
import type { FleetMember } from '../../fleet/processes.js';

export interface LaneVerdict extends Assessment {
  name: string;
  load?: Pick<LoadSummary, 'childPercent'> | null;
  /** The command has found nothing that is special to this lane, so other lanes with its verdict come first. */
  isRoutine?: boolean | undefined;
}

/** The lanes with one verdict and code. Name, reason and next steps are those of one of them. */
export interface Trouble extends LaneVerdict {
  lanes: number;
}

export interface Whole extends Assessment {
  counts: Record<Verdict, number>;
  /** Worst first. */
  troubles: Trouble[];
}

/** Copies the four fields, so that nothing else of a lane is kept in memory. */
export function laneVerdict(name: string, { verdict, reasonCode, reason, next }: Assessment): LaneVerdict {
  return { name: name || DEFAULT_LANE_NAME, verdict, reasonCode, reason, next: inLane(name, next) };
}

export function worstFirst(a: LaneVerdict, b: LaneVerdict): number {
  const byRoutine = Number(a.isRoutine === true) - Number(b.isRoutine === true);
  return VERDICT_RANK[b.verdict] - VERDICT_RANK[a.verdict] || byRoutine || (a.name < b.name ? -1 : 1);
}

/** `doubt`: why lanes may be missing from the list. Then the whole is UNKNOWN at best. */
export function judgeWhole(lanes: readonly LaneVerdict[], doubt: SeqError | null): Whole {
  const counts = { CRIT: 0, UNKNOWN: 0, WARN: 0, OK: 0 };
  for (const { verdict } of lanes) counts[verdict] += 1;
  const troubles = troublesOf(lanes);
  const [worst] = troubles;
  const told = { counts, troubles };
  if (doubt !== null && worst?.verdict !== 'CRIT') {
    const reason = `the list of lanes may be incomplete; ${doubt.message}`;
    return { verdict: 'UNKNOWN', reasonCode: doubt.code, reason, next: doubt.steps, ...told };
  }
  if (worst === undefined) return { ...ok(countsText(counts)), ...told };
  const { verdict, reasonCode, next } = worst;
  return { verdict, reasonCode, reason: `${countsText(counts)}; ${worst.name}: ${worst.reason}`, next, ...told };
}

/** A draining process takes no lane and tells callers to go elsewhere. Null when none drains. */
export function judgeDrains(processes: readonly Pick<FleetMember, 'id' | 'draining'>[]): Assessment | null {
  const ids = processes.flatMap(({ id, draining }) => (draining ? [id] : []));
  if (ids.length === 0) return null;
  const told = `${ids.join(', ')} ${ids.length === 1 ? 'is' : 'are'} draining`;
  const undo = seq('lane drain', ids[0]!, { undo: true });
  const reasonCode = 'DRAINING';
  if (ids.length < processes.length)
    return { verdict: 'WARN', reasonCode, reason: told, next: [seq('lane drain', ids[0]!, { wait: true }), undo] };
  return {
    verdict: 'CRIT',
    reasonCode,
    reason: `${told}, and no process is left to take over the lanes`,
    next: [undo],
  };
}

export function troublesOf(lanes: readonly LaneVerdict[]): Trouble[] {
  const troubles = new Map<string, { named: LaneVerdict; count: number }>();
  for (const lane of lanes.filter(({ verdict }) => verdict !== 'OK').sort(worstFirst)) {
    const key = `${lane.verdict} ${lane.reasonCode}`;
    const { named = lane, count = 0 } = troubles.get(key) ?? {};
    troubles.set(key, { named: shareOfCause(lane) > shareOfCause(named) ? lane : named, count: count + 1 });
  }
  return [...troubles.values()].map(({ named, count }) => ({ ...laneVerdict(named.name, named), lanes: count }));
}

/** All lanes wait for a child that they share, so the one that keeps it busy stands for them. */
function shareOfCause({ reasonCode, load }: LaneVerdict): number {
  return reasonCode === 'PRODUCER_SLOW' || reasonCode === 'PRODUCER_BEHIND' ? (load?.childPercent ?? 0) : 0;
}

/** `1000 lanes: 2 CRIT, 998 OK`, or `1000 lanes: all OK`. */
export function countsText(counts: Whole['counts']): string {
  const some = Object.entries(counts).filter(([, count]) => count > 0);
  const total = some.reduce((sum, [, count]) => sum + count, 0);
  if (total === 0) return 'no lanes besides the default one';
  if (total === 1) return `1 lane: ${some[0]![0]}`;
  const parts = some.map(([verdict, count]) => `${count === total ? 'all' : count} ${verdict}`);
  return `${total} lanes: ${parts.join(', ')}`;
}

/** `tile-7`, or `tile-7 and 40 more`. */
export function whichLanes({ name, lanes }: Pick<Trouble, 'name' | 'lanes'>): string {
  return lanes === 1 ? name : `${name} and ${lanes - 1} more`;
}
