// The values of lane settings in messages.
import {
  LANE_SETTINGS,
  NUMERIC_SETTINGS,
  type AgreedSettings,
  type NamedNumericSetting,
} from '../protocol/lane-settings.js';
import { formatDuration, SIZE_UNITS } from './units.js';

/** In the syntax of the setting's flag. The value is never rounded, because sequencers must agree on it exactly. */
export function formatSettingValue({ unit }: NamedNumericSetting, value: number): string {
  if (unit === 'count') return String(value);
  if (unit === 'ms') return value % 1000 === 0 ? formatDuration(value) : `${value}ms`;
  const suffix = ['GiB', 'MiB', 'KiB'].find((one) => value > 0 && value % SIZE_UNITS[one]! === 0) ?? 'B';
  return `${value / SIZE_UNITS[suffix]!}${suffix}`;
}

export function describeSettings(values: Partial<Record<keyof AgreedSettings, unknown>>): string[] {
  return LANE_SETTINGS.flatMap((setting) => {
    const value = values[setting.name];
    if (value === undefined || value === null) return [];
    const numeric = NUMERIC_SETTINGS.find(({ name }) => name === setting.name);
    return numeric
      ? `${numeric.label} ${formatSettingValue(numeric, Number(value))}`
      : (setting.describe?.(value) ?? []);
  });
}
