// Certificates that are near their expiry, as the sequencers report them. An expired one is a finding of `seq status`.
// Pure.
import { seq } from '../../base/steps.js';
import { factOf } from '../../format/presence.js';
import type { Presence } from '../../protocol/types.js';
import { heartbeatsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  CERTIFICATE_EXPIRING: { kind: 'checkup', severity: 'WARN', check: 'certificates', explanation: 'shared' },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const EXPIRING_CERTIFICATES: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: ofCertificates };

function ofCertificates(nodes: readonly CheckedNode[]): Found[] {
  const sequencers = heartbeatsOf(nodes);
  const textOf = (one: Presence): string | undefined => factOf(one, 'certificateExpiring');
  return [...new Set(sequencers.flatMap((one) => textOf(one) ?? []))].map((text) => {
    const ids = sequencers.filter((one) => textOf(one) === text).map(({ id }) => id);
    const what = `${text} (reported by ${ids.join(', ')})`;
    return { code: 'CERTIFICATE_EXPIRING', what, fix: seq('explain', 'CERTIFICATE_EXPIRING') };
  });
}
