// The port through which a lane learns when it may act. Its host implements it: plainly for a lane that has the process
// to itself (lane/lone-schedule.ts), with shared timers and queues for many (docs/decisions/0015). A schedule only
// says who tries what, and when. No rule of safety depends on it.
import type { NodePort } from './ports.js';
import type { NodeView } from '../protocol/types.js';
import type { LaneTimes } from '../timings/times.js';

/** Who waits for a probe: nobody, a lane without a leader, or a submission. */
export const URGENCIES = ['routine', 'prompt', 'urgent'] as const;
export type Urgency = (typeof URGENCIES)[number];

export type Cancel = () => void;

export const MOST_BLOCK_ITEMS = 16_384;

/** In bytes. A `maxMemory` of 0 means no limit. */
export interface MemoryUse {
  usedMemory: number;
  maxMemory: number;
  /** The part of `usedMemory` in streams that were set aside after a restart, which the node deletes on request. */
  expendableMemory?: number;
}

/** Where a function takes `urgent`, it means that a submission waits, so the call goes ahead of others. */
export interface Schedule {
  times: LaneTimes;
  /** How many of its newest blocks the lane can trace (lane/block-times.ts). */
  tracedBlocks: number;
  /** Hand-overs are the host's routine. One that names another sequencer then does not make this one unready. */
  routineHandOvers: boolean;

  /** Calls `run` after `afterMs`, or up to a block time later, so that the calls of many lanes travel together. */
  beat(run: () => void, afterMs?: number): Cancel;
  /** Calls `run` when a resting lane is to extend its lease: once in `times.restMs`, however often it is asked. */
  restBeat(run: () => void): Cancel;
  /** Calls `run` as late as possible within `withinMs`. */
  tick(run: () => void, withinMs: number): Cancel;

  /** Calls `run`, possibly at once, when a follower may probe. `run` resolves when a quorum has answered. */
  probe(run: () => Promise<void>, urgency: Urgency): Cancel;
  /** The same for a presence record. The `first` one carries the lane's address, so it is never put off. */
  announce(run: () => Promise<void>, first?: boolean): Cancel;
  /** The same for an exchange of the term log. It waits for every node, so it does not queue with presence records. */
  termLog(run: () => Promise<void>): Cancel;
  /** The same for a leader's probe of a node that it has lost. This paces re-admissions. */
  regain(run: () => void, urgent: boolean): Cancel;
  /** The same for a promotion. `run` calls `done` when it leads or has failed. */
  promotion(run: (done: () => void) => void, urgent: boolean): Cancel;
  /** The same for a block of this many items, from 1 to MOST_BLOCK_ITEMS. `run` gets how many it may have. */
  largeBlock(items: number, run: (items: number) => void): Cancel;
  /** The lane has begun to re-admit a node. */
  readmits(): void;
  /** True while the host is busy with changes of leader or re-admissions. Work that nobody waits for is put off. */
  isBusy(): boolean;

  /** How long this sequencer leaves the free lane to those that come before it, ms. */
  turnMs(views: readonly NodeView[]): number;
  /** True when the leader's process is known to live, and another living one would take over before this one. */
  isStandby(views: readonly NodeView[]): boolean;
  /** True when the process of this id is known to have ended. */
  isGone(id: string): boolean;
  /** The lane's address at another process, which may not have sent its first heartbeat for the lane yet. */
  urlOf?(id: string): string | undefined;
  /** The lane's address at every process of the fleet. One that does not run the lane may still store it. */
  fleetUrls?(): string[];
  /** True while the lane is moving into this process's group. */
  isMovingIn?(): boolean;
  /** The lane is moving in or out, or has just left. After a reversal, its store here may serve a later move. */
  isInTransit?(): boolean;

  /** The id under which the presence record of sequencer `id` is written to these nodes. */
  recordId(id: string, nodes: readonly NodePort[]): string;
  /** What the nodes last reported to the host. Absent: the lane's own heartbeats are frequent enough to show it. */
  nodeMemory?(): readonly MemoryUse[];
  /** Monotonic ms since the host's timers last ran. */
  loopAgeMs(): number;
}

/** `kept`: nothing was changed. `unconfirmed`: the lock was given up, and `to` was not seen to commit. */
export type HandOver = { outcome: 'moved' | 'unconfirmed'; to: string } | { outcome: 'kept'; why: string };
