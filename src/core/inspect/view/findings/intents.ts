// What a rule asks for. Only the planner knows whether it can succeed, and which command does it (planner/). Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { blank, seq, type NextStep, type StepFlags } from '../../../errors/steps.js';
import type { Seat } from '../../../protocol/roster.js';

/** Start sequencers as they were last started. */
export interface Restart {
  kind: 'restart';
  /** Empty if the nodes know of no sequencer. */
  ids: readonly string[];
  /** The registered store that is needed, which may not be the one of the last start. */
  seat?: Seat;
  /** Nothing shows that the silent processes have ended. */
  mayStillRun?: boolean;
  /** Any other sequencer would do as well. */
  orAny?: boolean;
  /** Those of `ids` that were retired, and should be started only if the others fail. */
  lastResorts?: readonly string[];
  /** Those of `ids` whose stores may have been forgotten. */
  unregistered?: readonly string[];
}

/** A step that no other fact affects is its own intent. */
export type Intent =
  | NextStep
  | Restart
  | { kind: 'add-sequencer'; flags: StepFlags }
  | { kind: 'forget-stores'; stores: readonly { id: string; name: string }[]; condition?: string }
  | { kind: 'replace-node'; id: string };

export function restart(ids: readonly string[], details: Omit<Restart, 'kind' | 'ids'> = {}): Intent {
  return { kind: 'restart', ids, ...details };
}

export const NEW_SEQUENCER = { id: blank('NEW'), http: blank('HOST:PORT') };

export function addSequencer(flags: StepFlags = NEW_SEQUENCER): Intent {
  return { kind: 'add-sequencer', flags };
}

export const RECOVER = seq('cluster recover', { 'dry-run': true });
/** In the default lane, a recovery covers all lanes, and takes a lost store off the roster. */
export const RECOVER_ALL = { ...RECOVER, lane: DEFAULT_LANE };
/** While no sequencer runs, only a store that is given can be read. */
export const RECOVER_FROM_STORE = seq('cluster recover', { store: blank('DIR'), 'dry-run': true });
