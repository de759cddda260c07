// Remedies that errors, the client and `seq explain` share, because a shorter wording would do harm.
import { advice, seq, type NextStep, type SeqStep, type StepFlags } from './steps.js';

/** The limit is an agreed setting: a sequencer that is started with another value ends with SETTINGS_DIFFER. */
export const RAISE_BLOCK_LIMIT =
  "raise the lane's maximum block size with seq cluster set --max-block-bytes SIZE, and restart " +
  'the sequencers one by one without that flag';

/** A new prefix gives every line a new key, also the lines that are in the chain already. */
export const SUBMIT_MISSING_LINES =
  'submit only the lines that are missing from the chain, with a new --key-prefix (resubmitting the whole ' +
  'input with new keys would duplicate the other lines)';

/** Looks for a key that may have left the de-duplication window. */
export function searchForKey(key: string, flags: StepFlags = {}): SeqStep {
  const step = seq('trace', { search: true, ...flags });
  // A key that looks like a flag must stand after `--`.
  return key.startsWith('-') ? { ...step, child: [key] } : { ...step, args: [key] };
}

/** Comes before a recovery with `--store`, where dumps name members of which too few answer. */
export const IF_MEMBERS_CHANGED =
  'if nodes were added or replaced after Redis last saved its data, recover with the membership ' +
  "that a sequencer's store has recorded";

/** Where too few members answer for a recovery. */
export function startMembers(members: readonly { id: string; url: string }[]): NextStep {
  const places = members.map(({ id, url }) => `${id} (${url})`).join(', ');
  return advice(`start ${places}; if a server is permanently lost, start an empty one at the same address`);
}
