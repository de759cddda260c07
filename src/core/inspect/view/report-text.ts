// The words for a finding of the cluster report, with the lanes that it affects. Pure.
import { countText } from '../../base/names-text.js';
import type { ClusterNotice } from './cluster-report.js';

const MAX_NAMES_LENGTH = 40;

/** `ownLane` is the lane that the reader is looking at, which needs no mention. */
export function findingText(found: ClusterNotice & { harmedLanes?: string[] }, ownLane: string | null = ''): string {
  const { reason, lane, lanes, subject, harmedLanes = [] } = found;
  if (lane === null) return reason;
  const others = (harmedLanes.length > 0 ? harmedLanes : lanes).filter((name) => name !== lane);
  if (lane !== ownLane) return `${laneNames([lane, ...others])}: ${reason}`;
  const isSelfEvident = others.length === 0 || (subject.kind !== 'lane' && harmedLanes.length === 0);
  return isSelfEvident ? reason : `${reason}; also in ${laneNames(others)}`;
}

/** As many names as fit half a line. */
function laneNames(lanes: readonly string[]): string {
  const names = lanes.map((name) => name || 'the default lane');
  let shown = 1;
  while (shown < names.length && names.slice(0, shown + 1).join(', ').length <= MAX_NAMES_LENGTH) shown += 1;
  const rest = names.length - shown;
  return `${names.slice(0, shown).join(', ')}${rest === 0 ? '' : ` and ${countText(rest, 'more lane')}`}`;
}
