// Why a recovery may lose an acknowledged block, or cannot explain what it was shown. Decisions read the kind, and
// people the text.
import { advice, type NextStep } from '../../base/steps.js';
import type { NodeAt } from '../../nodes/find-lane.js';
import type { Seat } from '../../protocol/roster.js';

export interface Doubt {
  /**
   * - `gap`: nodes may have lost blocks. It ends when every store of the roster has answered.
   * - `unknown`: a store or node was not read, or cannot be linked to the chain.
   * - `contradiction`: a node, or a store of an earlier generation, has another chain.
   * - `outdone`: a known store holds what the plan lacks. Such a plan is never printed as a command.
   * - `unread`: the plan has read no store, or lacks one that no roster can name. It is no command either.
   * - `settings`: the settings or members do not allow a recovery without a person.
   */
  kind: 'gap' | 'unknown' | 'contradiction' | 'outdone' | 'unread' | 'settings';
  text: string;
  /** What ends it. */
  remedy?: NextStep | undefined;
  /** The operator's list of nodes seems to be older than this one. */
  members?: readonly NodeAt[];
}

export function doubt(kind: Doubt['kind'], text: string, remedy?: NextStep): Doubt {
  return { kind, text, remedy };
}

export const ASK_STORES: NextStep = advice('start the sequencers, or give their stores by --store DIR');

export const GIVE_FORMER_STORE: NextStep = advice(
  'if a store that was drained or forgotten is still there, start its sequencer, or give it by --store DIR',
);

/** The command reads a store only on the host where it runs. */
export function giveStore({ name, host, dir }: Seat): NextStep {
  const there = `run this command on ${host}, with --store ${dir}: that is the store of ${name}`;
  return advice(`${there}; or stop ${name}, and give a copy of it here`);
}

export function startStore({ name, host, dir }: Seat): NextStep {
  return advice(`start ${name} on ${host} with its store ${dir}, or run this command there with --store ${dir}`);
}
