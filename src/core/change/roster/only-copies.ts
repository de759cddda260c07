// Warns before an operator retires a store that has blocks which no other running sequencer has (docs/DISK.md). The
// evidence is the presence records, so stopped sequencers and backups are not counted as copies.
import { quorumOf } from '../../timings/config.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { namesText } from '../../text/names-text.js';
import { LANES_AT_ONCE } from '../../fleet/lanes-held.js';
import { mergePresence, type SequencerRow } from '../../inspect/view/sequencers/presence.js';
import { findLane, memberViews, type FoundLane, type LaneAccess } from '../../nodes/discovery/find-lane.js';
import { mapConcurrently } from '../../base/concurrency.js';
import type { Height } from '../../protocol/types.js';

export interface RetiringStore {
  /** The subject of the warning, such as `the store of seq-a`. */
  name: string;
  /** The sequencer that runs on the store. Without one, the store may have any block. */
  sequencer?: string;
  /** Other sequencers that are leaving, whose stores are not counted. */
  leaving?: readonly string[];
}

export interface LaneCopies {
  lane: string;
  /** The nodes have every block above this height. Undefined without a quorum. */
  floor: Height | undefined;
  running: Pick<SequencerRow, 'id' | 'heightFrom' | 'height' | 'margin'>[];
}

/** Reads the default lane and these lanes. */
export function readLaneCopies(access: LaneAccess, lanes: readonly string[]): Promise<LaneCopies[]> {
  const all = [...new Set([...lanes, DEFAULT_LANE])];
  return mapConcurrently(all, LANES_AT_ONCE, async (lane) => copiesIn(await findLane(access, lane)));
}

function copiesIn(found: FoundLane): LaneCopies {
  const views = memberViews(found).filter(({ admission }) => admission === 'admitted');
  const hasQuorum = views.length > 0 && views.length >= quorumOf(found.members.length);
  return {
    lane: found.lane,
    floor: hasQuorum ? Math.max(...views.map(({ floor }) => floor)) : undefined,
    running: mergePresence(views, null).filter(({ alive, role }) => alive && role !== 'stopping'),
  };
}

export function onlyCopyWarnings(store: RetiringStore, lanes: readonly LaneCopies[]): string[] {
  const found = lanes.flatMap((lane) => findOnlyCopy(store, lane) ?? []);
  return [true, false].flatMap((isCertain) => {
    const blocks = found.filter((one) => one.isCertain === isCertain).map(({ text }) => text);
    if (blocks.length === 0) return [];
    return (
      `${store.name} ${isCertain ? 'has the only known' : 'may have the only'} copy of ${namesText(blocks)}. ` +
      'No remaining sequencer reports having them, so unless a backup has them, save them with ' +
      'seq backup create TARGET --store DIR before you delete the store'
    );
  });
}

function findOnlyCopy(
  { sequencer, leaving = [] }: RetiringStore,
  { lane, floor, running }: LaneCopies,
): { text: string; isCertain: boolean } | undefined {
  const where = lane === DEFAULT_LANE ? 'the default lane' : `lane ${lane}`;
  if (floor === undefined) return { text: `blocks of ${where} (which has no quorum)`, isCertain: false };
  const own = running.find(({ id }) => id === sequencer);
  const others = running.filter(({ id }) => id !== sequencer && !leaving.includes(id));
  // The height in a record lags, but a store that follows the nodes has reached their floor.
  const lastOf = ({ margin, height }: LaneCopies['running'][number]): Height =>
    margin === 'outside' || height === 0 ? Math.min(height, floor) : floor;
  const ranges = others.map((one) => ({ first: one.heightFrom ?? Infinity, last: lastOf(one) }));
  let from = own?.heightFrom ?? 1;
  let to = own ? lastOf(own) : floor;
  for (const { first, last } of ranges.sort((a, b) => a.first - b.first))
    if (first <= from) from = Math.max(from, last + 1);
  for (const { first, last } of ranges.reverse()) if (last >= to) to = Math.min(to, first - 1);
  if (from > to) return undefined;
  const unreported = others.filter(({ heightFrom }) => heightFrom === undefined).map(({ id }) => id);
  const doubt = unreported.length > 0 ? ` (the store on ${namesText(unreported)} reports no range)` : '';
  return {
    text: `blocks ${from} to ${to} of ${where}${doubt}`,
    isCertain: own?.heightFrom !== undefined && unreported.length === 0,
  };
}
