// The lanes of `seq replay`: one, or with `--lanes` every requested lane, each with a new child and a result of its
// own.
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../text/default-lane.js';
import { amended, SeqError } from '../errors/errors.js';
import type { FleetReplay, LaneReplay, ReplayOutcome } from '../ports/replayed.js';
import { selectionPattern } from '../fleet/run-pattern.js';
import { replayOne, replayStep, type ReplayRequest } from './replay-source.js';

export type { ReplayRequest, Source } from './replay-source.js';

/** These concern one lane. Any other error would stop the next lane too. */
const ERRORS_OF_ONE_LANE = [
  'BLOCK_PENDING',
  'BLOCK_TRIMMED',
  'BACKUP_DAMAGED',
  'STORE_DAMAGED',
  'SNAPSHOT_DAMAGED',
  'FORMAT_NEWER',
];

export { replayOne as replayLane } from './replay-source.js';

/** If the default lane has nothing to compare, the application runs in the other lanes of the source. */
export async function isInOtherLanes(outcome: ReplayOutcome, request: ReplayRequest): Promise<boolean> {
  if (outcome.lane !== DEFAULT_LANE || outcome.end !== 'through' || outcome.compared.blocks > 0) return false;
  return (await request.listLanes()).held.some((lane) => lane !== DEFAULT_LANE);
}

/** Progress counts lanes. If the first lane that does not pass could not be read, its error is thrown at the end. */
export async function replayLanes(request: ReplayRequest, pattern: string): Promise<FleetReplay> {
  const { held, registry } = await request.listLanes();
  const matches = selectionPattern(pattern);
  const open = [...registry.values()].filter(({ state }) => state === 'open').map(({ name }) => name);
  const names = [...new Set([...held, ...open])].filter(matches).sort();
  const isRemoved = (lane: string): boolean => ['closed', 'removed'].includes(registry.get(lane)?.state ?? '');
  const named = pattern.split(',').flatMap((part) => (/[*?]/.test(part) ? [] : part.trim()));
  const unknown = named.find(
    (lane) => !held.includes(lane === DEFAULT_LANE_NAME ? DEFAULT_LANE : lane) && !registry.has(lane),
  );
  if (unknown !== undefined || !held.some(matches)) throw noLaneMatches(request, unknown ?? pattern, held);
  for (const part of new Set(pattern.split(',').map((one) => one.trim())))
    if (!named.includes(part) && !names.some(selectionPattern(part)))
      request.warn(`${part} in --lanes matches no lane in ${request.store ?? request.backup}`);

  const lanes: LaneReplay[] = [];
  let canStart = true;
  for (const lane of names) {
    if (isRemoved(lane)) lanes.push({ lane, result: 'removed' });
    else if (!held.includes(lane)) lanes.push({ lane, result: 'missing' });
    else if (!canStart) lanes.push({ lane, result: 'not-run' });
    else {
      const replayed = await replayOrError(request, lane);
      lanes.push(replayed);
      // A command that does not even say hello would cost every further lane the same timeout.
      if ('outcome' in replayed) canStart = replayed.outcome.saidHello;
    }
    request.progress(lanes.length, names.length);
  }
  const [first, ...others] = lanes.filter(({ result }) => ['different', 'failed', 'error'].includes(result));
  if (first?.result !== 'error') return lanes;
  for (const one of others)
    request.warn(
      `the replay of lane ${one.lane || DEFAULT_LANE_NAME} did not pass either ` +
        `(${'error' in one ? one.error.code : one.result})`,
    );
  const passed = lanes.filter(({ result }) => result === 'passed').length;
  const why = `${first.error.why}. ${passed} of ${lanes.length} lanes passed`;
  throw amended(first.error, { message: `lane ${first.lane || DEFAULT_LANE_NAME}: ${first.error.message}`, why });
}

async function replayOrError(request: ReplayRequest, lane: string): Promise<LaneReplay> {
  const warn = (text: string): void => request.warn(`lane ${lane || DEFAULT_LANE_NAME}: ${text}`);
  try {
    const outcome = await replayOne({ ...request, lane, warn, progress() {} });
    return { lane, result: outcome.end === 'through' ? 'passed' : outcome.end, outcome };
  } catch (error) {
    if (!(error instanceof SeqError) || !ERRORS_OF_ONE_LANE.includes(error.code)) throw error;
    return { lane, result: 'error', error };
  }
}

function noLaneMatches(request: ReplayRequest, pattern: string, held: readonly string[]): SeqError {
  const others = held.filter((lane) => lane !== DEFAULT_LANE).length;
  return new SeqError({
    code: 'LANE_NOT_FOUND',
    message: `no lane in ${request.store ?? request.backup} matches ${pattern}`,
    why: `it has ${others} ${others === 1 ? 'lane' : 'lanes'} besides the default lane`,
    changed: 'nothing',
    next: [replayStep({ ...request, lanes: held.length > 0 ? '*' : undefined })],
  });
}
