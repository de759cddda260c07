// The nodes of a lane or of a fleet as one kind of row. Pure.
import type { Verdict } from '../../core/errors/verdicts.js';
import { describeNodeProblem } from '../../core/format/heartbeat/node-problems.js';
import { statesText } from '../../core/inspect/survey/overview.js';
import type { ClusterView, NodeRow } from '../../core/inspect/view/cluster-view.js';
import { connectionProblem } from '../../core/inspect/view/nodes/leader-view.js';
import { shortAge } from '../text.js';
import { findingsAbout } from './findings.js';
import type { NodeTrack } from './lane-state.js';
import type { Reading } from './reading.js';
import { slope } from './series.js';

export interface NodeLine {
  id: string;
  /** In a fleet also a count of lanes, as in `OUT in 12`. */
  state: string;
  severity: Verdict;
  note: string;
  isSilent: boolean;
  /** The age of the last response. */
  seenMs: number | null;
  /** From the server's INFO. Empty while it is silent. */
  info: Record<string, string>;
  row?: NodeRow;
  /** Absent in a fleet. */
  track?: NodeTrack;
}

const RECENT_START_MS = 300_000;
const MILD_STATES = ['OK', 'WARN', 'OUT', 'EMPTY'];

/** A lane's nodes are in the configured order. A fleet has less room for them, so those in trouble come first. */
export function listNodes(reading: Reading): NodeLine[] {
  const { cluster, lane, fleet } = reading;
  const shares = fleet?.nodes.length
    ? fleet.nodes
    : cluster.nodes.map(({ id, state }) => ({ id, states: { [state]: 1 } }));
  const lines = shares.map((share): NodeLine => {
    const { id } = share;
    const row = cluster.nodes.find((node) => node.id === id);
    const track = lane?.nodes.find((node) => node.id === id);
    const state = statesText(share);
    const isMild = Object.keys(share.states).every((one) => MILD_STATES.includes(one));
    return {
      id,
      row,
      track,
      state,
      severity: state === 'OK' ? 'OK' : isMild ? 'WARN' : 'CRIT',
      note: lane ? noteOf(row!, cluster, track) : (findingsAbout(reading, 'node', id)[0]?.code ?? ''),
      isSilent: row === undefined || row.state === 'DOWN' || row.state === 'REFUSED',
      seenMs: track?.good ? reading.at - track.good.at : null,
      info: row?.info ?? {},
    };
  });
  return fleet ? lines.sort((a, b) => Number(a.state === 'OK') - Number(b.state === 'OK')) : lines;
}

export function uptimeMs(info: Record<string, string>): number | null {
  const seconds = Number(info['uptime_in_seconds']);
  return Number.isFinite(seconds) ? 1000 * seconds : null;
}

function noteOf(row: NodeRow, cluster: ClusterView, track: NodeTrack | undefined): string {
  if (row.state === 'DOWN' || row.state === 'REFUSED') return row.note;
  const problem = connectionProblem(cluster, row);
  if (problem) return describeNodeProblem(cluster.leader!.id, problem);
  const speed = row.lag && row.firstDivergentHeight === null ? Math.round(slope(track?.lags ?? [], 6000) ?? 0) : 0;
  if (speed !== 0) return `lag ${speed > 0 ? '+' : ''}${speed}/s`;
  const upMs = uptimeMs(row.info) ?? Infinity;
  return row.note || (upMs < RECENT_START_MS ? `started ${shortAge(upMs)} ago` : '');
}
