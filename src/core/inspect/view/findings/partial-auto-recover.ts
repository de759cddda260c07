// Automatic recovery is switched in two places, the lanes' settings and the stores' roster. A command that is
// interrupted between the two leaves it on in the lanes only, and then nothing recovers a power cut. Pure.
import { DEFAULT_LANE } from '../../../text/default-lane.js';
import { advice, seq, type NextStep } from '../../../errors/steps.js';
import type { RosterReading } from '../../../nodes/records/roster-heartbeats.js';
import { isMember, isOn } from '../../../protocol/roster.js';
import { observed, type Declarations, type Topic } from './topic.js';

const FINDINGS = {
  AUTO_RECOVERY_PARTIAL: {
    kind: 'service',
    severity: 'WARN',
    check: 'nodes',
    alert: { runbook: 'A power cut' },
    explanation: {
      meaning: 'Automatic recovery is on in the lanes and off in the stores, so a power cut needs a manual recovery.',
      causes: ['`seq cluster set --auto-recover` is still running, was interrupted, or failed after its first step'],
      todo: ['run `seq cluster set --auto-recover on`, or `off`, while the sequencers are running'],
    },
  },
} satisfies Declarations;

const REASON = [
  'automatic recovery is half applied',
  'the lanes have it on and the stores have it off, so a power cut would need a manual recovery',
];

function switchTo(value: 'on' | 'off'): NextStep {
  return advice(`to turn it ${value}`, { ...seq('cluster set', { 'auto-recover': value }), lane: DEFAULT_LANE });
}

/** Nodes that have lost the roster show it as never switched, so that counts only if a registered store says so. */
function isOffInStores({ roster, posts, trouble }: RosterReading): boolean {
  if (trouble !== '' || isOn(roster)) return false;
  return roster.switched > 0 || posts.some((post) => post.isLive && isMember(post, roster));
}

export const PARTIAL_AUTO_RECOVER: Topic<typeof FINDINGS> = {
  findings: FINDINGS,
  rule: ({ facts, options: { roster } }) =>
    facts.autoRecover && roster !== undefined && isOffInStores(roster)
      ? [observed('AUTO_RECOVERY_PARTIAL', REASON, [], [switchTo('on'), switchTo('off')])]
      : [],
};
