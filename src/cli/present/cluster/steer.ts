// What `seq lane move`, `pin`, `unpin`, `balance` and `drain` answer.
import { seq, type GivenStep } from '../../../core/errors/steps.js';
import { remainingText } from '../../../core/fleet/processes.js';
import type { Drained } from '../../../core/change/placement/drain-process.js';
import type { Placed, PlacedLane } from '../../../core/change/placement/place-lanes.js';
import { allKeys } from '../all-keys.js';
import type { ResultOf, Table } from '../result.js';

interface Around {
  command: GivenStep;
}

const moves = ({ from, to, fromGroup }: PlacedLane): boolean => fromGroup !== undefined || (to !== null && to !== from);

export function placedResult({ lanes, changed, dryRun, warnings }: Placed, around: Around): ResultOf<'lane.move'> {
  const moved = lanes.filter(moves).length;
  return {
    data: { lanes: allKeys(lanes), moved, changed, dryRun },
    warnings,
    facts: [[dryRun ? 'would move' : 'moved', `${moved} of ${lanes.length} lanes`]],
    tables: [laneTable(lanes)],
    next: [dryRun && moved + changed > 0 ? around.command : seq('lane ls')],
  };
}

/** The share of each process, and only the lanes that move. */
export function balancedResult(placed: Placed, around: Around): ResultOf<'lane.balance'> {
  const { lanes, changed, dryRun } = placed;
  const moving = lanes.filter(moves);
  const processes = placed.processes.map(({ id, group, capacity }) => ({
    id,
    ...(group !== undefined && { group }),
    capacity,
    before: lanes.filter(({ from }) => from === id).length,
    after: lanes.filter(({ from, to }) => (to ?? from) === id).length,
  }));
  const hasGroups = processes.some(({ group }) => group !== undefined);
  const counts = ['capacity', 'before', 'after'].map((key) => ({ key, align: 'right' as const }));
  return {
    ...placedResult(placed, around),
    data: { lanes: allKeys(moving), moved: moving.length, changed, dryRun, processes: allKeys(processes) },
    tables: [
      {
        columns: [{ key: 'id', label: 'PROCESS' }, ...(hasGroups ? [{ key: 'group' }] : []), ...counts],
        rows: processes,
      },
      ...(moving.length > 0 ? [laneTable(moving)] : []),
    ],
  };
}

function laneTable(lanes: readonly PlacedLane[]): Table {
  const hasGroups = lanes.some(({ group }) => group !== undefined);
  return {
    columns: [
      { key: 'lane' },
      { key: 'from' },
      { key: 'to' },
      { key: 'pinned' },
      ...(hasGroups ? [{ key: 'group' }] : []),
    ],
    rows: lanes.map(({ name, from, to, pinned, group = '-', fromGroup }) => ({
      lane: name,
      from: from ?? '-',
      to: to ?? '-',
      pinned: pinned ? 'yes' : 'no',
      ...(hasGroups && { group: fromGroup === undefined ? group : `${fromGroup ?? 'none'}->${group}` }),
    })),
  };
}

export function drainEffect({ id, led, successors, warnings }: Drained): string[] {
  return [
    `${id} hands over its ${led} lanes to ${successors.join(', ') || 'nobody'}, refers its ` +
      'clients to the new leaders, and exits.',
    ...warnings,
  ];
}

export function drainedResult(
  { warnings, ...drained }: Drained,
  around: Around,
  isUndone = false,
): ResultOf<'lane.drain'> {
  const { id, state, remaining, successors } = drained;
  const next = {
    running: around.command,
    draining: seq('lane drain', id, { wait: true }),
    ended: seq('lane ls'),
  };
  return {
    data: drained,
    warnings,
    facts: [
      [{ running: isUndone ? 'stays' : 'would drain', draining: 'draining', ended: 'ended' }[state], id],
      ['successors', successors.join(', ') || 'none'],
      ['remaining', remainingText(remaining)],
    ],
    next: [next[isUndone ? 'ended' : state]],
  };
}
