// @module-tag slow
// Continues the new seeds of sim.test.ts.
import { it } from 'vitest';
import { checkNewSeeds } from './new-seeds.js';

it('simulation: more new seeds → no anomaly', () => checkNewSeeds(20, 100));
