// Reads the settings that a cluster agrees on (core/host/start/agreed-settings.ts) from flags, variables and files.
import type { Interfaces } from '@oclif/core';
import { seq } from '../../core/errors/steps.js';
import { formatSettingValue } from '../../core/text/setting-text.js';
import { SeqError } from '../../core/errors/errors.js';
import type { AgreedGiven } from '../../core/host/start/agreed-settings.js';
import {
  mapNumericSettings,
  NUMERIC_SETTINGS,
  type NamedNumericSetting,
  type NumericFlag,
} from '../../core/protocol/lane-settings.js';
import { AGREED_PRODUCERS } from '../../core/protocol/producers.js';
import { setting, type Sources } from '../config/settings.js';
import { usageError } from '../support/terminal/failure.js';
import { durationFlag, positiveFlag, sizeFlag } from '../support/flags/flags.js';

export { chosenSettings, firstSettings } from '../../core/host/start/agreed-settings.js';

const FLAG_OF_UNIT = { ms: durationFlag, bytes: sizeFlag, count: positiveFlag };

/** The flags of the numeric lane settings, for the commands that write them to the nodes. */
export function laneSettingFlags(options: {
  showDefaults: boolean;
}): Record<NumericFlag, Interfaces.OptionFlag<number | undefined>> {
  return mapNumericSettings('flag', (one) => {
    const suffix = options.showDefaults ? ` (${formatSettingValue(one, one.default)})` : '';
    return FLAG_OF_UNIT[one.unit]({ description: one.help + suffix });
  });
}

/** An error points to the help of `command`. `producer` applies when the sources name none. */
export function readGivenAgreedSettings(command: string, sources: Sources, producer?: 'batch' | 'exec'): AgreedGiven {
  const named = setting(sources, 'producer');
  const chosen = named.value ?? producer;
  const given = {
    ...mapNumericSettings('name', ({ flag }) => setting(sources, flag)),
    producer: { ...named, value: chosen === undefined ? '' : AGREED_PRODUCERS[chosen] },
  };
  const invalid = NUMERIC_SETTINGS.find((one) => !one.accepts(given[one.name].value));
  if (invalid) throw outOfRange(command, invalid, given[invalid.name].value);
  return given;
}

function outOfRange(command: string, invalid: NamedNumericSetting, value: number): SeqError {
  const [min, max] = [invalid.min, invalid.max].map((limit) => formatSettingValue(invalid, limit));
  const message = `--${invalid.flag} is ${value}; it must be between ${min} and ${max}`;
  const next = [seq(command, { help: true })];
  if (invalid.name !== 'maxBlockBytes') return usageError(message, next);
  const why = 'a block must have room for items, and be small enough to write within the node timeout';
  return new SeqError({ code: 'BAD_BLOCK_SIZE', message, why, changed: 'nothing', next });
}
