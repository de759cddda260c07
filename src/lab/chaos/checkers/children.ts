// Did the child that made a block get every block before it, once and in order? See examples/journal.mjs.
import { createHash } from 'node:crypto';
import type { Anomaly, History } from '../history.js';

export function childrenSawTheChain({ chain }: History): Anomaly[] {
  let digest = '';
  for (const { height, hash, after } of chain) {
    if (after !== undefined && after !== digest) {
      const what = `the child process that produced block ${height} had applied blocks that differ from the chain`;
      return [{ checker: 'children saw the chain', what, witness: [{ height, after, expected: digest }] }];
    }
    digest = createHash('sha256').update(digest).update(hash).digest('hex');
  }
  return [];
}
