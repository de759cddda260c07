// The reasons why a recovery may lose an acknowledged block, and the steps that remove them. Code reads the kind and
// the holder. The text is only for people.
import { manual, type NextStep } from '../../errors/steps.js';
import type { NodeAt } from '../../nodes/discovery/find-lane.js';
import type { Seat } from '../../protocol/roster.js';
import type { Height } from '../../protocol/types.js';

/** A store or node that may hold acknowledged blocks which the plan lacks. */
export interface Holder {
  /** How a sentence names it, e.g. `the store of seq-b`. */
  name: string;
  /** For a store that is named by its identity on the roster: the id of its sequencer. */
  owner?: string;
  /** Where its chain may differ from the plan. Absent: above the plan's `riskFloor`. */
  aboveHeight?: Height | undefined;
  /** It stands for the whole chain that loses in a reported fork. */
  isSideOfFork?: boolean;
}

export interface Doubt {
  /**
   * - `gap`: nodes may have lost blocks. This is harmless once every store on the roster has been read.
   * - `unread`: a store or node was not read, or its blocks cannot be compared with the chain.
   * - `contradiction`: a node or store holds a different chain.
   * - `settings`: the settings or members do not allow an automatic recovery.
   */
  kind: 'gap' | 'unread' | 'contradiction' | 'settings';
  text: string;
  holder?: Holder | undefined;
  /** The step that removes the doubt. */
  remedy?: NextStep | undefined;
  /** The members that a store knows, when the operator's list of nodes seems to be older. */
  members?: readonly NodeAt[];
}

export function doubt(kind: Doubt['kind'], text: string, more?: Omit<Doubt, 'kind' | 'text'>): Doubt {
  return { kind, text, ...more };
}

export type Risk = 'none' | 'possible' | 'unknown';

/** Only the stores prove anything. No Redis setting shows what a node had before it restarted. */
export function riskOf({
  doubts,
  unproven,
  hasRoster,
}: {
  doubts: readonly Doubt[];
  unproven: readonly Doubt[];
  hasRoster: boolean;
}): Risk {
  const open = [...doubts, ...unproven].filter(({ kind }) => kind !== 'gap');
  if (open.some(({ holder }) => holder !== undefined)) return 'possible';
  // Each store of the roster that was not read is a doubt with a holder.
  return hasRoster && open.length === 0 ? 'none' : 'unknown';
}

export const READ_STORES: NextStep = manual(
  { type: 'read-stores' },
  'start the sequencers, or pass their stores with --store DIR',
);

/** Without automatic recovery, a sequencer refuses to start on empty nodes. */
export const READ_STORES_BESIDE_EMPTY_NODES: NextStep = manual(
  { type: 'read-stores' },
  "pass each sequencer's store with --store DIR; if automatic recovery was on, start the sequencers instead",
);

/** For a running sequencer. The command can read a store from disk only on the host where it runs. */
export function passStore({ name, host, dir }: Seat): NextStep {
  return manual(
    { type: 'pass-stores', dir },
    `to read the store of ${name}, run this command on ${host} with --store ${dir}`,
  );
}

/** For a stopped sequencer. */
export function startStore({ name, host, dir }: Seat): NextStep {
  return manual(
    { type: 'read-stores', ids: [name] },
    `start ${name} on ${host} with its store ${dir}, or run this command there with --store ${dir}`,
  );
}
