// The oclif flags of settings. None has an oclif default or `env`: cli/config/settings.ts resolves the value from
// flag, SEQ_*, context, config file and default, and keeps its origin.
import type { Interfaces } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import { declarationOf, defaultText, type Merged, type SettingName, type SettingValue } from './settings-table.js';
import { parseCount } from './units.js';

type FlagOf<Name extends SettingName> =
  SettingValue<Name> extends boolean
    ? Interfaces.BooleanFlag<boolean>
    : Interfaces.OptionFlag<SettingValue<Name> | undefined>;

interface Overrides {
  hidden?: boolean;
  description?: string;
  options?: string[];
}

export function settingFlag<Name extends SettingName>(name: Name, overrides: Overrides = {}): FlagOf<Name> {
  const declared = declarationOf(name);
  const { type, flagMin } = declared;
  const shownDefault = defaultText(declared);
  const help = overrides.description ?? declared.help;
  const common = {
    helpGroup: declared.group,
    ...(declared.char && { char: declared.char }),
    ...(declared.needsFlag && { dependsOn: [declared.needsFlag] }),
    ...(declared.completes && { completes: declared.completes }),
    ...(type.options && { options: [...type.options] }),
    ...overrides,
    description: shownDefault === '' ? help : `${help} (default: ${shownDefault})`,
  };
  if (type.flag === 'switch') return Flags.boolean(common) as FlagOf<Name>;
  const option = { ...common, helpValue: type.placeholder };
  if (type.flag === 'text')
    return Flags.string({ ...option, parse: async (typed) => type.normalize?.(typed) ?? typed }) as FlagOf<Name>;
  if (type.flag === 'repeated')
    return Flags.string({ ...option, multiple: true, multipleNonGreedy: true }) as FlagOf<Name>;
  const parse = async (typed: string): Promise<unknown> =>
    flagMin === undefined ? type.parse(typed, `--${name}`) : parseCount(typed, `--${name}`, flagMin);
  return Flags.custom<unknown>({ parse })(option) as FlagOf<Name>;
}

/** The flags of all settings in these groups of the table. */
export function settingFlags<Groups extends Record<string, object>>(
  groups: Groups,
  overrides: Overrides = {},
): { [Name in keyof Merged<Groups> & SettingName]: FlagOf<Name> } {
  const names = Object.values(groups).flatMap((group) => Object.keys(group) as SettingName[]);
  return Object.fromEntries(names.map((name) => [name, settingFlag(name, overrides)])) as never;
}
