// The line `recent` of `seq status`. Pure.
import { RECENT_MS, type Incident } from '../../../core/inspect/history/incidents.js';
import { inWords } from '../../../core/inspect/view/sequencers/lease.js';
import { duration } from '../../../core/text/duration.js';
import { countText } from '../../../core/text/names-text.js';
import { formatDuration } from '../../../core/text/units.js';
import type { Fact } from '../result.js';

const MIN_SHOWN_MS = 100;

/** The first incident, and the number of the others. `ownLane` needs no mention. */
export function recentLines(incidents: readonly Incident[], ownLane: string): Fact[] {
  const [first, ...others] = incidents;
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `; ${others.length} more in seq history --since ${formatDuration(RECENT_MS)}`;
  return [['recent', describeIncident(first, ownLane) + more]];
}

function describeIncident(incident: Incident, ownLane: string): string {
  const { kind, lanes, durationMs, isMaxDuration, ageMs, code, subject, cause } = incident;
  const place = lanes.length === 1 ? `lane ${lanes[0]}` : countText(lanes.length, 'lane');
  const where = lanes.every((lane) => lane === ownLane) ? '' : ` in ${place}`;
  const bound = isMaxDuration ? 'at most ' : '';
  const length = durationMs === null ? '' : ` for ${bound}${inWords(Math.max(MIN_SHOWN_MS, durationMs))},`;
  const what = {
    recovery: length ? `a recovery stopped commits${where}${length}` : `a recovery ended${where}`,
    gap: length ? `commits stopped${where}${length}` : `a failover${where}`,
    finding: length ? `${code}${where}${length}` : `${code} ended${where}`,
    readmission: `${subject} was re-admitted`,
  }[kind];
  return `${what} ${duration(ageMs)} ago (${cause})`;
}
