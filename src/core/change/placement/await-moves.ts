// Waits until lanes are led where a command has placed them, and until their old groups may stop running them.
import { EXIT, SeqError } from '../../errors/errors.js';
import { namesText } from '../../text/names-text.js';
import { seq } from '../../errors/steps.js';
import { hasEnded, type LaneEntry, type Lanes } from '../../fleet/entries.js';
import { whyMoveWaits } from '../../fleet/group-move.js';
import { liveProcesses } from '../../fleet/processes.js';
import { surveyRegistry } from '../../fleet/registry.js';
import { sleep } from '../../base/pause.js';
import { processViews, readLeads, type LaneLead, type SteerOptions } from './fleet-state.js';

export interface AwaitedMove {
  /** As the command has written or found it. */
  entry: LaneEntry;
  /** Whether the lane's move between groups must finish. */
  crossesGroups: boolean;
  /** The process that must lead the lane. Null if any process of its group will do. */
  leader: string | null;
}

const POLL_MS = 200;
const PROGRESS_MS = 2000;

/** Throws LANES_NOT_MOVED after the timeout, and EXPECTATION if another command sends a lane elsewhere. */
export async function awaitMoves(moves: readonly AwaitedMove[], wrote: boolean, options: SteerOptions): Promise<void> {
  const { clock, timeoutMs } = options;
  const endAt = clock.now() + timeoutMs;
  const crossesGroups = moves.some((move) => move.crossesGroups);
  let progressAt = 0;
  for (let open = moves; open.length > 0;) {
    const names = namesOf(open);
    options.step(`waiting until ${namesText(names)} have moved`);
    // A reading costs the nodes time for each lane.
    await sleep(options, POLL_MS + open.length);
    const listed: Lanes = crossesGroups ? (await surveyRegistry(options, { part: 'named', names })).lanes : new Map();
    rejectIfRedirected(open, listed);
    const leads = await readLeads(options, namesOf(open.filter(({ leader }) => leader !== null)));
    const leaders = new Map(leads.map(({ lane, leader, committed }) => [lane, committed ? leader : null]));
    open = open.filter((move) => !isDone(move, leaders.get(move.entry.name), listed.get(move.entry.name)));
    const [first] = open;
    const isLate = clock.now() >= endAt;
    if (first === undefined || !(isLate || (crossesGroups && clock.now() >= progressAt))) continue;
    const lane = first.entry.name;
    const why = await whyWaiting(first, (await readLeads(options, [lane]))[0]!, options);
    if (isLate)
      throw new SeqError({
        code: 'LANES_NOT_MOVED',
        exit: wrote ? EXIT.partial : EXIT.tryAgain,
        message:
          `${open.length} of ${moves.length} lanes did not finish moving within ${timeoutMs} ms: ` +
          namesText(namesOf(open)),
        why: `${why}; the sequencers keep trying`,
        changed: wrote ? 'some' : 'nothing',
        next: [seq('status', { lane }), options.command],
        retryable: true,
      });
    options.progress?.(`moved ${moves.length - open.length} of ${moves.length} lanes; ${why}`);
    progressAt = clock.now() + PROGRESS_MS;
  }
}

function namesOf(moves: readonly AwaitedMove[]): string[] {
  return moves.map(({ entry }) => entry.name);
}

function isDone(
  { entry, crossesGroups, leader }: AwaitedMove,
  ledBy: string | null | undefined,
  listed: LaneEntry | undefined,
): boolean {
  if (hasEnded(listed)) return true;
  const hasArrived = listed !== undefined && listed.version > entry.version && listed.movingFrom === undefined;
  return (hasArrived || !crossesGroups) && (leader === null || ledBy === leader);
}

function rejectIfRedirected(moves: readonly AwaitedMove[], listed: Lanes): void {
  const redirected = moves.filter(({ entry }) => {
    const current = listed.get(entry.name);
    return current?.state === 'open' && current.version >= entry.version && current.group !== entry.group;
  });
  if (redirected.length === 0) return;
  throw new SeqError({
    code: 'EXPECTATION',
    message: `another command has sent ${namesText(namesOf(redirected))} to a different group`,
    why: 'the latest move of a lane replaces an earlier one; other lanes keep moving',
    changed: 'some',
    next: [seq('history')],
  });
}

async function whyWaiting(
  { entry, crossesGroups, leader }: AwaitedMove,
  { lane, sequencers, heartbeats }: LaneLead,
  options: SteerOptions,
): Promise<string> {
  const views = await processViews(options);
  if (views === null) return 'fewer than a quorum of nodes respond';
  const processes = liveProcesses(views);
  const obstacle = crossesGroups ? whyMoveWaits(entry, processes, heartbeats) : '';
  if (obstacle !== '') return `in ${lane}, ${obstacle}`;
  if (leader === null) return `group ${entry.group} has not taken over ${lane} yet`;
  const own = sequencers.find(({ id }) => id === leader);
  const isStarting = processes.some(({ id, starting }) => id === leader && starting);
  const unready =
    (own === undefined ? 'that process sends no heartbeat for the lane' : own.ready ? '' : own.why) ||
    (isStarting ? 'the process has just started and is still catching up' : '');
  return unready === ''
    ? `${leader} has not committed a block in ${lane} yet`
    : `${leader} cannot lead ${lane}: ${unready}`;
}
