// `seq lane move`, `pin`, `unpin` and `balance` (docs/LANES.md). They move nothing themselves: they write into the
// registry where a lane belongs, and watch its leader hand it over. So a command that is interrupted leaves nothing
// half done, and two of them cannot pull a lane to and fro.
import { seq } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import { withFlags } from '../../errors/given-step.js';
import { auditChange } from '../../nodes/records/audit-record.js';
import { namesText } from '../../text/names-text.js';
import { entryText, nextVersion, refuseNewerEntries, type LaneEntry, type Lanes } from '../../fleet/entries.js';
import { emptiedGroups, emptyGroupOrder } from '../../fleet/group-choice.js';
import { ALL_GROUPS, rankProcesses } from '../../fleet/groups.js';
import { handOverWarnings, moveWarnings } from '../../fleet/move-needs.js';
import { retentionWarnings } from '../../fleet/move-retention.js';
import { absentMembers, formerGroups, knownSettings } from '../../fleet/remembered.js';
import type { Service } from '../../format/heartbeat/presence.js';
import { readFleetSummaries } from '../../nodes/records/summaries.js';
import { liveProcesses, orderCall, type FleetMember } from '../../fleet/processes.js';
import { changeLanes, readRegistry, type Registry } from '../../fleet/registry.js';
import { laneNotFound } from '../lanes/remove-lanes.js';
import { refused } from '../operator-change.js';
import {
  askProcessLane,
  readLeads,
  requireProcess,
  requireProcessViews,
  type LaneLead,
  type SteerOptions,
} from './fleet-state.js';
import { describeAvoided } from './avoided-processes.js';
import { awaitMoves, type AwaitedMove } from './await-moves.js';
import { balanceGroups, moveToGroup, type LaneToAssign, type PlanContext } from './group-plan.js';

export type PlaceWish = { acrossGroups?: boolean; acceptMissing?: readonly Service[] | undefined } & (
  | { verb: 'move' | 'pin'; names: readonly string[]; to: string }
  | { verb: 'unpin'; names: readonly string[] }
  | { verb: 'balance'; empty?: readonly string[] }
);

export interface PlacedLane {
  name: string;
  /** Its leader before. Null: none was seen. */
  from: string | null;
  /** Where it belongs now. Null: the fleet cannot move it. */
  to: string | null;
  pinned: boolean;
  group?: string;
  /** Present if the lane moves between groups. Null if it had no group. */
  fromGroup?: string | null;
}

export interface Placed {
  lanes: PlacedLane[];
  /** How many entries of the registry were changed, or would be. */
  changed: number;
  processes: FleetMember[];
  dryRun: boolean;
  warnings: string[];
}

/** What the command has read. `entries` and `leads` have the same order. */
interface FleetReading extends PlanContext {
  entries: LaneEntry[];
  leads: LaneLead[];
  processes: FleetMember[];
  emptied: string[];
}

/** The nodes keep no record for longer. */
const EMPTIED_TTL_MS = 24 * 3_600_000;

/** Resolves when every lane's new leader has committed. Throws LANES_NOT_MOVED when that takes too long. */
export async function placeLanes(wish: PlaceWish, options: SteerOptions): Promise<Placed> {
  const { dryRun } = options;
  options.step('reading the lanes and the running sequencers');
  const registry = await readRegistry(options, { part: 'active', names: 'names' in wish ? wish.names : [] });
  const entries = entriesMeant(wish, registry.lanes, options);
  const views = await requireProcessViews(options);
  const processes = liveProcesses(views);
  const leads = await readLeads(
    options,
    entries.map(({ name }) => name),
  );
  const summaries = wish.acrossGroups ? await readFleetSummaries(options) : [];
  const fleet: FleetReading = {
    entries,
    leads,
    processes,
    emptied: emptiedGroups(views, quorumOf(options.nodes.length)),
    absent: absentMembers(summaries, processes),
    left: formerGroups(summaries, processes),
    acceptMissing: wish.acceptMissing,
    command: options.command,
  };
  const { entries: wanted, warnings } = 'to' in wish ? planMove(wish, fleet) : planByRank(wish, fleet);
  const lanes = wanted.map((entry, i): PlacedLane => {
    const { name, place, group, movingFrom } = entry;
    const [first] = whyFixed(leads[i]!, processes) === '' ? rankProcesses(entry, processes) : [];
    const fromGroup = wish.acrossGroups ? movingFrom?.[0] : undefined;
    return {
      name,
      from: leads[i]!.leader,
      to: 'to' in wish && place ? place.on : first?.cordoned ? leads[i]!.leader : (first?.id ?? null),
      pinned: place?.pinned ?? false,
      ...(group !== undefined && { group }),
      ...(fromGroup !== undefined && { fromGroup: fromGroup === ALL_GROUPS ? null : fromGroup }),
    };
  });
  const changed = wanted.filter((entry, i) => entryText(entry) !== entryText(entries[i]!));
  warnings.push(...warningsFor(lanes, processes));
  if (wish.verb === 'balance') {
    const staying = processes.filter(({ group = '' }) => !wish.empty?.includes(group));
    warnings.push(...describeAvoided(wanted, staying));
  }
  const settings = knownSettings(summaries, processes);
  const ofMove = (entry: LaneEntry): string[] => [
    ...moveWarnings(entry, fleet),
    ...retentionWarnings(entry, fleet, settings),
  ];
  if (wish.acrossGroups) warnings.push(...new Set(wanted.flatMap(ofMove)));
  else warnings.push(...handOverWarnings(lanes, processes));
  if (!dryRun) {
    if (wish.verb === 'balance' && wish.acrossGroups) await markEmptied(wish.empty ?? [], fleet, options);
    const written = new Map(stamped(changed, registry, options).map((entry) => [entry.name, entry]));
    if (changed.length > 0) warnings.push(...(await write(wish, [...written.values()], registry, options)));
    const moves = lanes.flatMap(({ name, from, to, fromGroup }, i): AwaitedMove[] => {
      const entry = written.get(name) ?? wanted[i]!;
      if (fromGroup !== undefined) return [{ entry, crossesGroups: true, leader: entry.place ? to : null }];
      return to !== null && to !== from ? [{ entry, crossesGroups: false, leader: to }] : [];
    });
    await awaitMoves(moves, changed.length > 0, options);
  }
  return { lanes, changed: changed.length, processes, dryRun, warnings };
}

