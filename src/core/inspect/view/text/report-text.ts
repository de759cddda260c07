// The words for a finding of the cluster report, with the lanes that it affects. Pure.
import { countText, namesText } from '../../../text/names-text.js';
import type { ClusterNotice } from '../planner/cluster-report.js';
import type { SummaryEntry } from '../planner/consequences.js';

const MAX_NAMES_LENGTH = 40;

type Found = ClusterNotice & { harmedLanes?: string[] };

/** `ownLane` is the lane that the reader is looking at, which needs no mention. */
export function findingText(found: Found, ownLane: string | null = ''): string {
  return findingClauses(found, ownLane).join('; ');
}

/** The headline comes first. What holds in only one lane is attributed to that lane. */
export function findingClauses(found: Found, ownLane: string | null): string[] {
  const { code, texts, lane, lanes, subject, harmedLanes = [] } = found;
  const all = texts.map(({ text }) => text);
  const own = texts.flatMap(({ text, isShared }) => (isShared ? [] : text));
  const others = (harmedLanes.length > 0 ? harmedLanes : lanes).filter((name) => name !== lane);
  const also = others.length === 0 ? [] : [`${own.length > 0 ? `${code} ` : ''}also in ${laneNames(others)}`];
  if (lane === null) return all;
  if (lane === ownLane) return subject.kind !== 'lane' && harmedLanes.length === 0 ? all : [...all, ...also];
  if (others.length === 0 || !texts[0]?.isShared) return prefixed(`${laneNames([lane])}: `, [...all, ...also]);
  const shared = texts.flatMap(({ text, isShared }) => (isShared ? text : []));
  return [...prefixed(`${laneNames([lane, ...others])}: `, shared), ...prefixed(`in ${laneNames([lane])}, `, own)];
}

/** The clauses that follow those of the entry's own finding. */
export function addedClauses({ found, causes, alike, results }: SummaryEntry, ownLane: string | null): string[] {
  const isOfSameLanes = ({ lanes, texts }: Found): boolean =>
    lanes.join() === found.lanes.join() && texts.every(({ isShared }) => isShared);
  const named = [found, ...causes].map(({ subject }) => subject.id);
  const others = [...new Set(alike.map(({ subject }) => subject.id))].filter((id) => !named.includes(id));
  return [
    ...causes.flatMap((one) => findingClauses(isOfSameLanes(one) ? { ...one, lane: null } : one, ownLane)),
    ...(others.length > 0 ? [`the same fault is also on ${namesText(others)}`] : []),
    ...(results.length > 0 ? [`as a result, ${[...new Set(results)].join(', and ')}`] : []),
  ];
}

export function prefixed(prefix: string, clauses: readonly string[]): string[] {
  return clauses.map((clause, at) => (at === 0 ? prefix + clause : clause));
}

/** As many names as fit half a line. */
function laneNames(lanes: readonly string[]): string {
  const names = lanes.map((name) => name || 'the default lane');
  let shown = 1;
  while (shown < names.length && names.slice(0, shown + 1).join(', ').length <= MAX_NAMES_LENGTH) shown += 1;
  const rest = names.length - shown;
  return `${names.slice(0, shown).join(', ')}${rest === 0 ? '' : ` and ${countText(rest, 'more lane')}`}`;
}
