// The unfinished work that no single lane shows: drains, moves between groups, and changes that have reached only some
// lanes. No command stores its progress, so the lanes are compared, and the audit log says who changed them. Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { blank, seq, type SeqStep } from '../../errors/steps.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { ALL_GROUPS } from '../../fleet/groups.js';
import { remainingText, type FleetMember } from '../../fleet/processes.js';
import type { Member } from '../../protocol/configuration.js';
import { newestFirst, type AuditRecord } from '../history/audit-log.js';
import { laneList, MAX_LANES_IN_STEP, UNATTRIBUTED, type UnfinishedWork } from '../view/unfinished.js';

/** What `node replace`, `cluster resize` and `cluster upgrade` change in each lane. */
export interface LaneLayout {
  lane: string;
  members: readonly Member[];
  level: number;
}

/** The recent audit records of a lane, newest first. Empty for a lane that was not read. */
type AuditOf = (lane: string) => readonly AuditRecord[];

const inFleet = (step: SeqStep): SeqStep => ({ ...step, lane: DEFAULT_LANE });

export function authorOf(record: AuditRecord | undefined): Pick<UnfinishedWork, 'by' | 'reason' | 'sinceMs'> {
  if (record === undefined) return UNATTRIBUTED;
  return {
    by: record['by'] ?? null,
    reason: record['reason'] ?? '',
    sinceMs: Math.floor(Number(record['at'])) || null,
  };
}

export function findDrains(processes: readonly FleetMember[], auditOf: AuditOf): UnfinishedWork[] {
  return processes
    .filter(({ draining }) => draining)
    .map(({ id, remaining }) => {
      const latest = auditOf(DEFAULT_LANE).find(
        ({ what, after }) => what === 'lane drain' && after?.split(' ')[0] === id,
      );
      return {
        kind: 'drain',
        key: `drain ${id}`,
        subject: { kind: 'sequencer', id },
        lanes: [],
        text: `${id} is draining, and still has ${remainingText(remaining)}`,
        // A signal begins a drain too, and leaves no record.
        ...authorOf(latest?.['after'] === `${id} ends` ? latest : undefined),
        continueWith: inFleet(seq('lane drain', id, { wait: true })),
        undoWith: inFleet(seq('lane drain', id, { undo: true })),
      };
    });
}

export function findMoves(entries: readonly LaneEntry[], auditOf: AuditOf): UnfinishedWork[] {
  const moving = entries.filter(({ state, group, movingFrom }) => state === 'open' && group && movingFrom);
  const moves = Map.groupBy(moving, ({ group, movingFrom }) => `move ${group} ${movingFrom!.join()}`);
  return [...moves].map(([key, group]) => {
    const { group: to = '', movingFrom: [from = ALL_GROUPS] = [], by, atMs } = group[0]!;
    const lanes = group.map(({ name }) => name);
    const names = lanes.length > MAX_LANES_IN_STEP ? [blank('LANES')] : lanes;
    const moveTo = (target: string): SeqStep =>
      inFleet(seq('lane move', ...names, { to: target, 'across-groups': true }));
    const record = auditOf(DEFAULT_LANE).findLast(
      (one) => ['lane move', 'lane balance'].includes(one['what']!) && one['by'] === by && Number(one['at']) >= atMs,
    );
    const source = from === ALL_GROUPS ? '' : ` from group ${from}`;
    return {
      kind: 'move',
      key,
      subject: { kind: 'group', id: to },
      lanes,
      text: `${laneList(lanes)} ${lanes.length === 1 ? 'is' : 'are'} moving${source} to group ${to}`,
      by,
      reason: authorOf(record).reason,
      sinceMs: atMs,
      continueWith: moveTo(to),
      undoWith: from === ALL_GROUPS ? undefined : moveTo(from),
    };
  });
}

/** One lane of each layout, whose audit log tells which layout is the new one. Empty if all lanes agree. */
export function lanesToCompare(layouts: readonly LaneLayout[]): string[] {
  const groups = [...Map.groupBy(layouts, ({ members, level }) => JSON.stringify([level, members.map(addressOf)]))];
  return groups.length < 2 ? [] : groups.map(([, [first]]) => first!.lane);
}

/** `silentUrls`: the servers that did not respond. */
export function findPartialChanges(
  layouts: readonly LaneLayout[],
  auditOf: AuditOf,
  silentUrls: ReadonlySet<string>,
): UnfinishedWork[] {
  const ids = new Set(layouts.flatMap(({ members }) => members.map(({ id }) => id)));
  return [
    ...[...ids].flatMap((id) => [
      ...partialReplace(id, layouts, auditOf, silentUrls),
      ...partialResize(id, layouts, auditOf),
    ]),
    ...partialUpgrade(layouts, auditOf),
  ];
}

