// Certificates that are near their expiry, as the sequencers report them. An expired one is a finding of `seq status`.
// Pure.
import { seq } from '../../base/steps.js';
import { factOf } from '../../format/presence.js';
import type { Presence } from '../../protocol/types.js';
import type { DoctorFinding } from './doctor-finding.js';

export function ofCertificates(sequencers: readonly Presence[]): DoctorFinding[] {
  const textOf = (one: Presence): string | undefined => factOf(one, 'certificateExpiring');
  return [...new Set(sequencers.flatMap((one) => textOf(one) ?? []))].map((text) => {
    const ids = sequencers.filter((one) => textOf(one) === text).map(({ id }) => id);
    const what = `${text} (reported by ${ids.join(', ')})`;
    return { severity: 'WARN', check: 'certificates', node: '', what, fix: seq('explain', 'CERTIFICATE_EXPIRING') };
  });
}
