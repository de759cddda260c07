// Recommends automatic recovery where it is off (docs/RECOVERY.md). Pure.
import { DEFAULT_LANE } from '../../text/default-lane.js';
import { advice, seq } from '../../errors/steps.js';
import { newest } from '../../protocol/configuration.js';
import type { CheckedNode, DoctorObservation, DoctorOptions, DoctorTopic } from './doctor-finding.js';
import type { Declarations } from '../view/findings/topic.js';

const FINDINGS = {
  AUTO_RECOVERY_OFF: {
    kind: 'checkup',
    severity: 'INFO',
    check: 'recovery',
    explanation: {
      meaning: 'Automatic recovery is off, so a power cut would stop the cluster until an operator recovers it.',
      causes: [],
      todo: ['run `seq cluster set --auto-recover on` while the sequencers are running'],
    },
  },
} satisfies Declarations;

type Found = DoctorObservation<keyof typeof FINDINGS>;

export const RECOVERY: DoctorTopic<typeof FINDINGS> = { findings: FINDINGS, rule: recoveryRecommendation };

/** The setting is changed through the default lane, so only that lane recommends it. */
function recoveryRecommendation(nodes: readonly CheckedNode[], { lane }: DoctorOptions): Found[] {
  const configuration = newest(...nodes.map(({ view }) => (view.outcome === 'accepted' ? view.value.config : '')));
  if (configuration === null || configuration.settings.autoRecover || (lane ?? DEFAULT_LANE) !== DEFAULT_LANE)
    return [];
  const what = 'automatic recovery is off, so a power cut would stop the cluster until an operator recovers it';
  const fix = advice('recommended while the sequencers are running', seq('cluster set', { 'auto-recover': 'on' }));
  return [{ code: 'AUTO_RECOVERY_OFF', what, fix }];
}
