// Collects the start reports that concern a lane (format/node-records/start-report.ts). findings/start-reports.ts
// evaluates them.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { lastWordOf } from '../../../format/heartbeat/final-record.js';
import { clusterIdOf } from '../../../format/chain/generation.js';
import { formerChains, mayHoldChain, reportsIn } from '../../../format/node-records/start-report.js';
import type { SeenReport, StartFacts } from '../../../format/node-records/start-report.js';
import { agreedLevelOf, FORMAT_LEVEL } from '../../../format/versions/level.js';
import {
  clusterIn,
  findMistakenInit,
  laneOf,
  laneUsage,
  readViews,
  type LaneNodes,
} from '../../../nodes/discovery/mistaken-init.js';
import type { NodeView } from '../../../protocol/types.js';
import type { AbsentSequencer } from './presence.js';

/** From one lane's views. A lane without blocks does not show whether another lane of its cluster has any. */
export function startFactsIn(lane: string, views: readonly NodeView[]): StartFacts {
  const reports = applicableReports(views);
  if (reports.length === 0) return { lane, reports, cluster: '', usage: 'unknown' };
  const cluster = clusterIn(views);
  const isUsed = cluster !== '' && laneUsage(views, cluster, views.length) === 'used';
  return { lane, reports, cluster, usage: isUsed ? 'used' : 'unknown' };
}

/** Leaves out the refusals that `seq cluster upgrade` has outdated. */
function applicableReports(views: readonly NodeView[]): SeenReport[] {
  const isOutdated = (report: SeenReport): boolean =>
    report.code === 'FORMAT_TOO_LOW' && !mayHoldChain(report) && agreedLevelOf(views) >= FORMAT_LEVEL;
  return reportsIn(views).filter((report) => !isOutdated(report));
}

/** Also reads other lanes. Those of the whole registry are read only for the default lane, and so once in a survey. */
export async function readStartFacts(at: LaneNodes): Promise<StartFacts> {
  const lane = laneOf(at);
  const views = await readViews(at);
  const own = startFactsIn(lane, views);
  if (lane !== DEFAULT_LANE) return withFleetReports(own, views, await readViews(at, DEFAULT_LANE));
  if (own.usage === 'used' || own.cluster === '' || formerChains(own.reports, own.cluster).length === 0) return own;
  return { ...own, usage: (await findMistakenInit(at, own.cluster, views))?.usage ?? 'unknown' };
}

/** A process with `--lanes` reports only in the default lane. */
function withFleetReports(own: StartFacts, views: readonly NodeView[], defaultViews: readonly NodeView[]): StartFacts {
  const ofLane = clusterIn(views);
  const ofDefaultLane = clusterIn(defaultViews);
  if (ofLane !== '' && clusterIdOf(ofLane) !== clusterIdOf(ofDefaultLane)) return own;
  const ofFleets = applicableReports(defaultViews).filter(({ pattern }) => pattern !== '');
  // The lane's own reports decide about a lane that the nodes have lost.
  if (ofLane === '' && own.reports.length > 0) return own;
  return { ...startFactsIn(own.lane, [...views, ...defaultViews]), reports: [...own.reports, ...ofFleets] };
}

/** A sequencer that was refused with STORE_FOREIGN is listed as absent with that reason, as released JSON has it. */
export function withForeignStores(
  absent: AbsentSequencer[],
  { reports, lane, cluster }: StartFacts,
  running: readonly { id: string }[],
): AbsentSequencer[] {
  const refused = reports
    .filter((report) => report.code === 'STORE_FOREIGN' && report.lane === lane)
    .filter(
      ({ id, chain }) =>
        cluster !== '' && chain?.cluster !== clusterIdOf(cluster) && !running.some((one) => one.id === id),
    )
    .map(({ id, ageMs, code, message, pattern, chain }): AbsentSequencer => ({
      id,
      seenMs: ageMs,
      lastWord: lastWordOf(code, message),
      ...(chain && { storeCluster: chain.cluster }),
      ...(pattern !== '' && { lanes: 'many' }),
    }));
  return refused.length === 0
    ? absent
    : [...refused, ...absent.filter(({ id }) => !refused.some((one) => one.id === id))];
}
