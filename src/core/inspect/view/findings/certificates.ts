// Expired and untrusted certificates, as the sequencers report them. Their open connections hide both. Pure.
import { groupBy } from '../../../base/group-by.js';
import { seq } from '../../../errors/steps.js';
import { idsOf, list, type Facts } from './facts.js';
import { observed, type Declarations, type Observation, type Topic } from './topic.js';

const FINDINGS = {
  CERTIFICATE_EXPIRED: {
    kind: 'availability',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'Credentials and certificates', next: seq('explain', 'CERTIFICATE_EXPIRED') },
    explanation: 'shared',
  },
  CERTIFICATE_UNTRUSTED: {
    kind: 'service',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'Credentials and certificates', next: seq('explain', 'CERTIFICATE_UNTRUSTED') },
    explanation: {
      meaning:
        'A new TLS handshake between a sequencer and a node, a sentinel or the backup server fails. Open ' +
        'connections still work, so the sequencer loses that server at its next reconnect.',
      causes: [
        'the server has loaded a renewed certificate without its intermediate certificate',
        'the certificate is for another name, is not valid yet, or is from a CA that the sequencer does not trust',
        "the server no longer accepts the sequencer's client certificate",
      ],
      todo: [
        'do not restart the sequencers, because they could not reconnect',
        'give the server its full certificate chain, or add the CA to the CA file; the finding then clears by itself',
        'under the printed systemd unit, a changed CA file also needs systemctl reload',
      ],
    },
  },
} satisfies Declarations;

export const CERTIFICATES: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts }) => [
    ...reported(facts, 'CERTIFICATE_EXPIRED', 'certificateExpired', ', so new connections will fail'),
    ...reported(facts, 'CERTIFICATE_UNTRUSTED', 'certificateUntrusted'),
  ],
};

function reported(
  { sequencers }: Facts,
  code: keyof typeof FINDINGS,
  fact: 'certificateExpired' | 'certificateUntrusted',
  effect = '',
): Observation[] {
  return [...groupBy(sequencers, (one) => (one.alive ? one[fact] : undefined))].map(([text, alike]) =>
    observed(code, `${text}${effect} (reported by ${list(idsOf(alike))})`, [], [seq('explain', code)]),
  );
}
