// Counts the processes that scrub the same nodes, so that they can share one rate: those of all groups of a fleet, and
// the leader of each lane that no fleet runs. A user whose ACL rule hides the other lanes counts only what it sees.
import { SeqError } from '../../errors/errors.js';
import { mergeLanes } from '../../fleet/entries.js';
import { MOST_KEYS_JUDGED, scanNodes } from '../../fleet/lanes-held.js';
import { liveProcesses, type FleetMember } from '../../fleet/processes.js';
import { runsManyLanes } from '../../format/heartbeat/presence.js';
import { PROCESS_LANE } from '../../format/heartbeat/process-lane.js';
import { readViews, type LaneNodes } from '../../nodes/discovery/mistaken-init.js';
import { DEFAULT_LANE } from '../../text/default-lane.js';

/** Any further lanes are assumed to have a leader. */
const MAX_INSPECTED_LANES = 16;

export type ScrubbedNodes = Pick<LaneNodes, 'nodes' | 'limitMs' | 'clock'>;

export async function countReaders(at: ScrubbedNodes): Promise<number> {
  const processes = liveProcesses(await readViews(at, PROCESS_LANE));
  const lanes = [DEFAULT_LANE, ...(await lanesOutside(processes, at))];
  let readers = processes.length + Math.max(0, lanes.length - MAX_INSPECTED_LANES);
  for (const lane of lanes.slice(0, MAX_INSPECTED_LANES)) {
    const views = await readViews(at, lane);
    if (views.some(({ sequencers }) => sequencers.some((one) => !runsManyLanes(one)))) readers++;
  }
  return readers;
}

async function lanesOutside(processes: readonly FleetMember[], at: ScrubbedNodes): Promise<string[]> {
  try {
    const { names, lists } = await scanNodes(at, MOST_KEYS_JUDGED);
    const listed = mergeLanes(lists);
    return [...new Set(names)].filter((name) => {
      const entry = listed.get(name);
      return entry === undefined || (entry.state === 'open' && !processes.some(({ runs }) => runs(name)));
    });
  } catch (error) {
    if (error instanceof SeqError) return [];
    throw error;
  }
}
