// The commands that a key runs on a node or a sequencer. Pure.
import type { HeightComparison } from '../../core/compare/types.js';
import { seq, type SeqStep } from '../../core/errors/steps.js';
import type { ClusterView } from '../../core/inspect/view/cluster-view.js';
import { findingsAbout } from './findings.js';
import type { Reading } from './reading.js';
import type { SequencerLine } from './sequencers.js';
import type { Route } from './state.js';

/** With `route`, the operator first selects the command's lane there. */
export type RowCommand = { hotkey: string; name: string } & ({ step: SeqStep } | { route: Route; hint: string });

/** What a key answers on a row without its command. */
export const COMMAND_HINTS = {
  S: 'S needs a sequencer that leads a lane; press 4 to select one',
  C: 'C cordons a sequencer; press 4 to select one',
  R: "R repairs a lane; select one of that lane's nodes or heights",
};

/** A repair compares all nodes of one lane, and its plan names those that it changes. */
const REPAIR = { hotkey: 'R', name: 'repair', step: seq('repair') } satisfies RowCommand;

/** Only an operator may choose between conflicting blocks. The letter of a version is the key that keeps it. */
export function heightCommands(comparison: HeightComparison | undefined, { conflicts }: ClusterView): RowCommand[] {
  if (!comparison || !conflicts.some(({ height }) => height === comparison.height)) return [REPAIR];
  const choices = comparison.versions.filter(
    ({ state, holders }) => state !== 'damaged' && holders.some(({ place }) => place === 'stream'),
  );
  return [
    ...choices.map(({ name, hash }) => ({
      hotkey: name,
      name: `keep ${name}`,
      step: seq('repair', { 'choose-block': hash.slice(0, 16) }),
    })),
    REPAIR,
  ];
}

/** In a fleet, the repair is for the lane of the node's worst finding. */
export function nodeCommands(reading: Reading, id: string): RowCommand[] {
  const lane = findingsAbout(reading, 'node', id)[0]?.lane;
  if (reading.lane && !(reading.others && lane)) return [REPAIR];
  return lane == null ? [] : [{ ...REPAIR, step: { ...REPAIR.step, lane } }];
}

/** The leader may have changed since the last reading, so the command names it. */
export function stepdownCommand(leader: string, lane?: string): RowCommand {
  return { hotkey: 'S', name: 'stepdown', step: { ...seq('stepdown', { 'expect-leader': leader }), lane } };
}

/** A stepdown concerns one lane. In a fleet, a cordon moves all lanes away from a sequencer. */
export function sequencerCommands({ id, role, running, share }: SequencerLine): RowCommand[] {
  const undo = running?.cordoned !== undefined;
  const cordon = { hotkey: 'C', name: undo ? 'uncordon' : 'cordon', step: seq('cordon', id, { undo }) };
  const hint = `select the lane that ${id} should hand over, and press S again`;
  if (share?.led) return [{ hotkey: 'S', name: 'stepdown', route: { view: 'lanes', id }, hint }, cordon];
  if (role === 'LEADER') return [stepdownCommand(id), cordon];
  if (role === 'follower' && !undo)
    return [{ hotkey: 'S', name: 'make leader', step: seq('stepdown', { to: id }) }, cordon];
  return [cordon];
}
