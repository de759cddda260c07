#!/usr/bin/env node
// A journal as the producer of a `seq` chain:
//
//   seq run … --producer exec -- node examples/journal.mjs
//
// A block holds the title (the first line) of each item, and `after`: a digest over the hashes of all blocks that the child
// had applied when it made this one. So the chain itself shows that the child got every block once and in order.
// `seq chaos --producer exec` runs this child and checks that.
import { createHash } from 'node:crypto';
import { serve } from 'seqctl/app';

const TITLE_BYTES = 100;

serve({
  initial: () => ({ digest: '' }),
  produce(state, { items }) {
    const titles = items.map(({ bytes }) => bytes.toString('utf8', 0, TITLE_BYTES).split('\n')[0]);
    return { data: JSON.stringify({ after: state.digest, titles }), taken: items };
  },
  applyBlock(state, { hash }) {
    state.digest = createHash('sha256').update(state.digest).update(hash).digest('hex');
  },
});
