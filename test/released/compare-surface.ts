// A program written against the previous release keeps working: today's program has every recorded fact.
// When this fails, put the name back, or list the removal in removed.ts. A recording is never edited.
import { expect, test } from 'vitest';
import { PREVIOUS } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { readData } from './data.js';
import { REMOVED } from './removed.js';
import { lost, type Surface } from './surface.js';

/** Recorded by chance. */
const BY_CHANCE = [
  // These have a sample, and so labels, only while something is wrong or after a node was behind.
  / metrics \| seq_(finding|finding_harm|backfilled_blocks_total)\{/,
  // The history has steps, and entries about a subject, only during and after a finding. Its schema has these fields.
  /^one lane: seq history \| \.data\.(advice|next\[\]|timeline\[\]\.about)/,
  // A hand-over shows only for a moment after the stepdown.
  /^one lane: seq status.* \| \.data\.handover[.:]/,
  // These need a measurement within the last seconds. The declared surface has the fields of their schemas.
  / metrics \| seq_(lane_wait|load_latency|load_event_loop_delay)_seconds\{/,
  / metrics \| seq_caller_(errors|items|requests)_per_second\{/,
  /: seq .* \| \S*\.callers\[\]/,
  /: seq .* \| \S*\.(load\.latency\.|load\.eventLoopDelayMs: number|load\.refusedWith: string|storeFreeBytes)/,
];

const isLive = (subject: string): boolean => /^(one lane|fleet|application): /.test(subject);

/** Defines the test of one part of the surface. */
export function compareWithRelease(part: 'declared' | 'live', surfaceOf: (program: string) => Promise<Surface>): void {
  test(
    `the ${part} surface of the previous release → only the listed names are removed`,
    { timeout: 450_000 },
    async () => {
      const released = Object.entries(readData<Surface>(PREVIOUS, 'surface')).filter(
        ([subject]) => isLive(subject) === (part === 'live'),
      );
      expect(released.length).toBeGreaterThan(30);
      const isExcused = (line: string) => [...BY_CHANCE, ...REMOVED].some((pattern) => pattern.test(line));
      expect(lost(Object.fromEntries(released), await surfaceOf(root)).filter((line) => !isExcused(line))).toEqual([]);
    },
  );
}
