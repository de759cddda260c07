// `seq lane move`, `pin`, `unpin` and `balance` (docs/LANES.md). They move nothing themselves: they write into the
// registry where a lane belongs, and watch its leader hand it over. So a command that is interrupted leaves nothing
// half done, and two of them cannot pull a lane to and fro.
import { seq } from '../../base/steps.js';
import { EXIT, SeqError } from '../../base/errors.js';
import { auditChange } from '../../nodes/audit-record.js';
import { sleep } from '../../nodes/pause.js';
import { namesText } from '../../base/names-text.js';
import { nextVersion, refuseNewerEntries, type LaneEntry, type Lanes } from '../../fleet/entries.js';
import { placementOrder } from '../../fleet/placement.js';
import { liveProcesses, type FleetMember } from '../../fleet/processes.js';
import { changeLanes, readRegistry, type Registry } from '../../fleet/registry.js';
import { laneNotFound } from '../members/remove-lanes.js';
import { refused } from '../operate/operator-change.js';
import {
  processViews,
  readLeads,
  requireProcess,
  requireProcessViews,
  type LaneLead,
  type SteerOptions,
} from './fleet-state.js';

export type PlaceWish =
  | { verb: 'move' | 'pin'; names: readonly string[]; to: string }
  | { verb: 'unpin'; names: readonly string[] }
  | { verb: 'balance' };

export interface PlacedLane {
  name: string;
  /** Its leader before. Null: none was seen. */
  from: string | null;
  /** Where it belongs now. Null: the fleet cannot move it. */
  to: string | null;
  pinned: boolean;
}

export interface Placed {
  lanes: PlacedLane[];
  /** How many entries of the registry were changed, or would be. */
  changed: number;
  processes: FleetMember[];
  dryRun: boolean;
  warnings: string[];
}

const POLL_MS = 200;

/** Resolves when every lane's new leader has committed. Throws LANES_NOT_MOVED when that takes too long. */
export async function placeLanes(wish: PlaceWish, options: SteerOptions): Promise<Placed> {
  const { dryRun } = options;
  options.step('reading the lanes and the running sequencers');
  const registry = await readRegistry(options, { part: 'active', names: 'names' in wish ? wish.names : [] });
  const entries = entriesMeant(wish, registry.lanes, options);
  const processes = liveProcesses(await requireProcessViews(options));
  const leads = await readLeads(
    options,
    entries.map(({ name }) => name),
  );
  if ('to' in wish) refuseUnmovable(requireProcess(wish.to, processes), leads, processes);
  const wanted = entries.map((entry) => withPlace(entry, wish));
  const lanes = wanted.map(({ name, place }, i): PlacedLane => {
    const [first] = whyFixed(leads[i]!, processes) === '' ? placementOrder(name, processes, place?.on) : [];
    return {
      name,
      from: leads[i]!.leader,
      to: 'to' in wish ? wish.to : (first?.id ?? null),
      pinned: place?.pinned ?? false,
    };
  });
  const changed = wanted.filter(({ place }, i) => JSON.stringify(place) !== JSON.stringify(entries[i]!.place));
  const left = lanes.flatMap(({ name, to }) => (to === null ? name : []));
  const warnings =
    left.length === 0
      ? []
      : [
          `${namesText(left)}: not moved, because failover is paused in the lane (seq hold), its leader ` +
            'does not use --lanes, or no --lanes process runs it',
        ];
  if (!dryRun) {
    if (changed.length > 0) warnings.push(...(await write(wish, changed, registry, options)));
    await untilMoved(
      lanes.filter(({ from, to }) => to !== null && to !== from),
      changed.length > 0,
      options,
    );
  }
  return { lanes, changed: changed.length, processes, dryRun, warnings };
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
      [{ ...options.command, command: 'lane pin' }],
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

function whyNotReady({ sequencers }: LaneLead, id: string): string {
  const own = sequencers.find((one) => one.id === id);
  return own === undefined ? 'that process sends no heartbeat for the lane' : own.ready ? '' : own.why;
}

/** A process that is only behind, or has not started the lane yet, is waited for. */
function refuseUnmovable(to: FleetMember, leads: readonly LaneLead[], processes: readonly FleetMember[]): void {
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

/** Returns warnings. */
async function write(
  wish: PlaceWish,
  changed: LaneEntry[],
  registry: Registry,
  options: SteerOptions,
): Promise<string[]> {
  const { random, operator, clock, command } = options;
  // The least writer loses a tie. So a lane that is closed at the same moment stays closed.
  const stamp = { writer: `00000000${random.hex(4)}`, by: operator.by, atMs: Math.floor(clock.wall()) };
  const entries = changed.map((entry) => ({ ...entry, ...stamp, version: nextVersion(registry, entry.name) }));
  options.step('writing the lane placement');
  options.changing('unknown', []);
  options.changing('some', (await changeLanes(options, registry, entries, [command])).stored);
  const before = namesText(changed.map(({ name }) => name));
  const after = 'to' in wish ? `on ${wish.to}` : 'by rank';
  return auditChange(options, { what: `lane ${wish.verb}`, before, after, outcome: 'placed' });
}

async function untilMoved(moves: readonly PlacedLane[], wrote: boolean, options: SteerOptions): Promise<void> {
  const { clock, timeoutMs } = options;
  const endAt = clock.now() + timeoutMs;
  const open = new Map(moves.map(({ name, to }) => [name, to!]));
  while (open.size > 0) {
    options.step(`waiting until ${namesText([...open.keys()])} have moved`);
    // A reading costs the nodes time for each lane.
    await sleep(options, POLL_MS + open.size);
    const leads = await readLeads(options, [...open.keys()]);
    for (const { lane, leader, committed } of leads) if (committed && leader === open.get(lane)) open.delete(lane);
    const first = leads.find(({ lane }) => open.has(lane));
    if (first === undefined || clock.now() < endAt) continue;
    const to = open.get(first.lane)!;
    const starting = liveProcesses((await processViews(options)) ?? []).some((one) => one.id === to && one.starting);
    const unready = whyNotReady(first, to) || (starting ? 'the process has just started and is still catching up' : '');
    throw new SeqError({
      code: 'LANES_NOT_MOVED',
      exit: wrote ? EXIT.partial : EXIT.tryAgain,
      message:
        `${open.size} of ${moves.length} lanes did not finish moving within ${timeoutMs} ms: ` +
        `${namesText([...open.keys()])}`,
      why:
        (unready === ''
          ? `${to} has not committed a block in ${first.lane} yet`
          : `${to} cannot lead ${first.lane}: ${unready}`) + '; the sequencers keep trying',
      changed: wrote ? 'some' : 'nothing',
      next: [seq('status', { lane: first.lane }), options.command],
      retryable: true,
    });
  }
}
