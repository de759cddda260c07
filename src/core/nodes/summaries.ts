// Reads the summaries of a fleet's processes, which the default lane keeps for all lanes.
import { DEFAULT_LANE } from '../base/default-lane.js';
import { summariesIn, type SettingsSummary } from '../format/settings-summary.js';
import { askAll } from './ask-all.js';
import { withLanePorts, type LaneNodes } from './mistaken-init.js';

/** `at.nodes` may be open in any lane. The result includes the processes that have ended within a day. */
export async function readFleetSummaries(at: LaneNodes): Promise<SettingsSummary[]> {
  const replies = await withLanePorts(at, DEFAULT_LANE, (ports) =>
    askAll(ports, (port) => port.call({ script: 'inspect' }, at.limitMs), at),
  );
  const views = replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : []));
  return summariesIn(views).filter(({ isFleet }) => isFleet);
}
