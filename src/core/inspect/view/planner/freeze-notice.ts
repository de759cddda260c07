// Without a finding, a freeze is what callers notice. It then leads a terminal's summary, as a finding would. Pure.
import { essential } from '../../../errors/steps.js';
import { prefixed } from '../text/report-text.js';
import { describeWork, workSteps, type UnfinishedWork } from '../unfinished.js';
import type { ClusterNotice } from './cluster-report.js';

/** `healthy` are the clauses that the headline would have without a freeze. */
export function freezeNotice(
  unfinished: readonly UnfinishedWork[],
  healthy: readonly string[],
): ClusterNotice | undefined {
  const freezes = unfinished.filter(({ kind }) => kind === 'freeze');
  const [first] = freezes;
  if (first === undefined) return undefined;
  const clauses = [...freezes.map(describeWork), 'new items are refused', ...prefixed('otherwise, ', healthy)];
  const undos = freezes.flatMap((work) => workSteps({ ...work, continueWith: undefined }));
  return {
    key: first.key,
    code: 'LANE_FROZEN',
    subject: first.subject,
    lane: null,
    lanes: freezes.flatMap(({ lanes }) => lanes),
    nodes: [],
    reason: clauses.join('; '),
    texts: clauses.map((text) => ({ text, isShared: true })),
    describes: ['freeze'],
    next: undos.map(essential),
    ageMs: null,
  };
}
