// What has changed since the operator set a mark. Pure.
import { statesText } from '../../core/inspect/survey/overview.js';
import { listEvents, type EventRow } from './event-log.js';
import { EVENT_LIMIT } from './lane-events.js';
import type { Reading } from './reading.js';
import { listSequencers } from './sequencers.js';
import { leaderText, marginText } from './summary.js';

interface Changes {
  facts: { what: string; was: string; is: string }[];
  events: EventRow[];
  /** Some events after the mark are no longer kept. */
  isTruncated: boolean;
}

export function changesSince(mark: Reading, now: Reading): Changes {
  const events = listEvents(now).filter(({ wall }) => wall > mark.wall);
  const were = stableFacts(mark);
  const are = stableFacts(now);
  const facts = [...new Set([...were.keys(), ...are.keys()])]
    .map((what) => ({ what, was: were.get(what) ?? 'absent', is: are.get(what) ?? 'absent' }))
    .filter(({ was, is }) => was !== is);
  return { facts, events, isTruncated: events.length >= EVENT_LIMIT };
}

/** Round trips, ages and lag are left out, because they change at every reading. */
function stableFacts(reading: Reading): Map<string, string> {
  const { verdict, reasonCode, cluster, lane, fleet } = reading;
  const nodes = fleet?.nodes.map((node) => ({ id: node.id, state: statesText(node) })) ?? cluster.nodes;
  return new Map([
    ['verdict', reasonCode === verdict ? verdict : `${verdict} ${reasonCode}`],
    ['leader', leaderText(reading)],
    ['margin', marginText(reading)],
    ['committed', String(lane?.committed?.height ?? 'unknown')],
    ['cluster', cluster.cluster],
    ['elections', String(reading.leaderChanges)],
    ['hold', cluster.hold === null ? 'none' : `by ${cluster.hold.by}`],
    ...nodes.map(({ id, state }) => [`node ${id}`, state] as const),
    ...listSequencers(reading).map(
      ({ id, role, running }) => [`seq ${id}`, `${role}, pid ${running?.pid ?? '?'}`] as const,
    ),
  ]);
}
