// How far each sequencer is behind (docs/OPERATING.md). A heartbeat is always older than the nodes' heads, so its
// height is compared with the head that the nodes had when it arrived. Pure.
import { factOf } from '../../../format/heartbeat/presence.js';
import { recordTtl } from '../../../nodes/records/announced.js';
import type { Height, NodeView, Presence } from '../../../protocol/types.js';
import type { SequencerRow } from './presence.js';

type Lag = Pick<SequencerRow, 'lag' | 'lagMs'>;

interface Chain {
  /** The admitted nodes. */
  views: readonly NodeView[];
  committed: Height;
  quorum: number;
  /** The holder of the lease. */
  leader: string | undefined;
}

/** The average time between blocks says nothing about so few, because they may have come in a burst. */
const MIN_BLOCKS_FOR_ESTIMATE = 10;

export function withRealLag(rows: readonly SequencerRow[], chain: Chain): SequencerRow[] {
  return rows.map((row) => Object.assign({}, row, measureLag(row, chain)));
}

function measureLag(row: SequencerRow, chain: Chain): Lag {
  const behindHead = chain.committed - row.height;
  if (behindHead <= 0 || (row.alive && row.id === chain.leader && row.role === 'leader')) return { lag: 0, lagMs: 0 };
  const leader = newestLeaderHeartbeat(chain.views);
  const outdatedMs = leader && timeSinceCommitAbove(row.height, leader);
  const own = heartbeatsOf(row, chain.views);
  // The record of a fleet's lane lives as long as its process, so it is overdue if it has not kept up with the blocks.
  const maxDelayMs = (own[0] ? recordTtl(own[0]) / 2 : 0) + (row.blockTimeMs ?? 0);
  const isOverdue = !row.alive || (row.lanes === 'many' && (outdatedMs ?? 0) > maxDelayMs);
  if (isOverdue || row.role === 'leader')
    return { lag: behindHead, lagMs: outdatedMs ?? estimateLagMs(behindHead, leader) };
  const head = headAtArrival(own, chain.quorum);
  // A follower is ready only near the head, so the difference is mostly the age of its heartbeat.
  const isUnknown = head === undefined && row.ready && behindHead > 1 && chain.leader !== undefined && hasPace(leader);
  const lag = Math.max(0, Math.min(behindHead, (head ?? Infinity) - row.height));
  const ageMs = row.lanes === 'many' ? Infinity : Math.min(...own.map(ageOf));
  const lagMs = outdatedMs === undefined ? undefined : Math.max(0, outdatedMs - ageMs);
  if (isUnknown && !lagMs) return { lag: null };
  return { lag, lagMs: lag === 0 ? 0 : (lagMs ?? estimateLagMs(lag, leader)) };
}

/** The copies of its latest report. A node that it cannot reach may still have an older one. */
function heartbeatsOf({ id, height }: SequencerRow, views: readonly NodeView[]): Presence[] {
  return views.flatMap(({ sequencers }) => sequencers.filter((one) => one.id === id && one.height === height));
}

/** The height that a quorum had. Undefined for a release before 0.9.0. */
function headAtArrival(heartbeats: readonly Presence[], quorum: number): Height | undefined {
  const heads = heartbeats.flatMap((one) => factOf(one, 'nodeHead') ?? []).sort((a, b) => b - a);
  return heads[quorum - 1] ?? heads.at(-1);
}

/** That of a deposed leader will do until its successor has sent one. */
function newestLeaderHeartbeat(views: readonly NodeView[]): Presence | undefined {
  const all = views.flatMap(({ sequencers }) => sequencers.filter(({ role }) => role === 'leader'));
  return all.sort((a, b) => b.height - a.height || b.pttlMs - a.pttlMs)[0];
}

function ageOf(heartbeat: Presence): number {
  return Math.max(0, recordTtl(heartbeat) - heartbeat.pttlMs);
}

/** A lower bound, by the leader's clock alone. Undefined for a leader of a release before 0.9.0. */
function timeSinceCommitAbove(height: Height, leader: Presence): number | undefined {
  const commits = factOf(leader, 'commitTimes');
  const sentAtMs = factOf(leader, 'seenAtMs');
  if (commits === undefined || sentAtMs === undefined) return undefined;
  const first = commits.find((one) => one.height > height);
  return first === undefined ? 0 : Math.max(0, Math.round(sentAtMs + ageOf(leader) - first.atMs));
}

function hasPace(leader: Presence | undefined): boolean {
  return factOf(leader, 'blockEveryMs') !== undefined;
}

function estimateLagMs(blocks: number, leader: Presence | undefined): number | undefined {
  const everyMs = factOf(leader, 'blockEveryMs');
  if (everyMs === undefined) return undefined;
  // The pace of a lane that rests includes its pauses.
  return blocks < MIN_BLOCKS_FOR_ESTIMATE ? 0 : blocks * Math.min(everyMs, factOf(leader, 'blockTimeMs') ?? Infinity);
}
