// Adds a freeze and failovers to a drawn scenario (`npm run sim -- --freeze`).
import { Prng } from './random.js';
import type { Fault, Scenario } from './scenario.js';

export function withFreeze(scenario: Scenario): Scenario {
  const { seed, processes, healAt } = scenario;
  const prng = new Prng(seed, 'freeze');
  const ttl = Math.max(...processes.map(({ ttlMs }) => ttlMs));
  const at = Math.round(prng.between(ttl / 2, healAt / 2));
  const within = (ms: number): number => at + Math.round(prng.between(0, ms));
  const faults: Fault[] = [
    // The checker needs to know when the freeze expires, which wrong clocks on the nodes would change.
    ...scenario.faults.filter(({ kind }) => kind !== 'jump' && kind !== 'clock-lie'),
    { at, kind: 'freeze', expiresAt: healAt + 4 * ttl },
    { at: within(ttl), kind: 'pause', process: '@leader', forMs: Math.round(ttl * prng.between(0.5, 3)) },
    { at: within(healAt), kind: 'stepdown', to: '' },
    { at: healAt + ttl, kind: 'crash', process: '@leader', afterCalls: 0, downMs: ttl, store: 'keep' },
  ];
  return { ...scenario, resend: true, faults: faults.sort((a, b) => a.at - b.at), healAt: healAt + 4 * ttl };
}
