// The events of `seq watch` as data for scripts (`seq events`). The first ones tell the present state, and each later
// one is a difference between two probes. So a state that begins and ends between two probes is not seen.
import type { Verdict } from '../core/errors/verdicts.js';
import type { ClusterView } from '../core/inspect/view/cluster-view.js';
import type { LaneRow, NodeShare, Overview } from '../core/inspect/survey/overview.js';
import { levelOf, type Change } from './model/lane-events.js';
import type { FleetSource } from './sources/fleet-source.js';
import type { LaneSource } from './sources/lane-source.js';
import { eachReading, type Pace } from './sources/source.js';

export interface ClusterEvent extends Change {
  /** When it was seen, in ISO 8601. */
  at: string;
  /** Null for an event of all lanes. */
  lane: string | null;
  /** The state of that lane after the event. */
  verdict: Verdict;
  leader: string | null;
  epoch: number | null;
}

type Undated = Omit<ClusterEvent, 'at'>;
type Emit = (events: ClusterEvent[]) => Promise<void>;

/** Resolves when aborted, or after `count` probes. `check` sees the first probe, and may throw. */
export async function laneEvents(
  source: LaneSource,
  options: Pace & { check(view: ClusterView): void },
  emit: Emit,
): Promise<void> {
  let told = -1;
  await eachReading(source, options, async ({ cluster: view, lane, wall }) => {
    const { events } = lane!;
    const { verdict, leader } = view;
    const state = { lane: source.scope, verdict, leader: leader?.id ?? null, epoch: leader?.epoch ?? null };
    if (told < 0) options.check(view);
    const found =
      told < 0
        ? [verdictChange(view), view.locksOnly ? NEEDS_NO_LEADER : leaderChange(state, view.leaderKnown)]
        : events.filter(({ seq }) => seq > told).reverse();
    told = events[0]?.seq ?? 0;
    const undated = found.map(({ kind, level, subject, text }) => ({ kind, level, subject, text, ...state }));
    await emit(dated(undated, wall));
  });
}

/** As `laneEvents`, for the lanes that fit a pattern. */
export async function fleetEvents(source: FleetSource, pace: Pace, emit: Emit): Promise<void> {
  let before: Overview | undefined;
  await eachReading(source, pace, async ({ fleet, wall }) => {
    await emit(dated(fleetChanges(before, fleet!), wall));
    before = fleet!;
  });
}

/** One lost node changes the verdict of every lane, so nodes and the verdict are told once for the whole fleet. */
function fleetChanges(before: Overview | undefined, after: Overview): Undated[] {
  const { whole } = after;
  const ofAll = { lane: null, verdict: whole.verdict, leader: null, epoch: null };
  const former = new Map(before?.lanes.map((row) => [row.name, row]));
  return [
    ...(before?.whole.verdict === whole.verdict ? [] : [{ ...verdictChange(whole), ...ofAll }]),
    ...(before ? nodeChanges(before.nodes, after.nodes) : []).map((change) => ({ ...change, ...ofAll })),
    ...after.lanes.flatMap((row) => laneChanges(former.get(row.name), row, before === undefined)),
  ];
}

function laneChanges(was: LaneRow | undefined, row: LaneRow, isFirst: boolean): Undated[] {
  const { name, verdict, leader, epoch } = row;
  const state = { lane: name, verdict, leader, epoch };
  const found: Change[] = [];
  if (!isFirst && was?.state !== row.state)
    found.push({ kind: 'membership', level: 'info', subject: name, text: `the lane is ${row.state}` });
  if (row.state === 'open' && (was?.leader !== leader || (leader !== null && was.epoch !== epoch)))
    found.push(leaderChange(state, verdict !== 'UNKNOWN'));
  return found.map((change) => ({ ...change, ...state }));
}

function nodeChanges(before: readonly NodeShare[], after: readonly NodeShare[]): Change[] {
  const statesOf = (nodes: readonly NodeShare[], id: string): string =>
    Object.keys(nodes.find((node) => node.id === id)?.states ?? {})
      .sort()
      .join(' or ');
  return [...new Set([...before, ...after].map(({ id }) => id))].flatMap((id): Change[] => {
    const was = statesOf(before, id);
    const is = statesOf(after, id);
    if (was === is) return [];
    if (was === '' || is === '')
      return [{ kind: 'membership', level: 'info', subject: id, text: `${id} is ${is ? 'a' : 'no longer a'} member` }];
    return [{ kind: 'node', level: is === 'OK' ? 'ok' : 'warn', subject: id, text: `${id} is ${is} (was ${was})` }];
  });
}

function verdictChange({ verdict, reason }: { verdict: Verdict; reason: string }): Change {
  return { kind: 'verdict', level: levelOf(verdict), subject: '', text: `verdict ${verdict}: ${reason}` };
}

const NEEDS_NO_LEADER: Change = {
  kind: 'leader',
  level: 'info',
  subject: '',
  text: 'there is no leader, but seq lock works without one',
};

function leaderChange({ leader, epoch }: Pick<ClusterEvent, 'leader' | 'epoch'>, isKnown: boolean): Change {
  if (leader !== null)
    return { kind: 'leader', level: 'ok', subject: leader, text: `${leader} leads in epoch ${epoch}` };
  if (isKnown) return { kind: 'leader', level: 'crit', subject: '', text: 'there is no leader' };
  return { kind: 'leader', level: 'warn', subject: '', text: 'the leader is unknown' };
}

function dated(events: readonly Undated[], wall: number): ClusterEvent[] {
  const at = new Date(wall).toISOString();
  return events.map((event) => ({ at, ...event }));
}
