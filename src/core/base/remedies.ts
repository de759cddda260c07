// Remedies that errors, the client and `seq explain` share, because a shorter wording would do harm.
import { advice, type NextStep } from './steps.js';

/** The limit is an agreed setting: a sequencer that is started with another value ends with SETTINGS_DIFFER. */
export const RAISE_BLOCK_LIMIT =
  'raise the limit of the lane with seq cluster set --max-block-bytes SIZE, and restart the sequencers one by one ' +
  'without that flag';

/** A new prefix gives every line a new key, also the lines that are in the chain already. */
export const SUBMIT_MISSING_LINES =
  'submit only the lines that the chain lacks, under a --key-prefix of their own: the whole input under new keys ' +
  'would repeat the others';

/** Comes before a recovery with `--store`, where dumps name members of which too few answer. */
export const IF_MEMBERS_CHANGED =
  'if the members have changed since the nodes last saved their data, a store knows that';

/** Where too few members answer for a recovery. */
export function startMembers(members: readonly { id: string; url: string }[]): NextStep {
  const places = members.map(({ id, url }) => `${id} (${url})`).join(', ');
  return advice(`start ${places}; in place of a server that is gone for good, start an empty one at its address`);
}
