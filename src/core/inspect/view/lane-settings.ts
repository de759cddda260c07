// The settings that a lane has agreed on, as `seq status` reports them. Pure.
import { mapNumericSettings, type AgreedSettings, type NumericName } from '../../protocol/lane-settings.js';
import { isOpen } from '../../protocol/open-settings.js';

/** A null value has not been chosen yet. The first leader chooses it. */
export interface ReportedSettings extends Record<NumericName, number | null> {
  producerType: string | null;
  autoRecover: boolean;
}

export function reportSettings(settings: AgreedSettings): ReportedSettings {
  return {
    ...mapNumericSettings('name', ({ name }) => (isOpen(settings, name) ? null : settings[name])),
    producerType: settings.producer || null,
    autoRecover: settings.autoRecover === true,
  };
}
