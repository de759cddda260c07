// The refusal of a command that works on one lane, and would reach only the unused default lane of a fleet.
import type { Interfaces } from '@oclif/core';
import type { SeqError } from '../../core/errors/errors.js';
import { unconfirmed, withFlags } from '../../core/errors/given-step.js';
import { advice, blank, given, seq } from '../../core/errors/steps.js';
import { DEFAULT_LANE_NAME } from '../../core/text/default-lane.js';
import { withoutSecrets } from '../support/flags/node-url.js';
import { usageError } from '../support/terminal/failure.js';

export interface Invocation {
  /** As oclif names the command, such as `stream:export`. */
  id: string;
  argv: readonly string[];
  flags: Record<string, unknown>;
  /** The flags that the command defines, whether given or not. */
  knownFlags: Interfaces.FlagInput;
}

/** The operator must choose, so the command itself is only advice, and it loses its confirmation. */
export function laneSelectionNeeded({ id, argv, flags, knownFlags }: Invocation): SeqError {
  const name = id.replaceAll(':', ' ');
  const command = unconfirmed(given(name, ...argv.map((word) => withoutSecrets(word))));
  const excludesLanes = (flag: string): boolean =>
    knownFlags['lanes']?.exclusive?.includes(flag) === true || knownFlags[flag]?.exclusive?.includes('lanes') === true;
  const isGiven = (flag: string): boolean => flags[flag] !== undefined && flags[flag] !== false;
  const takesLanes = 'lanes' in knownFlags && !Object.keys(flags).filter(isGiven).some(excludesLanes);
  return usageError(
    `seq ${name} needs ${takesLanes ? '--lane or --lanes' : '--lane'} in this cluster`,
    [
      seq('lane ls'),
      advice('for one lane', withFlags(command, { lane: blank('NAME') })),
      ...(takesLanes ? [advice('for all lanes', withFlags(command, { lanes: '*' }))] : []),
      advice('for the default lane', withFlags(command, { lane: DEFAULT_LANE_NAME })),
    ],
    'USAGE',
    'without a selection it would reach only the default lane, which has no items; they are in the other lanes',
  );
}
