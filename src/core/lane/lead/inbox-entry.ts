// An item that waits in the inbox for its answer, and the refusals that the parts of the inbox share.
import type { Item, SubmitOutcome } from '../../ports/ports.js';
import type { Epoch, Height } from '../../protocol/types.js';

export type OutcomeCallback = (outcome: SubmitOutcome) => void;

export interface InboxEntry {
  item: Item;
  size: number;
  arrivedAt: number;
  /** The store's head at the time when the item's key was found to be new. */
  newAt: Height;
  /** The number of the submission that brought it. Submissions that queue nothing have none. */
  submission: number;
  /** The epoch of the term that took it. */
  epoch: Epoch;
  answer: OutcomeCallback;
  /** Submissions of the same key and bytes that came while this one waited. They get the same answer. */
  joined: OutcomeCallback[] | undefined;
  answered: boolean;
}

export function notLeaderRefusal(why: string): SubmitOutcome {
  return { outcome: 'refused', reason: 'not-leader', why };
}

export function producerRefusal(why: string): SubmitOutcome {
  return { outcome: 'refused', reason: 'by-producer', why };
}

export function keyConflictRefusal(key: string, where: string): SubmitOutcome {
  return {
    outcome: 'refused',
    reason: 'key-conflict',
    why: `another item with the key ${JSON.stringify(key)} ${where}`,
  };
}
