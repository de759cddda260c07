// Decides whether a process may leave the fleet: each of its lanes needs another process that stays. Invariant: of
// drains that are asked at the same time, at least one sees the others. Each first notes its intent on a quorum, and
// then reads a quorum.
import { advice, seq, type NextStep } from '../../errors/steps.js';
import { quorumOf } from '../../timings/config.js';
import { SeqError } from '../../errors/errors.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { sleep } from '../../base/pause.js';
import type { NodeView } from '../../protocol/types.js';
import { namesText } from '../../text/names-text.js';
import type { LaneEntry } from '../../fleet/entries.js';
import { runsLane } from '../../fleet/groups.js';
import { drainOrder, liveProcesses, orderCall, orderIn, type FleetMember } from '../../fleet/processes.js';
import { readRegistry } from '../../fleet/registry.js';
import { askProcessLane, readLeads, requireProcessViews, type LaneLead, type SteerOptions } from './fleet-state.js';
import { namesDefaultLane } from '../../fleet/run-pattern.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';

/** A lane that has no other leader than the process that is to leave. */
export interface StuckLane {
  lane: string;
  why: string;
}

/** Only commands read this record. It expires by itself if its command is killed. */
const intentOf = (id: string): string => `!leaving:${id}`;
const INTENT_TTL_MS = 10_000;
/** Commands that have met try again at a random moment within this time. */
const RETRY_WITHIN_MS = 400;

/** The order may be on the nodes before the process shows that it drains. */
export function isOrdered({ id, instance }: FleetMember, views: readonly NodeView[], quorum: number): boolean {
  return orderIn(views, drainOrder(id), quorum)?.token === instance;
}

/** The open lanes that the process runs. */
export async function lanesOf(process: FleetMember, options: SteerOptions): Promise<LaneEntry[]> {
  const { lanes } = await readRegistry(options);
  return [...lanes.values()].filter((entry) => entry.state === 'open' && runsLane(process, entry));
}

/** The names of these lanes, and of the default lane if the process serves it. */
export function servedNames({ pattern }: FleetMember, entries: readonly LaneEntry[]): string[] {
  return [...(namesDefaultLane(pattern) ? [DEFAULT_LANE] : []), ...entries.map(({ name }) => name)];
}

/** The default lane's successor may also be a sequencer without `--lanes`. */
async function hasOtherDefaultServer(
  { id }: FleetMember,
  staying: readonly FleetMember[],
  options: SteerOptions,
): Promise<boolean> {
  const [[lead], views] = await Promise.all([readLeads(options, [DEFAULT_LANE]), requireProcessViews(options)]);
  const leaving = liveProcesses(views).filter((one) => !staying.some((other) => other.id === one.id));
  return lead!.sequencers
    .filter((one) => one.id !== id && !leaving.some((other) => other.id === one.id))
    .some(({ alive, role, lanes }) => alive && role !== 'stopping' && lanes === undefined);
}

/** Throws NO_SUCCESSOR when a lane has no process that stays, or when the process is the last one that is ready. */
export async function requireSuccessors(
  process: FleetMember,
  staying: readonly FleetMember[],
  entries: readonly LaneEntry[],
  options: SteerOptions,
): Promise<void> {
  const lanes = entries.map(({ name }) => name);
  const alone = lanesWithout(staying, entries);
  if (alone.length > 0)
    throw noSuccessor(`${process.id} is the only process that runs ${namesText(alone)}`, process, options);
  if (namesDefaultLane(process.pattern) && !(await hasOtherDefaultServer(process, staying, options)))
    throw noSuccessor(
      `${process.id} is the only process that serves the default lane`,
      process,
      options,
      advice('add _default to the --lanes of another process, or start a sequencer without --lanes'),
    );
  // A process that is starting or copying blocks will be ready, and the drain waits for it.
  if (successorsAmong(staying, process, entries).some(({ starting }) => starting)) return;
  const leads = await readLeads(options, lanes);
  const isReady = (id: string): boolean =>
    leads.some(({ sequencers }) => sequencers.some((one) => one.id === id && one.alive && (one.ready || one.catchUp)));
  if (isReady(process.id) && !staying.some(({ id }) => isReady(id)))
    throw noSuccessor(`${process.id} is the last process that is ready for ${namesText(lanes)}`, process, options);
}

/** A cordoned process still takes a lane that nobody else runs, but its host may be about to go down. */
export function cordonWarnings(staying: readonly FleetMember[], lanes: readonly LaneEntry[]): string[] {
  const names = lanesWithout(
    staying.filter(({ cordoned }) => !cordoned),
    lanes,
  );
  return names.length === 0 ? [] : [`only cordoned processes remain to lead ${namesText(names)}`];
}

