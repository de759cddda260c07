// What a follower knows of one node: whose data it has shown, and the entries that the store does not have yet.
import type { Configuration } from '../../protocol/configuration.js';
import type { Entry, Epoch, Height } from '../../protocol/types.js';

export interface FollowedNode {
  admitted: boolean;
  incarnation: string;
  generation: number;
  entries: Map<string, Entry>;
  lastId: string;
  /** Of the entries read here. */
  highestEpoch: Epoch;
  /** Answers of the tail in a row that came from another incarnation than the probe has shown. */
  strange: number;
  /** The configuration that the node showed last. Null: it has shown none. */
  configuration: Configuration | null;
  /**
   * When the node showed it, entries up to this epoch were on it already. Entries of a later epoch do not count yet.
   */
  shownEpoch: Epoch;
  /** The node is being asked for it. */
  asking: boolean;
  /** Whether the cut-off reads have been reported. */
  cut: boolean;
  /** Counts the tail loops. Only the newest one goes on. */
  reader: number;
  /** The tail is in a read that outlasts a poll. */
  rests: boolean;
  /** Wakes the tail loop when the view changed. */
  changed: () => void;
}

export function unseenNode(): FollowedNode {
  return {
    admitted: false,
    incarnation: '',
    generation: -1,
    entries: new Map(),
    lastId: '',
    highestEpoch: 0,
    strange: 0,
    configuration: null,
    shownEpoch: 0,
    asking: false,
    cut: false,
    reader: 0,
    rests: false,
    changed: () => {},
  };
}

/** Drops the entries that the store has. That makes room, so the tail is woken. */
export function forgetUpTo(view: FollowedNode, height: Height): void {
  let removed = false;
  for (const [id, entry] of view.entries) {
    if (entry.height <= height) {
      view.entries.delete(id);
      removed = true;
    }
  }
  if (removed) view.changed();
}
