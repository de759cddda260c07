// The violations of `seq stream verify` that are not also a finding or an alarm. HEAD is in the glossary.
import type { Code } from './code.js';

const violation = (meaning: string): Code => ({
  meaning,
  causes: ["the node's stream was edited by hand", "the node's data was only partly restored"],
  todo: [
    'run `seq stream inspect --height HEIGHT` to compare the nodes at that height',
    'run `seq repair plan` to see how the node can be repaired',
  ],
});

export const VIOLATIONS = {
  HOLE: violation(
    "A node's stream lacks one or more blocks between its oldest retained height and its newest " + 'height.',
  ),
  DOUBLE: violation("A node's stream has two entries at the same height."),
  LINK: violation("The parent hash of a block does not match the block before it in the node's stream."),
  FLOOR_LINK: violation(
    "The parent hash of the oldest block in a node's stream does not match the hash that the node " +
      'recorded for its last trimmed block.',
  ),
  TIME: violation("A block in a node's stream has an earlier timestamp than its parent."),
} satisfies Record<string, Code>;
