// The settings on which the running sequencers of a lane differ, for `seq doctor`. Pure.
import { groupBy } from '../../../core/base/group-by.js';
import type { SequencerRow } from '../../../core/inspect/view/sequencers/presence.js';
import type { Table } from '../result.js';

interface SettingDifference {
  /** The name of a flag, or `child`. */
  setting: string;
  /** A null value stands for the default. */
  values: { value: string | null; sequencers: string[] }[];
}

export interface SettingComparison {
  differences: SettingDifference[];
  /** The sequencers that publish no settings. */
  unknown: string[];
}

/** The settings in `perHost` are compared only by whether they are set. */
export function compareSettings(sequencers: readonly SequencerRow[], perHost: readonly string[]): SettingComparison {
  const running = sequencers.filter(({ alive, role }) => alive && role !== 'stopping');
  const summaries = running.flatMap(({ summary }) => summary ?? []);
  // A later release may publish settings that this one does not know.
  const names = new Set(summaries.flatMap(({ settings }) => Object.keys(settings)));
  names.delete('id');
  const differences = [...names].sort().flatMap((setting) => {
    const isPerHost = perHost.includes(setting);
    const byValue = groupBy(summaries, ({ settings }) =>
      Object.hasOwn(settings, setting) ? (isPerHost ? 'set' : settings[setting]!) : null,
    );
    const values = [...byValue].map(([value, alike]) => ({ value, sequencers: alike.map(({ id }) => id) }));
    return values.length > 1 ? { setting, values } : [];
  });
  // A single sequencer has no peer to differ from.
  return { differences, unknown: running.length < 2 ? [] : running.flatMap(({ id, summary }) => (summary ? [] : id)) };
}

export function differenceTable({ differences, unknown }: SettingComparison): Table {
  const rows = differences.flatMap(({ setting, values }) =>
    values.map(({ value, sequencers }) => ({
      setting: setting === 'child' ? setting : `--${setting}`,
      value: value ?? '(not set)',
      sequencers: sequencers.join(', '),
    })),
  );
  if (unknown.length > 0) rows.push({ setting: '(all)', value: '(unknown)', sequencers: unknown.join(', ') });
  return {
    audience: 'people',
    title: 'Settings that differ',
    columns: [{ key: 'setting' }, { key: 'value', prose: true }, { key: 'sequencers', prose: true }],
    rows,
  };
}
