// A pattern of 1,000 lanes in PostgreSQL.
import { test } from 'vitest';
import { checkProjection } from '../support/lane-projection.js';
import { hasPostgres } from '../support/postgres.js';

test.skipIf(!hasPostgres)(
  '1,000 lanes in two groups, with changes and kills → every item once, in order',
  { timeout: 1_800_000 },
  () => checkProjection(1000, 15_000),
);
