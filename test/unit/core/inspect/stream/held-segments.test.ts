import { expect, test } from 'vitest';
import { heldSegments } from '../../../../../src/core/inspect/stream/held-segments.js';

const spans = (text: string): number[][] => text.split(' ').map((span) => span.split('-').map(Number));

test.each([
  ['nodes that overlap', '0-900 500-2000', '1-2000', '1-2000'],
  ['a short gap', '0-10 200-300', '1-300', '1-300'],
  ['a long gap', '0-10 9000-9100', '1-9100', '1-11 8999-9100'],
  ['two gaps, and a node without blocks', '9000-9100 5000-5000 0-10', '1-9100', '1-11 4999-5001 8999-9100'],
  ['a range inside the gap', '0-10 9000-9100', '100-8000', '100-100 8000-8000'],
  ['a single height', '0-10 9000-9100', '500-500', '500-500'],
])('held segments: %s', (_what, nodes, range, expected) => {
  const views = spans(nodes).map(([floor, head]) => ({ floor: floor!, head: head! }));
  const [from, to] = spans(range)[0]!;
  expect(heldSegments(views, { from: from!, to: to! }).map((one) => [one.from, one.to])).toEqual(spans(expected));
});
