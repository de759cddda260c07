// What must happen before an operator stops a running sequencer, so that the restart causes no outage. Pure.
import { advice, essential, seq, type NextStep } from '../../../errors/steps.js';
import type { Facts } from '../findings/facts.js';
import { lacksAddress, restoreAddress, serves } from '../findings/host-settings.js';
import { isRunning } from '../sequencers/presence.js';
import { isHeld } from '../standstill.js';

/** The id of the running sequencer that this step stops, if it stops one. */
export function restartedBy(step: NextStep): string | undefined {
  return step.kind === 'advice' && step.action?.type === 'restart-running' ? step.action.id : undefined;
}

/** Returns the step, after the steps that make it safe. */
export function prepareRestart(step: NextStep, facts: Facts): NextStep[] {
  const id = restartedBy(step);
  if (id === undefined) return [step];
  return [...restoreOtherAddresses(id, facts), step].flatMap((one) => [...endHold(one, facts), one]);
}

/** `starts` bring back the stopped standbys. Without one of them, the lane has no leader while its leader restarts. */
export function withStandby(steps: readonly NextStep[], starts: readonly NextStep[], { leader }: Facts): NextStep[] {
  const at = steps.findIndex((step) => leader !== null && restartedBy(step) === leader.id);
  const restart = steps[at];
  if (restart?.kind !== 'advice' || starts.length === 0) return [...steps];
  return steps.toSpliced(at, 1, ...starts, essential({ ...restart, text: `once a standby runs, ${restart.text}` }));
}

/** A sequencer that has lost its `--http` could take over, and callers would not reach it. */
function restoreOtherAddresses(id: string, facts: Facts): NextStep[] {
  const unreachable = facts.sequencers.filter((one) => isRunning(one) && serves(one, facts) && lacksAddress(one));
  return unreachable.some((one) => one.id === id) ? [] : unreachable.flatMap(({ summary }) => restoreAddress(summary!));
}

/** Under a hold, no sequencer would take over from a restarted leader, not even that leader itself. */
function endHold(restart: NextStep, facts: Facts): NextStep[] {
  const id = restartedBy(restart);
  if (id !== facts.leader?.id || !isHeld(facts)) return [];
  return [advice(`failover is paused, so a restart of ${id} would stop the lane; first`, seq('resume'))];
}
