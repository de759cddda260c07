// A pattern of 1,000 lanes in PostgreSQL.
import { test } from 'vitest';
import { checkProjection } from '../support/stories/lane-projection.js';
import { hasPostgres } from '../support/servers/postgres.js';
import { scaled } from '../support/scale.js';

const LANES = Math.min(1000, scaled(1000, 24));

test.skipIf(!hasPostgres)(
  `${LANES} lanes in two groups, with changes and kills → every item once, in order`,
  { timeout: 1_800_000 },
  () => checkProjection(LANES, 15_000),
);
