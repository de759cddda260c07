// Gives a drawn plan the defaults of `seq run` and `seq cluster init`. One seed in four stays as it was drawn, with the
// settings that an operator can choose instead. Regression seeds run as drawn, so that each repeats its history.
import { DEFAULT_AUTO_RECOVER } from '../../src/core/timings/config.js';
import { isEagerByDefault } from '../../src/core/timings/pace.js';
import type { HostSettings } from '../../src/core/host/ports.js';
import type { FleetPlan } from './lanes/plan.js';
import { Prng } from './random.js';
import type { Scenario } from './scenario.js';

const DEFAULTS_SHARE = 0.75;

/** Without a cap of its own, the host chooses the room for blocks without a second copy. */
export const DEFAULT_UNCOPIED: HostSettings['uncopied'] = { capBytes: undefined };

function takesDefaults(seed: number): boolean {
  return new Prng(seed, 'defaults').chance(DEFAULTS_SHARE);
}

export function withDefaults(scenario: Scenario): Scenario {
  if (!takesDefaults(scenario.seed)) return scenario;
  const processes = scenario.processes.map((one) => ({ ...one, eager: isEagerByDefault({}), holdsUncopied: true }));
  return { ...scenario, processes };
}

export function withFleetDefaults(plan: FleetPlan): FleetPlan {
  if (!takesDefaults(plan.seed)) return plan;
  // The simulated operator does not wait until the stores have a pin, so a recovery could lose it.
  const hasPowerCut = plan.faults.some(({ kind }) => kind === 'power');
  const faults = plan.faults.filter(({ kind }) => !hasPowerCut || kind !== 'pin');
  return { ...plan, faults, autoRecover: plan.autoRecover || DEFAULT_AUTO_RECOVER, holdsUncopied: true };
}
