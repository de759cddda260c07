// Turns flags and settings into the nodes of the other dialect. They are read and never written (docs/FUEL.md).
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Aim } from '../../core/errors/step-lines.js';
import type { FuelOptions } from '../../core/fuel/probe.js';
import { fuelQuorumOf } from '../../core/fuel/types.js';
import { systemClock } from '../../core/base/system-clock.js';
import { aimAt } from '../cluster/aim.js';
import { fuelSettings } from '../cluster/fuel-settings.js';
import type { ClusterSettings, Surroundings } from '../cluster/settings.js';
import { openFuelNodes } from './open-cluster.js';

export interface FuelCluster extends Omit<FuelOptions, 'signal'> {
  settings: ClusterSettings;
  aim: Aim;
  budget: number;
  close(): Promise<void>;
}

/** null: the nodes hold this program's own keys. */
export async function openFuel(around: Surroundings): Promise<FuelCluster | null> {
  const { sources } = around;
  const fuel = fuelSettings(sources);
  if (fuel === null) return null;
  const { leaseKey, budget } = fuel;
  const { settings, nodes } = await openFuelNodes(around, leaseKey);
  const aim = aimAt({ settings, nodes });
  // Flags of this command line are repeated. Settings of the context or the environment apply to the next one, too.
  const given = (flag: string): boolean => sources.flags[flag] !== undefined;
  const repeated = {
    dialect: given('dialect') && 'fuel',
    'lease-key': given('lease-key') && leaseKey,
    'quorum-budget': given('quorum-budget') && budget,
  };
  return {
    aim: { ...aim, cluster: { ...aim.cluster, ...repeated }, lane: DEFAULT_LANE },
    settings,
    nodes,
    leaseKey,
    budget,
    quorum: fuelQuorumOf(nodes.length, budget),
    limitMs: settings.nodeTimeoutMs,
    clock: systemClock,
    close: async () => {
      await Promise.allSettled(nodes.map((node) => node.close()));
    },
  };
}
