// The fault `move-lanes`, for a fleet with groups. It locks no process, so kills and power cuts meet every step of a
// move. The first command may be killed, and the healing repeats the move or sends the lanes elsewhere.
import { groupNames, laneNames } from '../../plan.js';
import type { Fault } from './targets.js';

/** Other faults may hold up a move for long. */
const MOVE_TIMEOUT_MS = 240_000;
const COMMAND_TIMEOUT_MS = 30_000;
const RETRY_MS = 1000;
const MAX_OTHER_LANES = 8;

export const MOVE_LANES: Fault = {
  name: 'move-lanes',
  help: 'with --groups: move lanes to another group, kill that command, and then repeat or redirect the move',
  aim: () => ({ target: 'lanes', locks: ['the groups of the lanes'] }),
  weight: 4,
  begin: async ({ cluster, ttlMs, signal }, _target, prng) => {
    const groups = groupNames(cluster.settings.groups!);
    // The first lane has most clients and all readers.
    const [first, ...others] = laneNames(cluster.settings.lanes!);
    const lanes = [first!, ...prng.shuffled(others).slice(0, prng.int(0, MAX_OTHER_LANES))];
    const firstGroup = prng.pick(groups);
    const finalGroup = prng.pick(groups);
    let lastError = '';
    const move = (group: string, timeoutMs: number): Promise<true | undefined> =>
      cluster
        .ask(['lane', 'move', ...lanes, '--to', group, '--across-groups', '--node-timeout', '2s'], timeoutMs, signal)
        .then(
          () => true,
          (error: Error) => void (lastError = error.message),
        );
    const holdMs = ttlMs * prng.between(0.1, 1.5);
    const interrupted = move(firstGroup, holdMs);
    return {
      what: `${lanes.join(', ')} to ${firstGroup}, and then to ${finalGroup}`,
      holdMs,
      mustHeal: true,
      heal: async () => {
        await interrupted;
        await cluster
          .waitFor('the move', MOVE_TIMEOUT_MS, () => signal.aborted || move(finalGroup, COMMAND_TIMEOUT_MS), RETRY_MS)
          .catch((error: Error) => {
            throw new Error(`${error.message}; the last error: ${lastError}`, { cause: error });
          });
      },
    };
  },
};
