// A program written against a release keeps working: today's program has every fact that was recorded of a release.
// When this fails, put the name back beside the new one. A recording is never edited.
import { beforeAll, describe, expect, test } from 'vitest';
import { FIRST, RELEASES } from '../../scripts/releases.mjs';
import { root } from '../support/spawn-seq.js';
import { lost, recordedSurface, type Surface } from './surface.js';

/** What the first release had and cannot have beside the second. This list is closed (docs/UPGRADING.md). */
const SECOND_STANDS = [
  // One field has one value.
  /^schema repair\S* \| \.by = own-tenure$/,
  /^schema stream\.(inspect|verify)\.json \| \S+ = corrupt$/i,
  /^log event (tenure-ended|halted) \| is gone$/,
  // The default lane has no label. To Prometheus, that is the same as the empty one.
  /^one lane: metrics \| seq_info\{lane\}$/,
  // A corrected result: an unknown code was searched for as a text.
  /^one lane: seq explain NO_SUCH_CODE \|/,
];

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

/** Defines one test for each release. */
export function compareWithReleases(part: 'declared' | 'live', surfaceOf: (program: string) => Promise<Surface>): void {
  const live = part === 'live';
  describe(`the ${part} surface`, () => {
    let today: Surface;
    beforeAll(async () => {
      today = await surfaceOf(root);
    }, 450_000);

    test.each(RELEASES)('of %s → nothing is removed or renamed', (commit) => {
      const released = Object.entries(recordedSurface(commit)).filter(([subject]) => isLive(subject) === live);
      expect(released.length).toBeGreaterThan(30);
      const excuses = commit === FIRST ? [...BY_CHANCE, ...SECOND_STANDS] : BY_CHANCE;
      const excused = (line: string) => excuses.some((pattern) => pattern.test(line));
      expect(lost(Object.fromEntries(released), today).filter((line) => !excused(line))).toEqual([]);
    });
  });
}
