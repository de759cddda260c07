// All that is known about one node.
import type { ReactNode } from 'react';
import { serverName } from '../../core/text/server-name.js';
import { describeNodeProblem } from '../../core/format/heartbeat/node-problems.js';
import { leaderProblem } from '../../core/inspect/view/nodes/leader-view.js';
import { shortHash } from '../../core/protocol/describe.js';
import type { NodeView } from '../../core/protocol/types.js';
import { barRows } from '../components/chart.js';
import { Details, divergenceFact, eventFact, findingFact, type Fact } from '../components/details.js';
import { useReading, useWatch } from '../hooks/use-watch.js';
import { nodeCommands } from '../model/commands.js';
import { listEvents } from '../model/event-log.js';
import { divergentHeight, findingsAbout } from '../model/findings.js';
import type { NodeTrack } from '../model/lane-state.js';
import { listNodes, uptimeMs } from '../model/nodes.js';
import { percentile } from '../model/series.js';
import { age, bytes, clockOf, duration } from '../text.js';

export function NodeDetails(): ReactNode {
  const id = useWatch().page.id!;
  const reading = useReading();
  const { cluster, lane } = reading;
  const node = listNodes(reading).find((one) => one.id === id);
  if (!node) return <Details title={`NODE ${id}`} facts={[]} empty="this node is no longer watched" />;
  const { row, track, seenMs, isSilent } = node;
  const view = track?.good?.view;
  const findings = findingsAbout(reading, 'node', id);
  const problem = lane && leaderProblem(cluster, id);
  const response = seenMs === null ? 'none since the watch started' : `${age(seenMs)} ago`;
  return (
    <Details
      title={`NODE ${id}`}
      commands={nodeCommands(reading, id)}
      steps={findings[0]?.next}
      facts={[
        lane && divergenceFact(row?.firstDivergentHeight ?? divergentHeight(cluster)),
        view && headFact(view),
        ['state', node.state, { tone: node.severity }],
        lane && ['why', row?.note ?? ''],
        ...findings.map(findingFact),
        problem && ['leader', describeNodeProblem(cluster.leader!.id, problem)],
        ['url', row?.url ?? ''],
        lane && ['last response', isSilent && view ? `${response}; the other values are from then` : response],
        ...(track ? trendFacts(track) : []),
        ...(view ? laneFacts(view) : []),
        ...serverFacts(view?.info ?? node.info),
        ...listEvents(reading)
          .filter(({ subject }) => subject === id)
          .map(eventFact),
      ]}
    />
  );
}

function headFact({ head, headHash, headEpoch }: NodeView): Fact {
  const route = head > 0 ? { view: 'height', height: head } : undefined;
  return ['head', `${head}, ${shortHash(headHash)}, epoch ${headEpoch}`, { route }];
}

function trendFacts({ rtts, lags }: NodeTrack): Fact[] {
  const [p50, p99, max] = [0.5, 0.99, 1].map((part) => duration(percentile(rtts, part)));
  const recentLags = lags.slice(-20).map(({ value }) => value);
  return [
    ['round trip', `p50 ${p50}, p99 ${p99}, max ${max} ${barRows(rtts.slice(-20), 1)[0]}`],
    ['lag', `${recentLags.at(-1) ?? '?'} ${barRows(recentLags, 1)[0]}`],
  ];
}

function laneFacts(view: NodeView): Fact[] {
  const { lock, hold, handover, request, runId, admittedRunId } = view;
  return [
    ['admission', `${view.admission}${view.admissionWhy && `: ${view.admissionWhy}`}`],
    ['cluster', `${view.cluster} as node ${view.node}`],
    ['lock', lock ? `${lock.owner}, ${lock.pttlMs < 0 ? 'never expires' : `${age(lock.pttlMs)} left`}` : 'free'],
    ['epoch', `${view.epoch}${view.claimant && `, raised by ${view.claimant}`}`],
    ['floor', `${view.floor}, ${shortHash(view.floorHash)}`],
    ['entries', view.length],
    ['pending', view.pending],
    ['hold', hold ? `by ${hold.by}, ${age(hold.pttlMs)} (${hold.reason})` : ''],
    ['handover', handover ? `to ${handover.to}, ${age(handover.pttlMs)}` : ''],
    ['request', request ? `${request.kind} ${request.to} by ${request.by} (${request.reason})` : ''],
    ['incarnation', view.incarnation],
    ['run id', runId === admittedRunId ? runId : `${runId} (admitted as ${admittedRunId || 'none'})`],
    ['clock', clockOf(view.timeMs)],
  ];
}

function serverFacts(info: Record<string, string>): Fact[] {
  if (Object.keys(info).length === 0) return [];
  const field = (name: string): string => info[name] ?? '?';
  const limit = info['maxmemory'] === '0' ? 'no limit' : bytes(info['maxmemory']);
  const aof =
    `on, last write ${field('aof_last_write_status')}, last rewrite ${field('aof_last_bgrewrite_status')}, ` +
    `${field('aof_delayed_fsync')} delayed syncs`;
  return [
    ['server', `${serverName(info)}, ${field('role')}, up ${age(uptimeMs(info))}`],
    ['memory', `${bytes(info['used_memory'])} of ${limit}, ${field('maxmemory_policy')}`],
    ['append-only', info['aof_enabled'] === '1' ? aof : 'off'],
    ['snapshot', `last ${field('rdb_last_bgsave_status')}, ${field('rdb_changes_since_last_save')} changes since`],
  ];
}
