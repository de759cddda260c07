// The list of a lane's open submissions.
import { expect, test } from 'vitest';
import { OpenSubmissions } from '../../../../../src/core/lane/load/open-submissions.js';

test.each(['123', '132', '213', '231', '312', '321'])('submissions end in the order %s while others begin', (order) => {
  const list = new OpenSubmissions();
  const open = new Map([1, 2, 3].map((at) => [at, list.add(10, 'shop', at)]));
  for (const at of [...order, '4'].map(Number)) {
    open.get(at)!();
    open.delete(at);
    if (at === 3) open.set(4, list.add(10, 'shop', 4));
    expect([...list].map(({ startedAt }) => startedAt)).toEqual([...open.keys()]);
    expect([list.items, list.oldestAt]).toEqual([10 * open.size, [...open.keys()][0]]);
  }
});
