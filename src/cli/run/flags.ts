// Which settings a printed service runs with, and which it leaves out. Both follow from the table of settings.
import { settingAs, settingText, type Sources } from '../config/settings.js';
import { RUN_GROUPS, SETTINGS, type DeclaredSetting, type SettingName } from '../support/settings-table.js';

/** As text by flag name. Throws for a value that cannot be parsed, because the service would fail with it. */
export function runFlagsOf(sources: Sources): Record<string, string> {
  return Object.fromEntries(
    SETTINGS.filter(({ service }) => service).flatMap(({ name, type }) => {
      const { value, origin, from } = settingAs<unknown>(sources, name, (text) => text, '');
      if (origin === 'default') return [];
      if (origin === 'flag') return [[name, type.format?.(value) ?? String(value)]];
      type.parse(String(value), from);
      return [[name, String(value)]];
    }),
  );
}

/** The settings that have a value, and are neither copied nor among those that the caller has `used`. */
export function omittedSettings(
  sources: Sources,
  used: readonly SettingName[],
): (DeclaredSetting & { from: string })[] {
  return SETTINGS.filter(({ name, service }) => !service && !used.includes(name)).flatMap((declared) => {
    const { origin, from } = settingText(sources, declared.name);
    // Flags such as --output are meant for the printing command itself.
    const isOwnFlag = origin === 'flag' && !(declared.group in RUN_GROUPS);
    return origin === 'default' || isOwnFlag ? [] : { ...declared, from };
  });
}
