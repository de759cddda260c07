// Reads summaries of settings for a caller whose own probes are brief, or are of another lane.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { summariesIn, type SettingsSummary } from '../../format/node-records/settings-summary.js';
import { askAll } from '../ask-all.js';
import { withLanePorts, type LaneNodes } from '../discovery/mistaken-init.js';

/** The default lane keeps them for all lanes. `at.nodes` may be open in any lane. */
export async function readFleetSummaries(at: LaneNodes): Promise<SettingsSummary[]> {
  return (await readDefaultLaneSummaries(at)).filter(({ isFleet }) => isFleet);
}

/** Those of the fleet, and those of the sequencers that may join it or have left it. */
export async function readDefaultLaneSummaries(at: LaneNodes): Promise<SettingsSummary[]> {
  const summaries = await withLanePorts(at, DEFAULT_LANE, (nodes) => readSummaries({ ...at, nodes }));
  return summaries.map((one) => (one.isFleet ? one : { ...one, isOfDefaultLane: true }));
}

/** Those that the lane of `at.nodes` keeps. */
export async function readSummaries(at: LaneNodes): Promise<SettingsSummary[]> {
  const replies = await askAll(at.nodes, (node) => node.call({ script: 'inspect' }, at.limitMs), at);
  return summariesIn(replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : [])));
}
