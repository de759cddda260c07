// Settings that nobody has chosen yet (docs/PROTOCOL.md section 10). A configuration needs a value for each, so it
// holds the default and marks the setting as open. The first leader closes them: with its own explicit values, else
// with the defaults. So a default never replaces what an operator asked for.
import { DEFAULT_AGREED, type AgreedSettings, type SettingsChange } from './configuration.js';
import { mapNumericSettings, OPENABLE_SETTINGS, type NumericName } from './lane-settings.js';
import { MAX_NUMBER } from './types.js';

/** The values that an operator named explicitly. */
export type ChosenSettings = Readonly<Partial<Record<NumericName, number>>> & {
  /** Those that only `seq run --again` has repeated. They close an open setting, and yield to an agreed one. */
  readonly repeated?: readonly NumericName[];
};

/** The settings of a first configuration: what was chosen, and the rest open. */
export function settingsFrom(chosen: ChosenSettings): AgreedSettings {
  const open = OPENABLE_SETTINGS.filter((name) => chosen[name] === undefined);
  const values = mapNumericSettings('name', ({ name }) => chosen[name] ?? DEFAULT_AGREED[name]);
  return { ...DEFAULT_AGREED, ...values, ...(open.length > 0 && { open }) };
}

/** A stored setting may have a changed value and still its mark. So only one that has its default is open. */
export function isOpen(settings: AgreedSettings | null, name: NumericName): boolean {
  return (
    settings === null ||
    (settings.open?.some((one) => one === name) === true && settings[name] === DEFAULT_AGREED[name])
  );
}

/** The change with which a leader closes the open settings. It is empty when none is marked. */
export function closing(settings: AgreedSettings, chosen: ChosenSettings): SettingsChange {
  const valueOf = (name: NumericName) => (isOpen(settings, name) ? chosen[name] : undefined) ?? settings[name];
  return Object.fromEntries((settings.open ?? []).map((name) => [name, valueOf(name)]));
}

/**
 * The values by which a sequencer works. `settings` is null while no configuration is known. Keys that have left the
 * window do not come back, so a store forgets none while another sequencer may still choose a longer window.
 */
export function workingSettings(settings: AgreedSettings | null, chosen: ChosenSettings): Record<NumericName, number> {
  const undecided = { ...DEFAULT_AGREED, dedupMs: MAX_NUMBER, dedupItems: MAX_NUMBER };
  return mapNumericSettings('name', ({ name }) =>
    isOpen(settings, name) ? (chosen[name] ?? undecided[name]) : settings![name],
  );
}
