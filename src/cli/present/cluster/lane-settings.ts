// The agreed settings as lines of `seq status -o wide`, under the names of their flags. Pure.
import { formatSettingValue } from '../../../core/text/setting-text.js';
import type { ClusterView } from '../../../core/inspect/view/cluster-view.js';
import { formatCount } from '../../../core/inspect/view/text/words.js';
import { NUMERIC_SETTINGS } from '../../../core/protocol/lane-settings.js';
import { producerText } from '../../../core/protocol/producers.js';

type Settings = ClusterView['settings'];

const NOT_CHOSEN = 'not chosen yet';
const MAX_NAMED_LANES = 3;

export function settingsText(settings: Settings, findings: readonly { code: string }[] = []): string {
  if (!settings) return 'unknown';
  const isPartial = findings.some(({ code }) => code === 'AUTO_RECOVERY_PARTIAL');
  return [
    ...NUMERIC_SETTINGS.map((setting) => {
      const value = settings[setting.name];
      return `${setting.flag} ${value === null ? NOT_CHOSEN : formatSettingValue(setting, value)}`;
    }),
    `producer ${settings.producerType === null ? NOT_CHOSEN : producerText(settings.producerType)}`,
    `auto-recover ${isPartial ? 'half applied' : settings.autoRecover ? 'on' : 'off'}`,
  ].join(', ');
}

/** One line for each group of lanes that have the same settings. */
export function fleetSettingsFacts(lanes: readonly { name: string; settings: Settings }[]): [string, string][] {
  const groups = new Map<string, string[]>();
  for (const { name, settings } of lanes) {
    const text = settingsText(settings);
    if (!groups.has(text)) groups.set(text, []);
    groups.get(text)!.push(name);
  }
  return [...groups].map(([text, names]) => [
    'settings',
    `${text} (${names.length > MAX_NAMED_LANES ? formatCount(names.length, 'lane') : names.join(', ')})`,
  ]);
}
