// Was a lane moved more often than the rules allow (docs/LANES.md)? Judged by its history alone, with numbers of its
// own, so that a change of the rules in the engine is noticed here.
import type { Anomaly, Entry, History } from '../history.js';

const REST_LEASES = 3;
const BALANCED = /handed to (\S+): \S+ comes first/;

export const pinNote = (on: string): string => `pinned to ${on}`;

/** The process to which this entry says that the lane was handed for the sake of balance. A drain is no such move. */
export function balancedTo(entry: Entry): string | undefined {
  if (entry.is !== 'event' || entry.event.type !== 'leadership-ended') return undefined;
  return BALANCED.exec(entry.event.reason)?.[1];
}

/** `steadyAt`: from then on all processes run, and have heard of each other and of every pin. */
export function moves(history: History, ttlMs: number, steadyAt: number): Anomaly[] {
  const found: Anomaly[] = [];
  const tell = (what: string, ...witness: unknown[]) => found.push({ checker: 'moves', what, witness });
  const promotingAt = new Map<string, number>();
  /** When each process last took the lane from another one. Its successor may lead before it tells of its own end. */
  const ledSince = new Map<string, number>();
  /** By process: its hand-overs without a rest. Each pin allows it one. */
  const early = new Map<string, number>();
  let pins = 0;
  let leader = '';
  for (const entry of history.entries) {
    if (entry.is === 'fault' && entry.text.startsWith(pinNote(''))) pins++;
    if (entry.is !== 'event') continue;
    const { who, event, t } = entry;
    if (event.type === 'role' && event.to === 'promoting') promotingAt.set(who, t);
    if (event.type === 'role' && event.to === 'leader') {
      if (who !== leader) ledSince.set(who, promotingAt.get(who)!);
      leader = who;
      if (t > (history.convergedAt ?? Infinity)) tell(`${who} took the lane while all was in order`, entry);
    }
    if (balancedTo(entry) === undefined) continue;
    const ledMs = Math.ceil(t - ledSince.get(who)!);
    if (ledMs >= REST_LEASES * ttlMs) continue;
    early.set(who, (early.get(who) ?? 0) + 1);
    if (early.get(who)! > pins) tell(`${who} handed the lane over after ${ledMs} ms, without a rest`, entry);
  }
  const late = history.entries.filter((entry) => entry.t > steadyAt && balancedTo(entry) !== undefined);
  if (late.length > 1) tell(`the lane was moved ${late.length} times in a fleet that did not change`, ...late);
  return found;
}
