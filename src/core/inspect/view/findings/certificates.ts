// Expired certificates, as the sequencers report them. Their open connections hide an expiry from everything else.
// Pure.
import { seq } from '../../../base/steps.js';
import type { Finding } from '../cluster-view.js';
import { list, warning, type Facts } from './facts.js';

export function certificateFindings({ sequencers }: Facts): Finding[] {
  const running = sequencers.filter(({ alive }) => alive);
  return [...new Set(running.flatMap(({ certificateExpired }) => certificateExpired ?? []))].map((text) => {
    const ids = running.filter(({ certificateExpired }) => certificateExpired === text).map(({ id }) => id);
    const reason = `${text}, so new connections will fail (reported by ${list(ids)})`;
    return warning('CERTIFICATE_EXPIRED', reason, [], seq('explain', 'CERTIFICATE_EXPIRED'));
  });
}
