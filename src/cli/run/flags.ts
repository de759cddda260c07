// The settings from the environment and the config file that a printed service must run with, as text by flag name.
import { settingText, type Sources } from '../config/settings.js';
import { SETTINGS } from '../support/settings-table.js';

/** Throws for a value that cannot be parsed, because the service would fail with it at every start. */
export function runFlagsOf(sources: Sources): Record<string, string> {
  return Object.fromEntries(
    SETTINGS.filter(({ service }) => service).flatMap(({ name, type }) => {
      const { value, origin, from } = settingText(sources, name);
      if (origin === 'default' || origin === 'flag') return [];
      type.parse(value, from);
      return [[name, value]];
    }),
  );
}
