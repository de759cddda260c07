import { expect, test } from 'vitest';
import { LaneSample } from '../../../../src/adapters/http-server/metrics/lane-sample.js';
import type { Impact } from '../../../../src/core/errors/verdicts.js';
import type { LaneFindings } from '../../../../src/core/inspect/view/planner/cluster-report.js';

const LANES = Array.from({ length: 1000 }, (_, at) => `t-${at}`);

function slowDisk(lane: string, impact: Impact): LaneFindings {
  return { lane, findings: [{ verdict: 'WARN', code: 'DISK_SLOW', reason: '', nodes: [], next: [], impact }] };
}

test('every lane has its turn, and a common symptom does not hide a rare one', () => {
  const sample = new LaneSample();
  const scrapes = Array.from({ length: 32 }, () =>
    sample.choose(LANES, (lane) => (lane === 't-999' ? 'rare' : 'common')),
  );
  expect(new Set(scrapes.flat()).size).toBe(1000);
  expect(scrapes.filter((lanes) => lanes.length > 37 || !lanes.includes('t-999'))).toEqual([]);
});

test('a finding keeps its example lane, preferably one with harm, until that lane is removed', () => {
  const sample = new LaneSample();
  const evaluated = [slowDisk('t-500', 'margin'), slowDisk('t-600', 'callers'), slowDisk('t-700', 'callers')];
  expect(sample.keepExamples(evaluated)).toEqual([
    { code: 'DISK_SLOW', verdict: 'WARN', lane: 't-600', harmsCallers: true },
  ]);
  expect(sample.choose(LANES, () => 'disk')[0]).toBe('t-600');
  expect(sample.choose(['t-1'], () => '')).toEqual(['t-1']);
});
