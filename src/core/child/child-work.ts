// What a child was doing when it failed, and the sentence that says so (docs/EXEC.md, "When a child fails"). Pure.
import type { ChildFailure, ReplayPlan } from '../ports/child-report.js';
import type { Height } from '../protocol/types.js';
import type { Cause } from './child-host.js';

export type ChildActivity =
  | { at: 'load' | 'apply' | 'produce' | 'snapshot'; height: Height }
  | { at: 'other lane'; lane: string }
  | { at: 'open' | 'query' | 'digest' | 'nothing' };

/** What the child owed one lane. */
export interface OutstandingRequests {
  /** It was sent `open`, with the height of the snapshot if there was one. */
  open: { snapshot: Height | undefined } | undefined;
  /** Nothing else was ahead of a query. */
  query: boolean;
  /** The oldest block that it has not acknowledged, and the last one that it has. */
  block: Height | undefined;
  applied: Height;
  produce: Height | undefined;
  snapshot: Height | undefined;
  digest: boolean;
}

/** A child takes the messages of a lane in order. Only a snapshot may go on beside later ones. */
export function childActivityOf({
  open,
  query,
  block,
  applied,
  produce,
  snapshot,
  digest,
}: OutstandingRequests): ChildActivity {
  if (open !== undefined) return open.snapshot === undefined ? { at: 'open' } : { at: 'load', height: open.snapshot };
  if (snapshot !== undefined && snapshot === applied) return { at: 'snapshot', height: snapshot };
  if (digest) return { at: 'digest' };
  if (query) return { at: 'query' };
  // A `produce` is sent when its parent is applied, so a block of the next leader waits behind it.
  if (produce !== undefined) return { at: 'produce', height: produce };
  if (block !== undefined) return { at: 'apply', height: block };
  return snapshot === undefined ? { at: 'nothing' } : { at: 'snapshot', height: snapshot };
}

interface FailureContext {
  cause: Cause;
  stderrTail: string | undefined;
  /** What the child owed this lane. */
  ownWork: ChildActivity;
  replay: Omit<ReplayPlan, 'fromSnapshot'> | undefined;
  fromSnapshot: boolean;
  /** The lane is open at height 0. */
  hasAppliedNothing: boolean;
  /** A replica is known to have applied this block. */
  wasApplied(height: Height): boolean;
}

/** `isStartUnusable`: the child has got nowhere with its snapshot, or with the chain from its first block. */
export function attributeFailure(
  why: string,
  { cause, stderrTail, ownWork, replay, fromSnapshot, hasAppliedNothing, wasApplied }: FailureContext,
): { failure: ChildFailure; isStartUnusable: boolean } {
  const otherLane = typeof cause === 'object' ? cause.otherLane : undefined;
  const otherWork: ChildActivity = otherLane === undefined ? { at: 'nothing' } : { at: 'other lane', lane: otherLane };
  const work = cause === 'own' ? ownWork : otherWork;
  const canReplay = replay !== undefined && (work.at === 'apply' || work.at === 'load');
  return {
    failure: {
      why: describeFailure(why, work),
      lastWords: stderrTail,
      isOver: false,
      replay: canReplay ? { ...replay, fromSnapshot } : undefined,
      otherLane,
      isOfSnapshot: work.at === 'snapshot' || undefined,
      isPoison: (work.at === 'apply' && !wasApplied(work.height)) || undefined,
    },
    isStartUnusable:
      work.at === 'load' || work.at === 'open' || (cause === 'own' && hasAppliedNothing && !fromSnapshot),
  };
}

function describeFailure(why: string, work: ChildActivity): string {
  const doing = doingOf(work);
  return doing === undefined ? why : `${why}; it was ${doing}`;
}

function doingOf(work: ChildActivity): string | undefined {
  switch (work.at) {
    case 'open':
      return 'opening the lane';
    case 'load':
      return `loading the snapshot at height ${work.height}`;
    case 'apply':
      return `applying block ${work.height}`;
    case 'produce':
      return `making block ${work.height}`;
    case 'snapshot':
      return `writing the snapshot at height ${work.height}`;
    case 'query':
      return 'answering a query';
    case 'digest':
      return 'computing a digest';
    case 'other lane':
      return `serving another lane, ${work.lane}`;
    case 'nothing':
      return undefined;
  }
}