/** An address that no leader has given is only a hint, and may be spelled differently in each lane. */
const addressOf = ({ id, url, since }: Member): string => (since === undefined ? id : `${id}=${url}`);
const memberIn = ({ members }: LaneLayout, id: string): Member | undefined => members.find((one) => one.id === id);
const namesOf = (layouts: readonly LaneLayout[]): string[] => layouts.map(({ lane }) => lane);

function partialReplace(
  id: string,
  layouts: readonly LaneLayout[],
  auditOf: AuditOf,
  silentUrls: ReadonlySet<string>,
): UnfinishedWork[] {
  const holders = layouts.filter((one) => memberIn(one, id));
  const sides = [...Map.groupBy(holders, (one) => memberIn(one, id)!.url).values()];
  const moved = sides.filter((side) => side.some((one) => memberIn(one, id)!.since !== undefined));
  if (sides.length < 2 || moved.length === 0) return [];
  const { done, record } = findChangedSide(moved, 'node replace', auditOf);
  const left = holders.filter((one) => !done.includes(one));
  const [to, from] = [done, left].map((side) => memberIn(side[0]!, id)!.url) as [string, string];
  const replace = seq('node replace', { on: id, to, 'old-server-is-gone': silentUrls.has(from), 'dry-run': true });
  return [
    {
      kind: 'replace',
      key: `replace ${id}`,
      subject: { kind: 'node', id },
      lanes: namesOf(left),
      text:
        `${id} has moved to ${to} in ${laneList(namesOf(done))}, but is still at ${from} in ` +
        `${laneList(namesOf(left))}; a replacement cannot be undone`,
      ...authorOf(record),
      continueWith: inFleet(replace),
    },
  ];
}

function partialResize(id: string, layouts: readonly LaneLayout[], auditOf: AuditOf): UnfinishedWork[] {
  const holders = layouts.filter((one) => memberIn(one, id));
  const others = layouts.filter((one) => !memberIn(one, id));
  if (others.length === 0) return [];
  const { url, since } = memberIn(holders[0]!, id)!;
  const { done, record } = findChangedSide(since ? [holders, others] : [others], 'cluster resize', auditOf);
  const isAdded = done === holders;
  const left = namesOf(isAdded ? others : holders);
  const add = inFleet(seq('cluster resize', { add: `${id}=${url}`, 'dry-run': true }));
  const remove = inFleet(seq('cluster resize', { remove: id, 'dry-run': true }));
  const change = isAdded ? 'added to' : 'removed from';
  return [
    {
      kind: 'resize',
      key: `resize ${id}`,
      subject: { kind: 'node', id },
      lanes: left,
      text: `${id} (${url}) was ${change} ${laneList(namesOf(done))}, but not yet ${change} ${laneList(left)}`,
      ...authorOf(record),
      continueWith: isAdded ? add : remove,
      // A removal retires the node's data in the lane, and only an empty server can be added.
      undoWith: isAdded ? remove : undefined,
    },
  ];
}

function partialUpgrade(layouts: readonly LaneLayout[], auditOf: AuditOf): UnfinishedWork[] {
  const level = Math.max(...layouts.map((one) => one.level));
  const left = namesOf(layouts.filter((one) => one.level < level));
  if (left.length === 0) return [];
  const { record } = findChangedSide([layouts.filter((one) => one.level === level)], 'cluster upgrade', auditOf);
  return [
    {
      kind: 'upgrade',
      key: 'upgrade',
      subject: { kind: 'lane', id: left[0]! },
      lanes: left,
      text: `the upgrade to format level ${level} has not reached ${laneList(left)}; an upgrade cannot be undone`,
      ...authorOf(record),
      continueWith: inFleet(seq('cluster upgrade')),
    },
  ];
}

/** The side that the command changed last. Without a record it is not the default lane's, which is changed last. */
function findChangedSide(sides: LaneLayout[][], command: string, auditOf: AuditOf) {
  const [latest] = sides
    .map((done) => {
      const records = done.flatMap(({ lane }) => auditOf(lane)).filter(({ what }) => what === command);
      const record = records.sort(newestFirst).at(0);
      const rank = Number(record?.['at']) || (namesOf(done).includes(DEFAULT_LANE) ? -1 : 0);
      return { done, record, rank };
    })
    .sort((a, b) => b.rank - a.rank);
  return latest!;
}
