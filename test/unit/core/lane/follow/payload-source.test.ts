// From which node a follower that is far behind reads its payloads, with a probe each second.
import { expect, test } from 'vitest';
import { PayloadSource, type ProbedHead } from '../../../../../src/core/lane/follow/payload-source.js';

const ALL: ProbedHead[] = [40, 40, 40];
const LATE: ProbedHead[] = ['late', 40, 40];

test.each([
  ['all answer → the first', [ALL], [0]],
  ['it is late for two seconds → it stays', [ALL, LATE, LATE], [0]],
  ['it is late now and then → it stays', [ALL, LATE, LATE, ALL, LATE], [0]],
  ['it is late for longer → another', [ALL, LATE, LATE, LATE], [1]],
  ['it cannot be read → another at once', [ALL, [null, 40, 40]], [1]],
  ['a node is late for the first probe → it is not chosen', [LATE], [1]],
] satisfies [string, ProbedHead[][], number[]][])('payload source: %s', (_, probes, read) => {
  const source = new PayloadSource(() => 0);
  probes.forEach((heads, second) => source.choose(heads, 1000 * second));
  expect([0, 1, 2].filter((node) => source.reads(node))).toEqual(read);
});
