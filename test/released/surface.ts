// The surface of a program is all that another program can rely on: subjects (a command, a schema, a route), each with
// its facts (a flag, a field and its type, a status). A later version loses only what removed.ts lists.

export type Surface = Record<string, string[]>;

/** One line for each subject or fact of `released` that `today` lacks. */
export function lost(released: Surface, today: Surface): string[] {
  return Object.entries(released).flatMap(([subject, facts]) => {
    const kept = today[subject];
    if (kept === undefined) return [`${subject} | is gone`];
    return facts.filter((fact) => !holds(fact, kept)).map((fact) => `${subject} | ${fact}`);
  });
}

/** A field that was null promised only that it is there. */
function holds(fact: string, kept: string[]): boolean {
  if (!fact.endsWith(': null')) return kept.includes(fact);
  return kept.some((other) => other.startsWith(fact.slice(0, -'null'.length)));
}
