// The flags that select a part of a backup, for `seq backup restore` and `seq backup drill`.
import type { Interfaces } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import type { AskedRestore } from '../../core/backup/restore/restore-refusal.js';
import { heightFlag } from '../support/flags/flags.js';
import { parseTime } from '../support/flags/time-window.js';
import { parseCount } from '../support/flags/units.js';

export const RESTORE_FLAGS = {
  lanes: Flags.string({
    helpValue: 'PATTERN[,PATTERN]',
    exclusive: ['lane'],
    description: 'restore the matching lanes and the default lane (wildcards: * and ?; !PATTERN excludes lanes)',
  }),
  'from-height': Flags.string({
    helpValue: 'HEIGHT|head',
    description: 'skip blocks below this height, unless de-duplication or a child process needs them',
  }),
  'to-height': heightFlag({ description: 'restore up to this height (for a single lane)' }),
  'to-time': Flags.string({
    helpValue: 'TIME',
    exclusive: ['to-height'],
    description: 'restore each lane as it was at this time (ISO 8601 with a time zone)',
  }),
  'accept-missing-keys': Flags.boolean({
    description: 'restore even if the backup does not cover the whole de-duplication window',
  }),
};

export function parseSelection(
  flags: Omit<Interfaces.InferredFlags<typeof RESTORE_FLAGS>, 'json'> & { lane?: string | undefined },
  note: (text: string) => void,
): Omit<AskedRestore, 'dir'> {
  const { lane, lanes, 'from-height': from, 'to-height': toHeight, 'to-time': toTime } = flags;
  const fromHeight =
    from === 'head' ? Infinity : from === undefined ? from : parseCount(from, '--from-height', 1, 'head or ');
  const toTimeMs = toTime === undefined ? toTime : parseTime(toTime, '--to-time', Date.now(), note);
  return { lane, lanes, fromHeight, toHeight, toTimeMs, acceptsMissingKeys: flags['accept-missing-keys'] };
}
