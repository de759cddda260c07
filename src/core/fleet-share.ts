// What the sequencer of one lane gets from a process that runs many (docs/decisions/0015). All of it only says who
// tries what, and when. No rule of safety depends on it.
import type { NodePort } from './ports.js';
import type { NodeView } from './protocol/types.js';

/** The processes of a fleet announce themselves here. No real lane can have this name. */
export const PROCESS_LANE = '_fleet';
/** Ends the id of a lane's presence record that lives as long as the record of its process (lua/inspect.lua). */
export const BY_PROCESS = '+';
/** A node that answers this much later than a quorum still takes part: its batch may have waited behind another one. */
export const FLEET_GRACE_MS = 20;

/** Who waits for a probe: nobody, a lane without a leader, or a submission. */
export const HASTES = ['routine', 'prompt', 'urgent'] as const;
export type Haste = (typeof HASTES)[number];

/** Each function that takes `run` returns a function that cancels it. `urgent`: work waits, so it goes first. */
export interface FleetShare {
  /**
   * Calls `run` at this lane's first beat after `afterMs`. A lane has one beat each block time, together with many
   * others. So their calls reach each node as one.
   */
  beat(run: () => void, afterMs?: number): () => void;
  /** As `beat`, for the renewals of a lane that rests. These beats may be further apart (docs/PROTOCOL.md 6.8). */
  restBeat(run: () => void): () => void;
  /** The time between two of them. */
  restMs: number;
  /** Calls `run` at the last beat of any lane within `withinMs`, or at the next one. */
  tick(run: () => void, withinMs: number): () => void;
  /** Calls `run`, possibly at once, when a follower's probe may be sent. It resolves when a quorum has answered. */
  probe(run: () => Promise<void>, haste: Haste): () => void;
  /** The same for a presence record. `needed`: it is the first, which has the address. No rush puts it off. */
  announce(run: () => Promise<void>, needed?: boolean): () => void;
  /** The same for a leader's probe of a node that it has lost. This paces re-admissions. */
  regain(run: () => void, urgent: boolean): () => void;
  /** The same for a promotion. It calls `done` when it leads or has failed. */
  promotion(run: (done: () => void) => void, urgent: boolean): () => void;
  /** This lane has begun to re-admit a node. */
  readmits(): void;
  /** Many lanes are changing their leader, or re-admit a node. What nobody waits for is put off. */
  inRush(): boolean;
  /** How long this process leaves a free lane to those that come before it, ms. */
  turnMs(views: readonly NodeView[]): number;
  /** The lane's leader is a living process of the fleet, and another living one would take over before this one. */
  isBystander(views: readonly NodeView[]): boolean;
  /** It was a process of this fleet, and its record is renewed no more. */
  isGone(id: string): boolean;
  /** The lane writes its presence record to these nodes, so the record of the process must be there, too. */
  announcesOn(nodes: readonly NodePort[]): void;
  /** Monotonic ms since the timers of the process last ran. */
  loopAgeMs(): number;
}

/** `kept`: nothing was changed. `unconfirmed`: the lock was given up, and `to` was not seen to commit. */
export type HandOver = { outcome: 'moved' | 'unconfirmed'; to: string } | { outcome: 'kept'; why: string };
