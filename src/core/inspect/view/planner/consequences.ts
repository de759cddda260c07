// Puts repetitions and consequences under their cause, for a terminal. Programs get every finding. Pure.
import { namesText } from '../../../base/names-text.js';
import type { ClusterFinding, ClusterNotice } from '../cluster-report.js';

type Found = ClusterNotice & Partial<ClusterFinding>;

/**
 * Returns the findings that keep an entry, each with the clauses that stand for those under it. `headline` always keeps
 * its entry, because it gives the verdict its code.
 */
export function foldConsequences(all: readonly Found[], headline: Found | undefined): Map<Found, string[]> {
  // No cause is a result of its own consequence, and the first subject of an error has no earlier one, so this ends.
  const rootOf = (one: Found): Found => {
    const cause = all.find((other) => isResultOf(one, other)) ?? all.find((other) => hasSameError(one, other));
    return one === headline || cause === undefined || cause === one ? one : rootOf(cause);
  };
  const groups = new Map(all.filter((one) => rootOf(one) === one).map((root) => [root, [] as Found[]]));
  for (const one of all) if (!groups.has(one)) groups.get(rootOf(one))!.push(one);
  return new Map([...groups].map(([root, folded]) => [root, describeFolded(root, folded)]));
}

/** The codes may differ, because a notice about an error becomes a finding when the error lasts. */
function hasSameError(one: Found, other: Found): boolean {
  return one.sharedError !== undefined && one.sharedError === other.sharedError;
}

function isResultOf({ resultOf, subject, lanes, verdict }: Found, cause: Found): boolean {
  if (!resultOf?.codes.some((code) => code === cause.code) || verdict !== cause.verdict) return false;
  // Replicas that fail alike share a finding about their lane.
  const isOfSequencer = cause.subject.kind === 'lane' || cause.subject.id === resultOf.id;
  return isOfSequencer && (subject.kind !== 'lane' || lanes.every((lane) => cause.lanes.includes(lane)));
}

function describeFolded(root: Found, folded: readonly Found[]): string[] {
  const subjects = folded.filter((one) => hasSameError(one, root)).map(({ subject }) => subject.id);
  const alike = [...new Set(subjects)].filter((id) => id !== root.subject.id);
  const results = folded.flatMap(({ code, resultOf }) => (code !== root.code && resultOf ? resultOf.text : []));
  return [
    ...(alike.length > 0 ? [`the same fault is also on ${namesText(alike)}`] : []),
    ...(results.length > 0 ? [`as a result, ${[...new Set(results)].join(', and ')}`] : []),
  ];
}
