import { expect, test } from 'vitest';
import { verifiedText } from '../../../../../src/core/inspect/view/sequencers/checks.js';

test.each([
  [null, null, ''],
  [5000, undefined, 'scrubbed: nodes 5 s ago, a not yet'],
  [5000, null, 'scrubbed: nodes 5 s ago, a not yet; backup verified: never (run seq verify)'],
  [null, 7000, 'scrubbed: nodes not yet, a not yet; backup verified: 7 s ago'],
])('the nodes %s ms ago and the backup %s ms ago → "%s"', (nodesMs, backupMs, text) => {
  expect(verifiedText([{ nodesMs, stores: [{ id: 'a', ageMs: null }], backupMs }])).toBe(text);
});
