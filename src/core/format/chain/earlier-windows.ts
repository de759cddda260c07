// The de-duplication windows that a lane had before one of their limits was lowered. A store notes them, and a backup
// takes them over, so that a restore to an earlier time has the keys that were remembered then. Pure.
import type { EarlierWindow } from '../../ports/store-folder.js';
import { configurationText, parseConfiguration } from '../../protocol/configuration.js';
import { isOpen } from '../../protocol/open-settings.js';

const LIMITS = ['dedupMs', 'dedupItems'] as const;

/** The window that a change of the configuration has ended, if it has lowered a limit. It has happened by `atMs`. */
export function windowsEndedBy(change: {
  from: string | undefined;
  to: string | undefined;
  atMs: number;
}): EarlierWindow[] {
  const before = parseConfiguration(change.from ?? '')?.settings;
  const after = parseConfiguration(change.to ?? '')?.settings;
  if (before === undefined || after === undefined) return [];
  // No block was made under a setting that was still open.
  if (!LIMITS.some((name) => after[name] < before[name] && !isOpen(before, name))) return [];
  return [{ untilMs: change.atMs, dedupMs: before.dedupMs, dedupItems: before.dedupItems }];
}

/** A window is left out where one that is as wide has lasted as long. Undefined: there are none. */
export function mergeWindows(...lists: (readonly EarlierWindow[] | undefined)[]): EarlierWindow[] | undefined {
  const kept: EarlierWindow[] = [];
  for (const window of lists.flatMap((list = []) => list).sort((a, b) => b.untilMs - a.untilMs))
    if (!kept.some((later) => LIMITS.every((name) => later[name] >= window[name]))) kept.push(window);
  return kept.length === 0 ? undefined : kept;
}

/** The configuration with the widest window that the lane has had since `timeMs`. */
export function widenedSince(config: string, windows: readonly EarlierWindow[], timeMs: number): string {
  const configuration = parseConfiguration(config);
  if (configuration === null) return config;
  const settings = { ...configuration.settings };
  for (const window of windows.filter(({ untilMs }) => untilMs > timeMs))
    for (const name of LIMITS) settings[name] = Math.max(settings[name], window[name]);
  const isWider = LIMITS.some((name) => settings[name] > configuration.settings[name]);
  return isWider ? configurationText({ ...configuration, settings }) : config;
}
