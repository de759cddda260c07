// Expired certificates, as the sequencers report them. Their open connections hide an expiry from everything else.
// Pure.
import { seq } from '../../../base/steps.js';
import { list, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  CERTIFICATE_EXPIRED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { next: seq('explain', 'CERTIFICATE_EXPIRED') },
    explanation: 'shared',
  },
} satisfies Declarations;

export const CERTIFICATES: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => certificateFindings(facts),
};

function certificateFindings({ sequencers }: Facts): Observation[] {
  const running = sequencers.filter(({ alive }) => alive);
  return [...new Set(running.flatMap(({ certificateExpired }) => certificateExpired ?? []))].map((text) => {
    const ids = running.filter(({ certificateExpired }) => certificateExpired === text).map(({ id }) => id);
    const reason = `${text}, so new connections will fail (reported by ${list(ids)})`;
    return observed('CERTIFICATE_EXPIRED', reason, [], [seq('explain', 'CERTIFICATE_EXPIRED')]);
  });
}
