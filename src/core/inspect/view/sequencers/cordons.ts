// The cordons of a lane's sequencers. A running sequencer reports its own, and the nodes keep the others. Pure.
import { newestCordonMark, type Cordon } from '../../../format/heartbeat/cordon.js';
import type { NodeView } from '../../../protocol/types.js';
import { isRunning, type AbsentSequencer, type SequencerRow } from './presence.js';

export interface ReportedCordon extends Cordon {
  id: string;
  isDown: boolean;
  isOfFleet: boolean;
}

export type CordonMarks = NonNullable<NodeView['cordons']>;

interface KnownSequencers {
  sequencers: readonly SequencerRow[];
  absent: readonly AbsentSequencer[];
}

export function marksIn(views: readonly NodeView[]): CordonMarks {
  return views.flatMap(({ cordons = [] }) => cordons);
}

/** `fleetMarks` are those of the default lane. They apply to this lane's sequencers that belong to a fleet. */
export function reportCordons(
  { sequencers, absent }: KnownSequencers,
  ownMarks: CordonMarks,
  fleetMarks: CordonMarks = [],
): ReportedCordon[] {
  const isOfFleet = (id: string): boolean => [...sequencers, ...absent].some((one) => one.id === id && one.lanes);
  const marks = [...ownMarks, ...fleetMarks.filter(({ id }) => isOfFleet(id))];
  const ids = new Set([...sequencers.filter(({ cordoned }) => cordoned), ...marks].map(({ id }) => id));
  return [...ids].sort().flatMap((id) => {
    const row = sequencers.find((one) => one.id === id);
    const isDown = row === undefined || !isRunning(row);
    const marked = newestCordonMark(marks.flatMap((one) => (one.id === id ? one.mark : [])));
    const cordon = isDown && marked.version > 0 ? marked.cordon : row?.cordoned;
    return cordon ? { id, ...cordon, isDown, isOfFleet: isOfFleet(id) } : [];
  });
}
