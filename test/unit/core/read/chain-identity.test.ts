import { expect, test } from 'vitest';
import { requireExpectedChain, type ExpectedChain } from '../../../../src/core/read/chain-identity.js';

test.each<[name: string, cluster: string, lane: string, expected: ExpectedChain, isAccepted: boolean]>([
  ['the same chain, after a recovery', 'c1', '', { cluster: 'c1.7', lane: '' }, true],
  ['another cluster', 'c2', '', { cluster: 'c1.1', lane: '' }, false],
  ['the same lane name in another cluster', 'c2', 'a', { cluster: 'c1.1', lane: 'a' }, false],
  ['the only lane of the source, for the default lane', 'c1', 'a', { cluster: 'c1.1', lane: '' }, false],
  ['an earlier lane of the same name', 'c1', 'a', { cluster: 'c1_anew_0123abcd.2', lane: 'a' }, false],
  ['a lane that was made anew', 'c1_anew_0123abcd', 'a', { cluster: 'c1_anew_0123abcd.2', lane: 'a' }, true],
  ['no cluster, and the only lane of the source', 'c1', 'a', { lane: '' }, true],
  ['no cluster, and another lane', 'c1', 'a', { cluster: '', lane: 'b' }, false],
])('chain identity: %s', (_name, cluster, lane, expected, isAccepted) => {
  for (const kind of ['store', 'backup'] as const) {
    const check = (): void => requireExpectedChain({ kind, path: '/data' }, { cluster, lane }, expected);
    if (isAccepted) expect(check).not.toThrow();
    else expect(check).toThrow(expect.objectContaining({ code: `${kind.toUpperCase()}_FOREIGN`, exit: 76 }));
  }
});
