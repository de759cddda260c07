// Reads the logs that the sequencers keep on the nodes, for the timeline and for the ages of findings.
import type { Clock, NodePort } from '../../ports/ports.js';
import { findingKey, openFindings, READ_EVENT_LOG, readEventRecords } from '../../format/node-records/event-record.js';
import { subjectFields, type EventRecord } from '../../format/node-records/event-record.js';
import { askAll } from '../../nodes/ask-all.js';
import type { NodeCall } from '../../protocol/types.js';
import type { InspectedLane } from '../survey/survey.js';
import type { ClusterFinding } from '../view/planner/cluster-report.js';

interface ReadOptions {
  limitMs: number;
  clock: Clock;
}

/** Each lane costs a request to every node. */
const MAX_DATED_LANES = 4;

export function answeringNodes({ nodes, probes }: InspectedLane): NodePort[] {
  return nodes.filter((node) => probes.some(({ id, reply }) => id === node.id && reply.outcome === 'accepted'));
}

/** The records of all nodes. A node that has just lost its data may lack some. */
export async function readLog(
  nodes: readonly NodePort[],
  call: Extract<NodeCall, { script: 'term_log' }>,
  options: ReadOptions,
): Promise<string[]> {
  const replies = await askAll(nodes, (node) => node.call(call, options.limitMs), options);
  return replies.flatMap((reply) => (reply.outcome === 'accepted' ? reply.value.records : []));
}

/** The events of the lane `name`, from the servers of the lane `via`. */
export async function readEvents(via: InspectedLane, name: string, options: ReadOptions): Promise<EventRecord[]> {
  const isOwn = name === via.name;
  const nodes = answeringNodes(via).flatMap((node) => (isOwn ? node : (node.inLane?.(name) ?? [])));
  try {
    return readEventRecords(await readLog(nodes, READ_EVENT_LOG, options), via.view.cluster);
  } finally {
    if (!isOwn) await Promise.all(nodes.map((node) => node.close()));
  }
}

/** Sets the age of each finding whose beginning is in the event log, which outlives the restart of a sequencer. */
export async function addRecordedAges(
  findings: readonly ClusterFinding[],
  via: InspectedLane,
  options: ReadOptions,
): Promise<void> {
  if (findings.length === 0) return;
  const times = via.probes.flatMap(({ reply }) => (reply.outcome === 'accepted' ? reply.value.timeMs : []));
  const now = times.sort((a, b) => a - b)[Math.floor(times.length / 2)] ?? 0;
  const lanes = [...new Set([via.name, ...findings.flatMap(({ lane }) => lane ?? [])])].slice(0, MAX_DATED_LANES);
  const logs = await Promise.all(lanes.map(async (lane) => openFindings(await readEvents(via, lane, options))));
  for (const finding of findings) {
    const { code, subject, lane } = finding;
    const key = findingKey({ code, ...subjectFields(subject) });
    // A fleet records the faults of its servers only in the default lane.
    const began = logs.find((log, at) => log.has(key) && (subject.kind !== 'lane' || lanes[at] === lane))?.get(key);
    if (began === undefined) continue;
    if (began.wasOngoing && finding.ageMs === null) finding.isMinAge = true;
    finding.ageMs = Math.max(finding.ageMs ?? 0, now - began.at);
  }
}