type Plan = { entries: LaneEntry[]; warnings: string[] };

/** `to` is the id of a process, or else the name of a group. */
function planMove(wish: Extract<PlaceWish, { to: string }>, fleet: FleetReading): Plan {
  const { leads, processes, command } = fleet;
  const isGroup = processes.every(({ id }) => id !== wish.to) && processes.some(({ group }) => group === wish.to);
  const target = isGroup && wish.verb === 'move' ? undefined : requireProcess(wish.to, processes);
  if (target !== undefined) refuseUnmovable(target, leads, processes);
  const group = target === undefined ? wish.to : target.group;
  const entries = fleet.entries.map((entry) => withPlace(entry, target ? wish : { verb: 'balance' }));
  if (wish.acrossGroups && group !== undefined)
    return { entries: toAssign(entries, fleet).map((lane) => moveToGroup(lane, group, fleet)), warnings: [] };
  const outside = entries.find((entry) => entry.group !== group && (entry.group !== undefined || !target));
  if (outside === undefined) return { entries, warnings: [] };
  const where = target ? `${target.id} is in ${groupText(group)}` : `${wish.to} is another group`;
  throw refused(
    'CANDIDATE_NOT_READY',
    `${outside.name} is in ${groupText(outside.group)}, and ${where}`,
    'a lane is led within its group, and a move to another group copies its history',
    [group === undefined ? seq('lane ls') : withFlags({ ...command, command: 'lane move' }, { 'across-groups': true })],
  );
}

function groupText(group: string | undefined): string {
  return group === undefined ? 'no group' : `group ${group}`;
}

function planByRank(wish: PlaceWish, fleet: FleetReading): Plan {
  const entries = fleet.entries.map((entry) => withPlace(entry, wish));
  if (wish.verb !== 'balance' || !wish.acrossGroups) return { entries, warnings: [] };
  const emptying = { groups: wish.empty ?? [], emptiedBefore: fleet.emptied };
  return balanceGroups(toAssign(entries, fleet), fleet, emptying);
}

function toAssign(entries: readonly LaneEntry[], { leads, processes }: FleetReading): LaneToAssign[] {
  return entries.map((entry, i) => ({
    entry,
    leader: processes.find(({ id }) => id === leads[i]!.leader),
    whyFixed: whyFixed(leads[i]!, processes),
  }));
}

function warningsFor(lanes: readonly PlacedLane[], processes: readonly FleetMember[]): string[] {
  const left = lanes.flatMap(({ name, to, fromGroup }) => (to === null && fromGroup === undefined ? name : []));
  const crossing = lanes.filter(({ fromGroup }) => fromGroup !== undefined);
  const ungrouped = processes.filter((one) => one.group === undefined && crossing.some(({ name }) => one.runs(name)));
  return [
    left.length > 0 &&
      `${namesText(left)}: not moved, because failover is paused in the lane (seq hold), its leader ` +
        'does not use --lanes, or no --lanes process runs it',
    ungrouped.length > 0 &&
      `${namesText(ungrouped.map(({ id }) => id))}: without --group, a process keeps running every matching lane`,
  ].filter((text) => text !== false);
}

