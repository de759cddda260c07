// Reads the audit records that say who began a piece of unfinished work, when and why. It asks nothing of the nodes
// while there is no such work.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import type { Clock, NodePort } from '../../ports/ports.js';
import type { LaneEntry } from '../../fleet/entries.js';
import type { FleetMember } from '../../fleet/processes.js';
import { agreedLevelOf } from '../../format/versions/level.js';
import { askAll } from '../../nodes/ask-all.js';
import { newest } from '../../protocol/configuration.js';
import type { NodeView } from '../../protocol/types.js';
import { newestFirst, type AuditRecord } from '../history/audit-log.js';
import type { UnfinishedWork } from '../view/unfinished.js';
import type { LaneLayout } from './unfinished-fleet-work.js';

interface ReadOptions {
  limitMs: number;
  clock: Clock;
}

interface SurveyedFleet {
  entries: readonly LaneEntry[];
  processes: readonly FleetMember[];
  /** With that of the default lane. */
  layouts: readonly LaneLayout[];
  silentUrls: ReadonlySet<string>;
  /** The nodes of a lane that have responded. */
  nodesOf(lane: string): readonly NodePort[];
}

const RECENT_RECORDS = 100;
/** Each lane costs a request to every node. */
const MAX_AUDITED_LANES = 6;

/** Empty unless a quorum is admitted, because other nodes may show a configuration from an old dump. */
export function layoutOf(lane: string, views: readonly NodeView[]): LaneLayout[] {
  const admitted = views.filter(({ admission }) => admission === 'admitted');
  const members = newest(...admitted.map(({ config }) => config))?.members;
  return members && 2 * admitted.length > members.length ? [{ lane, members, level: agreedLevelOf(admitted) }] : [];
}

export async function readFleetWork(fleet: SurveyedFleet, options: ReadOptions): Promise<UnfinishedWork[]> {
  // The status of a single lane does not load these rules.
  const { findDrains, findMoves, findPartialChanges, lanesToCompare } = await import('./unfinished-fleet-work.js');
  const { entries, processes, layouts } = fleet;
  const isSteered = processes.some(({ draining }) => draining) || entries.some(({ movingFrom }) => movingFrom);
  const compared = lanesToCompare(layouts);
  const lanes = [...new Set([...(isSteered ? [DEFAULT_LANE] : []), ...compared])].slice(0, MAX_AUDITED_LANES);
  const logs = await Promise.all(lanes.map((lane) => readRecentAudit(fleet.nodesOf(lane), options)));
  const auditOf = (lane: string): AuditRecord[] => logs[lanes.indexOf(lane)] ?? [];
  return [
    ...(compared.length > 0 ? findPartialChanges(layouts, auditOf, fleet.silentUrls) : []),
    ...findDrains(processes, auditOf),
    ...findMoves(entries, auditOf),
  ];
}

/** A hold itself records only who set it and why. */
export async function addHoldTimes(
  all: readonly UnfinishedWork[],
  nodesOf: SurveyedFleet['nodesOf'],
  options: ReadOptions,
): Promise<void> {
  const holds = all.filter(({ kind, sinceMs }) => kind === 'hold' && sinceMs === null).slice(0, MAX_AUDITED_LANES);
  await Promise.all(
    holds.map(async (hold) => {
      const records = await readRecentAudit(nodesOf(hold.subject.id), options);
      const latest = records.find(({ what }) => what === 'hold' || what === 'resume');
      const { authorOf } = await import('./unfinished-fleet-work.js');
      if (latest?.['what'] === 'hold') Object.assign(hold, authorOf(latest));
    }),
  );
}

async function readRecentAudit(nodes: readonly NodePort[], options: ReadOptions): Promise<AuditRecord[]> {
  const readable = nodes.filter((node) => node.readAudit !== undefined);
  const replies = await askAll(readable, (node) => node.readAudit!(RECENT_RECORDS, options.limitMs), options);
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value : [])).sort(newestFirst);
}
