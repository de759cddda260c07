// Turns flags and settings into the nodes of the other dialect. They are read and never written (docs/FUEL.md). A
// command that cannot read that dialect says so.
import { advice } from '../../core/base/steps.js';
import { systemClock } from '../../core/nodes/system-clock.js';
import { SeqError } from '../../core/base/errors.js';
import type { FuelOptions } from '../../core/fuel/probe.js';
import { fuelQuorumOf } from '../../core/fuel/types.js';
import { openFuelNodes } from './open-cluster.js';
import { usageError } from '../support/failure.js';
import { asCount, asDialect, asText, setting } from '../config/settings.js';
import type { Aim } from '../../core/base/step-lines.js';
import { aimAt } from '../cluster/aim.js';
import { readOnlyDialect } from '../cluster/errors.js';
import type { ClusterSettings, Surroundings } from '../cluster/settings.js';

export interface FuelCluster extends Omit<FuelOptions, 'signal'> {
  settings: ClusterSettings;
  aim: Aim;
  budget: number;
  close(): Promise<void>;
}

/** Commands that write, in addition to those that have --dry-run. */
const WRITERS = /^(run|submit|chaos|bench|lab:|cluster:|repair|stepdown|node:(admit|replace))/;

/** null: the nodes hold this program's own keys. */
export async function openFuel(around: Surroundings): Promise<FuelCluster | null> {
  const { sources } = around;
  const { flags } = sources;
  const dialect = setting<'seq' | 'fuel'>(sources, 'dialect', asDialect, 'seq').value;
  if (dialect === 'seq') {
    const alone = ['lease-key', 'quorum-budget'].find((name) => flags[name] !== undefined);
    if (alone !== undefined)
      throw usageError(`--${alone} is for --dialect fuel`, [advice(`add --dialect fuel, or leave --${alone} out`)]);
    return null;
  }
  const leaseKey = setting(sources, 'lease-key', asText, '').value;
  if (leaseKey === '')
    throw usageError('--dialect fuel needs the key of the lock', [
      advice('add --lease-key KEY, e.g. --lease-key poa:leader:lock'),
    ]);
  if (leaseKey.length > 512 || /[\u0000-\u001f\u007f]/.test(leaseKey))
    throw usageError('--lease-key is no key of a lock', [
      advice('give it as it is configured there: up to 512 printable characters'),
    ]);
  if (flags['lane'] !== undefined)
    throw usageError('--lane is for clusters of seq', [advice('name another --lease-key instead')]);
  const budget = setting(sources, 'quorum-budget', asCount, 0).value;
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
    aim: { ...aim, cluster: { ...aim.cluster, ...repeated }, lane: '' },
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

export function refuseDialect(id: string, flags: object): SeqError {
  const command = `seq ${id.replaceAll(':', ' ')}`;
  if ('dry-run' in flags || WRITERS.test(id)) return readOnlyDialect(command);
  return new SeqError({
    code: 'DIALECT_NOT_READ',
    message: `${command} cannot read the streams of another program`,
    why: 'it reads what only this program keeps',
    changed: 'nothing',
    next: [advice('status, stream inspect, stream verify, stream diff and check read them')],
  });
}
