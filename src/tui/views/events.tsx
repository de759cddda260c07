// What has happened, newest first.
import type { ReactNode } from 'react';
import type { Column } from '../components/columns.js';
import { Details, eventFact, type Fact } from '../components/details.js';
import { Table, useWrappedLines } from '../components/table.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { listEvents, type EventRow } from '../model/event-log.js';
import { changesSince } from '../model/since.js';
import { age, clockOf } from '../text.js';

const LEVELS = { ok: 'OK', info: undefined, warn: 'WARN', crit: 'CRIT' } as const;

const COLUMNS: Column<EventRow>[] = [
  { head: '', text: ({ wall }) => clockOf(wall).slice(0, -1), tone: () => 'dim' },
  { head: '', minWidth: 4, text: ({ level }) => LEVELS[level] ?? '-', tone: ({ level }) => LEVELS[level] },
  { head: '', text: (event) => eventFact(event)[1] },
];

export function useEventLines(): number {
  return useWrappedLines(COLUMNS, listEvents(useReading()));
}

export function Events(): ReactNode {
  const { state, page } = useWatch();
  const events = listEvents(useReading());
  const mark = state.marks.get(page.scope);
  return (
    <Table
      title="EVENTS"
      note={mark && `${events.filter(({ wall }) => wall > mark.wall).length} since ${clockOf(mark.wall)}`}
      rows={events}
      columns={COLUMNS}
      idOf={({ id }) => id}
      keywords={({ kind, level }) => `${kind} ${level}`}
      sorts={{ age: (a, b) => a.wall - b.wall }}
      route={({ id }) => ({ view: 'event', id })}
      hasHeading={false}
      wraps="always"
      empty="no events yet"
    />
  );
}

export function EventDetails(): ReactNode {
  const { page } = useWatch();
  const reading = useReading();
  const event = listEvents(reading).find(({ id }) => id === page.id);
  if (!event) return <Details title="EVENT" facts={[]} empty="this event has recurred, or is no longer kept" />;
  return (
    <Details
      title="EVENT"
      facts={[
        [event.level, event.text, { tone: LEVELS[event.level] }],
        ['time', `${new Date(event.wall).toISOString()} (${age(reading.wall - event.wall)} ago)`],
        ['kind', event.kind],
        ['about', event.subject],
        event.count > 1 && ['seen', `${event.count} times, each within a minute of the last`],
        ...event.facts.map((text, index): Fact => [index === 0 ? 'at that moment' : '', text]),
      ]}
    />
  );
}

export function Since(): ReactNode {
  const { state, page } = useWatch();
  const reading = useReading();
  const mark = state.marks.get(page.scope) ?? reading;
  const { facts, events, isTruncated } = changesSince(mark, reading);
  return (
    <Details
      title="SINCE"
      facts={[
        ['mark', `${clockOf(mark.wall)}, ${age(reading.at - mark.at)} ago; m sets a new mark`],
        facts.length === 0 && ['', 'the state is unchanged', { tone: 'OK' }],
        ...facts.map(({ what, was, is }): Fact => [what, `${was}, now ${is}`]),
        events.length === 0 && ['', 'no events'],
        ...events.map(eventFact),
        isTruncated && ['', 'earlier events are no longer kept', { tone: 'WARN' }],
      ]}
    />
  );
}
