// The commands that a key runs on a node or a sequencer. Pure.
import { seq, type SeqStep } from '../../core/base/steps.js';
import { findingsAbout } from './findings.js';
import type { Reading } from './reading.js';
import type { SequencerLine } from './sequencers.js';

export interface RowCommand {
  hotkey: string;
  name: string;
  step: SeqStep;
}

/** A repair compares all nodes of one lane, and its plan names those that it changes. */
export const REPAIR: RowCommand = { hotkey: 'R', name: 'repair', step: seq('repair') };

/** In a fleet, the repair is for the lane of the node's worst finding. */
export function nodeCommands(reading: Reading, id: string): RowCommand[] {
  if (reading.lane) return [REPAIR];
  const lane = findingsAbout(reading, 'node', id)[0]?.lane;
  return lane == null ? [] : [{ ...REPAIR, step: { ...REPAIR.step, lane } }];
}

/** A stepdown concerns one lane. In a fleet, a cordon moves all lanes away from a sequencer. */
export function sequencerCommands({ id, role, running }: SequencerLine): RowCommand[] {
  const undo = running?.cordoned !== undefined;
  const cordon = { hotkey: 'C', name: undo ? 'uncordon' : 'cordon', step: seq('cordon', id, { undo }) };
  // The leader may have changed since the last reading.
  if (role === 'LEADER')
    return [{ hotkey: 'S', name: 'stepdown', step: seq('stepdown', { 'expect-leader': id }) }, cordon];
  if (role === 'follower' && !undo)
    return [{ hotkey: 'S', name: 'make leader', step: seq('stepdown', { to: id }) }, cordon];
  return [cordon];
}
