// The words for a finding of the cluster report, with the lanes that it affects. Pure.
import { countText } from '../../base/names-text.js';
import { clausesOf } from './clauses.js';
import type { ClusterNotice } from './cluster-report.js';

const MAX_NAMES_LENGTH = 40;

/**
 * `ownLane` is the lane that the reader is looking at, which needs no mention. What holds in only one lane is
 * attributed to that lane.
 */
export function findingText(found: ClusterNotice & { harmedLanes?: string[] }, ownLane: string | null = ''): string {
  const { reason, lane, lanes, subject, harmedLanes = [] } = found;
  if (lane === null) return reason;
  const others = (harmedLanes.length > 0 ? harmedLanes : lanes).filter((name) => name !== lane);
  const { code, ownClauses = [] } = others.length > 0 ? found : { code: found.code };
  const also = `${reason}; ${ownClauses.length > 0 ? `${code} ` : ''}also in ${laneNames(others)}`;
  if (lane !== ownLane) {
    const clauses = clausesOf(reason);
    if (ownClauses.includes(clauses[0]!)) return `${laneNames([lane])}: ${also}`;
    const shared = clauses.filter((one) => !ownClauses.includes(one)).join('; ');
    const own = ownClauses.length > 0 ? `; in ${laneNames([lane])}, ${ownClauses.join('; ')}` : '';
    return `${laneNames([lane, ...others])}: ${shared}${own}`;
  }
  const isSelfEvident = others.length === 0 || (subject.kind !== 'lane' && harmedLanes.length === 0);
  return isSelfEvident ? reason : also;
}

/** As many names as fit half a line. */
function laneNames(lanes: readonly string[]): string {
  const names = lanes.map((name) => name || 'the default lane');
  let shown = 1;
  while (shown < names.length && names.slice(0, shown + 1).join(', ').length <= MAX_NAMES_LENGTH) shown += 1;
  const rest = names.length - shown;
  return `${names.slice(0, shown).join(', ')}${rest === 0 ? '' : ` and ${countText(rest, 'more lane')}`}`;
}
