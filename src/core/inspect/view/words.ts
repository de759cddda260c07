// Singular and plural forms for the sentences of the diagnosis. Pure.

/** `1 block`, `2 blocks`. */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** `height 7`, `heights 7 to 9`. */
export function span(noun: string, from: number, to: number): string {
  return from === to ? `${noun} ${from}` : `${noun}s ${from} to ${to}`;
}

/** The verb form that agrees with a list of subjects. */
export function verb(subjects: readonly unknown[], singular: string, plural: string): string {
  return subjects.length === 1 ? singular : plural;
}
