// The events of `seq events` as a table, and as lines that follow each other.
import { printable } from '../../../core/text/printable.js';
import { pickFields } from '../fields.js';
import type { Line } from '../../output/outputs.js';
import { wireLine } from '../wire.js';
import type { ResultOf } from '../result.js';

const COLUMNS = ['at', 'lane', 'kind', 'level', 'subject', 'text'] as const;

type Event = Line<'events'>;

export function eventsResult(events: readonly Event[]): ResultOf<'events'> {
  const columns = COLUMNS.map((key) => ({ key, prose: key === 'text' }));
  return { data: { events }, items: events, tables: [{ columns, rows: events.map((event) => ({ ...event })) }] };
}

export function eventLine(event: Event, asJson: boolean, fields: string[]): string {
  const all = wireLine('events', event);
  const shown = (fields.length > 0 ? pickFields(all, fields) : all) as Record<string, string | null>;
  if (asJson) return `${JSON.stringify(shown)}\n`;
  // No cell is empty, because the `read` of a shell takes two tabs in a row for one.
  return `${(fields.length > 0 ? fields : COLUMNS).map((key) => printable(shown[key] || '-')).join('\t')}\n`;
}
