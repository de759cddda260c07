// Recommends automatic recovery where it is off (docs/RECOVERY.md). Pure.
import { DEFAULT_LANE } from '../../base/default-lane.js';
import { advice, seq } from '../../base/steps.js';
import { newest } from '../../protocol/configuration.js';
import type { CheckedNode, DoctorFinding, DoctorOptions } from './doctor-finding.js';

/** The setting is changed through the default lane, so only that lane recommends it. */
export function recoveryRecommendation(nodes: readonly CheckedNode[], { lane }: DoctorOptions): DoctorFinding[] {
  const configuration = newest(...nodes.map(({ view }) => (view.outcome === 'accepted' ? view.value.config : '')));
  if (configuration === null || configuration.settings.autoRecover || (lane ?? DEFAULT_LANE) !== DEFAULT_LANE)
    return [];
  const what = 'automatic recovery is off, so a power cut would stop the cluster until an operator recovers it';
  const fix = advice('recommended while the sequencers are running', seq('cluster set', { 'auto-recover': 'on' }));
  return [{ severity: 'INFO', check: 'recovery', node: '', what, fix }];
}
