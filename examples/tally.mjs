#!/usr/bin/env node
// A state machine that numbers the items of each lane, and keeps a digest over their titles (their first lines):
//
//   seq run … --apply -- node examples/tally.mjs
//
// An item's result is the state after it, and every query gets the present state. So each of them shows which items
// the child had applied, and in which order. `seq chaos --apply` runs this child and holds both against the chain.
import { createHash } from 'node:crypto';
import { serve } from 'seqctl/app';

serve({
  initial: () => ({ count: 0, digest: '' }),
  apply(state, { bytes }) {
    const [title] = bytes.toString('latin1', 0, 100).split('\n');
    state.count += 1;
    state.digest = createHash('sha256').update(`${state.digest} ${title}`).digest('hex').slice(0, 16);
    return state;
  },
  query: (state) => state,
  // A new program needs neither. They keep the digests and snapshots of the tally of release 1.0.0 valid.
  digest: (state) => state.digest,
  load: (saved) => saved,
});
