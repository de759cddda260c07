// The clauses of a finding's reason, for a finding that several lanes share. Pure.

/** Lanes are read a moment apart, so their times differ without a difference in what has happened. */
const DURATION = /\d+(?:\.\d+)? ?(?:ms|s|min)\b/g;

export function clausesOf(reason: string): string[] {
  return reason.split(/; (?![^(]*\))/);
}

/** The clauses of `reason` that one of the `others` lacks. */
export function findOwnClauses(reason: string, others: readonly string[]): string[] {
  const timeless = (text: string): string => text.replace(DURATION, '');
  const differing = [...new Set(others)].filter((one) => one !== reason).map((one) => clausesOf(timeless(one)));
  return clausesOf(reason).filter((clause) => differing.some((clauses) => !clauses.includes(timeless(clause))));
}
