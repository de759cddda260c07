// The line that `systemctl status` shows for a sequencer that serves. Every user of the host can see it. Pure.
import type { SequencerStatus } from '../../core/ports/public-types.js';
import { withoutChildText } from '../../core/text/child-text.js';

export type LaneStatus = Pick<SequencerStatus, 'role' | 'epoch' | 'leader' | 'ready' | 'why'>;

export interface FleetStatus {
  led: number;
  wanted: number;
  failed: number;
  isDraining: boolean;
}

export function describeLane({ role, epoch, leader, ready, why }: LaneStatus): string {
  const problem = ready || why === '' ? '' : `; not ready: ${withoutChildText(why)}`;
  if (role === 'leader') return `leader in epoch ${epoch}${problem}`;
  if (role !== 'follower') return role;
  return `${leader ? `follower of ${leader.id} in epoch ${leader.epoch}` : 'follower, no leader'}${problem}`;
}

export function describeFleet({ led, wanted, failed, isDraining }: FleetStatus): string {
  return `${isDraining ? 'draining; ' : ''}leads ${led} of ${wanted} lanes${failed > 0 ? `; ${failed} failed` : ''}`;
}
