// @module-tag slow
// A pattern of lanes in PostgreSQL. test/long runs the same story with 1,000 lanes.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { checkProjection, CONSUMER } from '../../support/stories/lane-projection.js';
import { hasPostgres } from '../../support/servers/postgres.js';

test('the consumer → at most 40 lines', () => {
  expect(readFileSync(CONSUMER, 'utf8').trimEnd().split('\n').length).toBeLessThanOrEqual(40);
});

test.skipIf(!hasPostgres)('24 lanes in two groups, with changes and kills → every item once, in order', () =>
  checkProjection(24, 5000),
);
