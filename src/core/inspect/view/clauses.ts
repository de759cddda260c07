// The clauses of a finding's reason, for a finding that several lanes share. Pure.

/** Lanes are read a moment apart, so their times differ without a difference in what has happened. */
const DURATION = /\d+(?:\.\d+)? ?(?:ms|s|min)\b/g;

/** A semicolon inside parentheses ends no clause. They may be nested, or unbalanced in the text of a child process. */
export function clausesOf(reason: string): string[] {
  const clauses: string[] = [];
  let depth = 0;
  for (const part of reason.split('; ')) {
    clauses.push(depth > 0 ? `${clauses.pop()}; ${part}` : part);
    for (const [mark] of part.matchAll(/[()]/g)) depth = Math.max(0, depth + (mark === '(' ? 1 : -1));
  }
  return clauses;
}

/** The clauses of `reason` that one of the `others` lacks. */
export function findOwnClauses(reason: string, others: readonly string[]): string[] {
  const timeless = (text: string): string => text.replace(DURATION, '');
  const differing = [...new Set(others)].filter((one) => one !== reason).map((one) => clausesOf(timeless(one)));
  return clausesOf(reason).filter((clause) => differing.some((clauses) => !clauses.includes(timeless(clause))));
}
