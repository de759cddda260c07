// Certificates that are near their expiry, as the sequencers report them. An expired one is a finding of `seq status`.
// Pure.
import { groupBy } from '../../base/group-by.js';
import { seq } from '../../errors/steps.js';
import { factOf } from '../../format/heartbeat/presence.js';
import { heartbeatsOf, type CheckedNode, type DoctorObservation, type DoctorTopic } from './doctor-finding.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  CERTIFICATE_EXPIRING: { kind: 'checkup', severity: 'WARN', check: 'certificates', explanation: 'shared' },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const EXPIRING_CERTIFICATES: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: ofCertificates };

function ofCertificates(nodes: readonly CheckedNode[]): Found[] {
  return [...groupBy(heartbeatsOf(nodes), (one) => factOf(one, 'certificateExpiring'))].map(([text, alike]) => {
    const what = `${text} (reported by ${alike.map(({ id }) => id).join(', ')})`;
    return { code: 'CERTIFICATE_EXPIRING', what, fix: seq('explain', 'CERTIFICATE_EXPIRING') };
  });
}
