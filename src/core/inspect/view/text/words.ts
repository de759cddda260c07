// Phrases that the sentences of the diagnosis share. Pure.
import { groupBy } from '../../../base/group-by.js';

/** `1 block`, `2 blocks`. */
export function formatCount(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** `height 7`, `heights 7 to 9`. */
export function formatHeightRange(noun: string, from: number, to: number): string {
  return from === to ? `${noun} ${from}` : `${noun}s ${from} to ${to}`;
}

/** The verb form that agrees with a list of subjects. */
export function verb(subjects: readonly unknown[], singular: string, plural: string): string {
  return subjects.length === 1 ? singular : plural;
}

/** `a, b with X` for each value. Empty if all that have a value agree. */
export function describeDifference<Row extends { id: string }>(rows: Row[], valueOf: (row: Row) => string): string[] {
  const sides = [...groupBy(rows, (row) => valueOf(row) || undefined)];
  return sides.length < 2 ? [] : sides.map(([value, alike]) => `${alike.map(({ id }) => id).join(', ')} with ${value}`);
}