/** Only open lanes move, and the registry does not record which group ran a removed one. */
export function lastOfGroupWarnings({ id, group }: FleetMember, staying: readonly FleetMember[]): string[] {
  if (group === undefined || staying.some((one) => one.group === group)) return [];
  return [`${id} is the last process of group ${group}; without it, consumers cannot read that group's removed lanes`];
}

/** Resolves with the ids of the processes that stay, once no other drain can have counted on this one. */
export async function claimDeparture(
  process: FleetMember,
  lanes: readonly LaneEntry[],
  options: SteerOptions,
): Promise<string[]> {
  const { nodes, operator, clock, random } = options;
  const quorum = quorumOf(nodes.length);
  const note = async (token: string): Promise<boolean> => {
    const call = { ...orderCall(intentOf(process.id), token, operator.by), ttlMs: INTENT_TTL_MS };
    return (await askProcessLane(options, call)).size >= quorum;
  };
  for (const endAt = clock.now() + options.timeoutMs; clock.now() < endAt;) {
    const isNoted = await note(process.instance);
    const views = await requireProcessViews(options);
    // Two quorums may share one node only, so here a record on one node is enough.
    const others = liveProcesses(views).filter(
      (one) => one.id !== process.id && !one.draining && !isOrdered(one, views, 1),
    );
    const staying = others.filter(
      ({ id, instance }) =>
        !views.some(({ sequencers }) =>
          sequencers.some((one) => one.id === intentOf(id) && factOf(one, 'token') === instance),
        ),
    );
    const refusal = await requireSuccessors(process, staying, lanes, options).catch((error: unknown) => error);
    if (isNoted && refusal === undefined) return successorsAmong(staying, process, lanes).map(({ id }) => id);
    await note('');
    // An intent may still be withdrawn. Without any in the way, the refusal is final.
    if (refusal !== undefined && staying.length === others.length) throw refusal;
    await sleep(options, random.unit() * RETRY_WITHIN_MS);
  }
  throw noSuccessor(
    `the processes that could take over the lanes of ${process.id} are also being drained`,
    process,
    options,
  );
}

/** Reads why each lane that holds up the drain has no other leader. */
export async function stuckLanes(
  process: FleetMember,
  lanes: readonly LaneEntry[],
  options: SteerOptions,
): Promise<StuckLane[]> {
  const { id } = process;
  const leads = await readLeads(options, servedNames(process, lanes));
  return leads.flatMap((lead) => {
    if ([null, id].includes(lead.leader)) return { lane: lead.lane, why: whyStuck(id, lead) };
    const { catchUp } = lead.sequencers.find((one) => one.id === lead.leader) ?? {};
    return catchUp === undefined ? [] : { lane: lead.lane, why: `its leader ${lead.leader} is still ${catchUp}` };
  });
}

function whyStuck(id: string, { leader, held, sequencers }: LaneLead): string {
  const others = sequencers.filter((one) => one.id !== id && one.alive && one.role !== 'stopping');
  const [other] = others;
  const why = held
    ? 'failover is paused in the lane (seq hold)'
    : other === undefined
      ? 'no other process runs the lane'
      : others.some(({ ready }) => ready)
        ? 'no other process has taken the lane over'
        : `${other.id} is not ready: ${other.why}`;
  return leader === null ? `the lane has no leader, and ${why}` : why;
}

/** Leaves out the processes of other groups, unless they run one of the lanes. */
export function successorsAmong(
  staying: readonly FleetMember[],
  { group }: FleetMember,
  lanes: readonly LaneEntry[],
): FleetMember[] {
  return staying.filter((one) => one.group === group || lanes.some((lane) => runsLane(one, lane)));
}

function lanesWithout(processes: readonly FleetMember[], lanes: readonly LaneEntry[]): string[] {
  return lanes.flatMap((lane) => (processes.some((one) => runsLane(one, lane)) ? [] : lane.name));
}

function noSuccessor(message: string, { group }: FleetMember, { command }: SteerOptions, step?: NextStep): SeqError {
  return new SeqError({
    code: 'NO_SUCCESSOR',
    message,
    why: 'a drain needs another process to take over the lanes; to stop the process anyway, send it SIGTERM',
    changed: 'nothing',
    next: [
      step ??
        (group === undefined
          ? advice('start another process for these lanes with seq run --lanes')
          : advice(
              `start another process with --group ${group}, or empty the group with`,
              seq('lane balance', { 'across-groups': true, empty: group }),
            )),
      command,
    ],
  });
}
