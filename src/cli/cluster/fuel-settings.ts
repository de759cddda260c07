// The settings of `--dialect fuel` (docs/FUEL.md). A command that cannot read that dialect says so.
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import { checkSettings } from '../config/rules.js';
import { setting, type Sources } from '../config/settings.js';
import { usageError } from '../support/terminal/failure.js';
import { readOnlyDialect } from './errors.js';

/** Commands that write, in addition to those that have --dry-run. */
const WRITERS = /^(run|submit|chaos|bench|lab:|cluster:|repair|stepdown|node:(admit|replace))/;

/** null: the nodes hold this program's own keys. */
export function fuelSettings(sources: Sources): { leaseKey: string; budget: number } | null {
  // The warnings are dropped, because one context may serve both dialects.
  checkSettings(sources, ['dialect', 'lease-key', 'quorum-budget', 'lane']);
  if (setting(sources, 'dialect').value === 'seq') return null;
  const leaseKey = setting(sources, 'lease-key').value;
  if (leaseKey.length > 512 || /[\u0000-\u001f\u007f]/.test(leaseKey))
    throw usageError('--lease-key is not a valid key name', [
      advice('use the lock key from the fuel-core configuration (at most 512 printable characters)'),
    ]);
  const budget = setting(sources, 'quorum-budget').value;
  return { leaseKey, budget };
}

export function refuseDialect(id: string, flags: object): SeqError {
  const command = `seq ${id.replaceAll(':', ' ')}`;
  if ('dry-run' in flags || WRITERS.test(id)) return readOnlyDialect(command);
  return new SeqError({
    code: 'DIALECT_NOT_READ',
    message: `${command} does not support --dialect fuel`,
    why: 'the command needs data that fuel-core does not store',
    changed: 'nothing',
    next: [advice('use status, check, stream inspect, stream verify or stream diff')],
  });
}
