// States of a cluster for the decisions of a rollout.
import type { ClusterState, LaneNode, LaneSequencer, LaneState } from '../../src/core/rollout/cluster-state.js';

export const sequencer = (id: string, more: Partial<LaneSequencer> = {}): LaneSequencer => ({
  id,
  instance: `${id}-1`,
  host: `host-${id}`,
  isDraining: false,
  heartbeatAtMs: 1,
  isMovingOut: false,
  fault: '',
  hasDiverged: false,
  isLoading: false,
  hasChild: false,
  childFailure: '',
  isCaughtUp: true,
  droppedSettings: [],
  ...more,
});

export const node = (id: string, more: Partial<LaneNode> = {}): LaneNode => ({
  id,
  url: `redis://host-${id}:6379`,
  runId: `${id}-1`,
  hasVote: true,
  note: '',
  ...more,
});

/** By default, a leads the default lane, b is its standby, and three nodes have a vote. */
export const lane = (more: Partial<LaneState> = {}): LaneState => ({
  name: '',
  leader: 'a',
  isHeld: false,
  needsLeader: true,
  sequencers: [sequencer('a'), sequencer('b')],
  stopped: [],
  assigned: [],
  cordons: [],
  nodes: [node('r1'), node('r2'), node('r3')],
  quorum: 2,
  restartRisk: '',
  ...more,
});

export const cluster = (...lanes: LaneState[]): ClusterState => ({
  lanes,
  processes: [],
  doubt: null,
  withoutLaneList: [],
});