/** An empty group has the fewest lanes, so it would get every new one. A balance without `--empty` reopens it. */
async function markEmptied(groups: readonly string[], fleet: FleetReading, options: SteerOptions): Promise<void> {
  for (const group of groups.length > 0 ? groups : fleet.emptied) {
    const members = groups.length > 0 ? fleet.processes.filter((one) => one.group === group) : [];
    const call = orderCall(emptyGroupOrder(group), members.map(({ instance }) => instance).join(), options.operator.by);
    await askProcessLane(options, members.length > 0 ? { ...call, ttlMs: EMPTIED_TTL_MS } : call);
  }
}

function entriesMeant(wish: PlaceWish, lanes: Lanes, options: SteerOptions): LaneEntry[] {
  if (wish.verb === 'balance') return [...lanes.values()].filter(({ state }) => state === 'open');
  const named = (is: (entry: LaneEntry | undefined) => unknown): string[] =>
    wish.names.filter((name) => is(lanes.get(name)));
  const unknown = named((entry) => entry === undefined);
  if (unknown.length > 0) throw laneNotFound(unknown);
  refuseNewerEntries({ lanes, possible: lanes }, wish.names);
  const gone = named((entry) => entry?.state !== 'open');
  if (gone.length > 0)
    throw refused(
      'LANE_REMOVED',
      `${namesText(gone)}: closed or removed by seq lane rm`,
      'a closed lane has no leader',
      [seq('lane ls')],
    );
  const pinned = named((entry) => wish.verb === 'move' && entry?.place?.pinned && entry.place.on !== wish.to);
  if (pinned.length > 0)
    throw refused(
      'LANE_PINNED',
      `${namesText(pinned)}: pinned to another process`,
      'a pinned lane stays with its process until the pin is changed or removed',
      [wish.acrossGroups ? seq('lane unpin', ...pinned) : { ...options.command, command: 'lane pin' }],
    );
  return wish.names.map((name) => lanes.get(name)!);
}

function withPlace(entry: LaneEntry, wish: PlaceWish): LaneEntry {
  const { place, ...free } = entry;
  if ('to' in wish) return { ...free, place: { on: wish.to, pinned: wish.verb === 'pin' || place?.pinned === true } };
  return wish.verb === 'balance' && place?.pinned ? entry : free;
}

/** Why no process of the fleet would hand this lane over; '' when one would. */
function whyFixed({ held, leader, sequencers }: LaneLead, processes: readonly FleetMember[]): string {
  if (held) return 'failover is paused in the lane (seq hold)';
  const outside =
    sequencers.some(({ id, alive }) => id === leader && alive) && !processes.some(({ id }) => id === leader);
  return outside ? `its leader ${leader} does not run with --lanes (use seq stepdown to move such a lane)` : '';
}

/** A process that is only behind, or has not started the lane yet, is waited for. */
function refuseUnmovable(to: FleetMember, leads: readonly LaneLead[], processes: readonly FleetMember[]): void {
  if (to.cordoned)
    throw refused(
      'CANDIDATE_NOT_READY',
      `${to.id} is cordoned`,
      'a cordoned process leads only when no other one can',
      [seq('cordon', to.id, { undo: true })],
    );
  for (const lead of leads) {
    const unfit = to.draining
      ? 'that process is being drained'
      : to.runs(lead.lane)
        ? ''
        : `the lane does not match that process's --lanes ${to.pattern.slice(0, 80)}`;
    const why = unfit || (lead.leader === to.id ? '' : whyFixed(lead, processes));
    if (why !== '')
      throw refused(
        'CANDIDATE_NOT_READY',
        `${to.id} cannot take over ${lead.lane}: ${why}`,
        'a lane can move only to a process that runs it and is allowed to lead it',
        [seq('status', { lane: lead.lane })],
      );
  }
}

function stamped(changed: LaneEntry[], registry: Registry, { random, operator, clock }: SteerOptions): LaneEntry[] {
  // The least writer loses a tie. So a lane that is closed at the same moment stays closed.
  const stamp = { writer: `00000000${random.hex(4)}`, by: operator.by, atMs: Math.floor(clock.wall()) };
  return changed.map((entry) => ({ ...entry, ...stamp, version: nextVersion(registry, entry.name) }));
}

/** Returns warnings. */
async function write(
  wish: PlaceWish,
  changed: LaneEntry[],
  registry: Registry,
  options: SteerOptions,
): Promise<string[]> {
  options.step('writing the lane placement');
  options.changing('unknown', []);
  options.changing('some', (await changeLanes(options, registry, changed, [options.command])).stored);
  const before = namesText(changed.map(({ name }) => name));
  const after = 'to' in wish ? `on ${wish.to}` : wish.acrossGroups ? 'across groups' : 'by rank';
  return auditChange(options, { what: `lane ${wish.verb}`, before, after, outcome: 'placed' });
}
