// Who leads the lanes of a lab? Its sequencers are asked (`GET /v1/lanes`).
import { seq } from '../../core/errors/steps.js';
import { SeqError } from '../../core/errors/errors.js';
import { getJson } from '../http-get.js';
import { waitUntil } from '../processes.js';
import type { LabState } from '../state.js';
import { rowsOf } from '../status.js';

interface LaneRole {
  lane: string;
  role: string;
  epoch: number;
  ready: boolean;
}

export type Leaders = ReadonlyMap<string, { id: string; epoch: number }>;

const ASK_MS = 5000;

/** How long a fleet of this size may take for anything that it does by itself. */
export function fleetLimitMs({ settings }: LabState): number {
  return 60_000 + 3 * settings.ttlMs + 100 * (settings.lanes ?? 0);
}

/**
 * Waits until each lane has a leader, and every running sequencer is ready for it. Throws SeqError: 69 when no
 * sequencer runs, 75 at the limit.
 */
export function waitForLeaders(state: LabState, lanes: readonly string[], signal?: AbortSignal): Promise<Leaders> {
  const what = `a leader of each of ${lanes.length} lanes`;
  return waitUntil({ what, timeoutMs: fleetLimitMs(state), everyMs: 250, signal }, async () => {
    const running = rowsOf(state).filter((row) => row.kind === 'sequencer' && row.state === 'running');
    if (running.length === 0) throw noSequencer();
    const leaders = new Map<string, { id: string; epoch: number }>();
    for (const { name, port } of running) {
      const roles = await rolesAt(port!);
      for (const lane of lanes) {
        const own = roles.get(lane);
        if (own?.ready !== true) return undefined;
        if (own.role === 'leader') leaders.set(lane, { id: name, epoch: own.epoch });
      }
    }
    return leaders.size === lanes.length ? leaders : undefined;
  });
}

/** How many lanes each sequencer leads, the busiest first. */
export function sharesOf(leaders: Leaders): { name: string; lanes: number }[] {
  const counts = new Map<string, number>();
  for (const { id } of leaders.values()) counts.set(id, (counts.get(id) ?? 0) + 1);
  return [...counts].map(([name, lanes]) => ({ name, lanes })).sort((a, b) => b.lanes - a.lanes);
}

/** Empty when the sequencer does not answer. */
async function rolesAt(port: number): Promise<Map<string, LaneRole>> {
  const lanes = ((await getJson(port, 'listLanes', ASK_MS))?.['lanes'] ?? []) as LaneRole[];
  return new Map(lanes.map((one) => [one.lane, one]));
}

function noSequencer(): SeqError {
  return new SeqError({
    code: 'LAB_NO_SEQUENCER',
    message: 'no sequencer of the lab is running',
    why: "all of the lab's sequencers are dead or paused",
    changed: 'some',
    next: [seq('lab status'), seq('lab logs', 'seq-a')],
  });
}
