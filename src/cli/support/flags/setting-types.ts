// The value types of settings: how each is parsed from text, and how its flag and its value are displayed.
import { DEFAULT_LANE, DEFAULT_LANE_NAME } from '../../../core/text/default-lane.js';
import { LANE_NAME_OR_DEFAULT, LANE_NAME_RULE } from '../../../core/text/lane-name.js';
import { isRestartHint, MAX_HINT_LENGTH } from '../../../core/errors/launch.js';
import type { SnapshotEvery } from '../../../core/ports/snapshots.js';
import { EXIT } from '../../../core/errors/errors.js';
import { checkDirectory, checkFile, checkPath } from './path-value.js';
import {
  badValue,
  formatDuration,
  formatSize,
  monthsAsDays,
  parseBound,
  parseCount,
  parseDuration,
  parseSize,
} from './units.js';

/** `what` names the flag, variable or key in the error. Throws BAD_VALUE. */
export type Parser<T> = (text: string, what: string) => T;

export interface SettingType<T> {
  /** Replaces an alias in a text flag, for the commands that read the flag without its setting. */
  normalize?: (typed: string) => string;
  parse: Parser<T>;
  /**
   * How the flag is read. `text`: as typed. `parsed`: by `parse`. `repeated`: as typed, once for each value.
   * `switch`: it takes no value.
   */
  flag: 'text' | 'parsed' | 'repeated' | 'switch';
  /** Stands for the value in help, such as `DURATION`. */
  placeholder?: string;
  /** The only values that the flag accepts. */
  options?: readonly string[];
  format?(value: T): string;
}

/** A duration, or `all`. Older data is removed, so the error does not suggest seconds for a bare number. */
export const asAge: Parser<number> = (text, what) => {
  if (text === 'all') return Infinity;
  try {
    return parseDuration(text, what);
  } catch {
    throw badValue(what, text, 'an age like 12h, 90d, 26w or 1y, or all', EXIT.usage, monthsAsDays(text));
  }
};

/** A number of blocks, a duration, or `never`. */
const asSnapshotEvery: Parser<SnapshotEvery> = (text, what) => {
  const never = { blocks: Infinity, ms: Infinity };
  if (text === 'never') return never;
  if (/^[1-9]\d*$/.test(text)) return { ...never, blocks: parseCount(text, what) };
  const ms = /^\d/.test(text) ? parseDuration(text, what) : 0;
  if (ms === 0) throw badValue(what, text, 'a number of blocks above 0, a duration like 10m, or never');
  return { ...never, ms };
};

export const asList = (text: string): string[] =>
  text
    .split(',')
    .map((part) => part.trim())
    .filter(Boolean);

const asSwitch: Parser<boolean> = (text, what) => {
  if (/^(1|true|yes|on)$/i.test(text)) return true;
  if (/^(0|false|no|off)$/i.test(text)) return false;
  throw badValue(what, text, 'true or false');
};

export function asChoice<T extends string>(choices: readonly T[]): Parser<T> {
  return (text, what) => {
    if ((choices as readonly string[]).includes(text)) return text as T;
    throw badValue(what, text, `one of ${choices.join(', ')}`);
  };
}

/** The name of a lane becomes part of every key. '' is the default lane. */
export const asLane: Parser<string> = (text, what) => {
  if (text === DEFAULT_LANE_NAME) return DEFAULT_LANE;
  if (!LANE_NAME_OR_DEFAULT.test(text)) throw badValue(what, text, `a lane name: ${LANE_NAME_RULE}`);
  return text;
};

export const text = (placeholder: string): SettingType<string> => ({
  parse: (typed) => typed,
  flag: 'text',
  placeholder,
});

export const choice = <const T extends string>(
  options: readonly T[],
  placeholder = options.join('|'),
): SettingType<T> => ({ parse: asChoice(options), flag: 'text', placeholder, options });

export const repeated = (placeholder: string): SettingType<string[]> => ({
  parse: asList,
  flag: 'repeated',
  placeholder,
});

const parsed = <T>(placeholder: string, parse: Parser<T>): SettingType<T> => ({ parse, flag: 'parsed', placeholder });

export const SWITCH: SettingType<boolean> = { parse: asSwitch, flag: 'switch' };
export const DURATION: SettingType<number> = { ...parsed('DURATION', parseDuration), format: formatDuration };
export const durationFrom = (minMs: number): SettingType<number> => ({
  ...DURATION,
  parse(typed, what) {
    const ms = parseDuration(typed, what);
    if (ms < minMs) throw badValue(what, typed, `a duration of at least ${formatDuration(minMs)}`);
    return ms;
  },
});
export const SIZE: SettingType<number> = { ...parsed('SIZE', parseSize), format: formatSize };
export const COUNT = parsed('N', (typed, what) => parseCount(typed, what));
/** It stays text, because the spelling decides whether it is ambiguous. */
export const AGE = parsed('AGE|all', (typed, what) => {
  asAge(typed, what);
  return typed;
});
export const NODE_IDS = parsed('ID[,ID]', asList);
export const SNAPSHOT_INTERVAL = parsed('DURATION|N|never', asSnapshotEvery);
export const FILE_PATH: SettingType<string> = { ...text('FILE'), parse: checkFile };
export const DIRECTORY: SettingType<string> = { ...text('DIR'), parse: checkDirectory };
export const BACKUP_TARGET: SettingType<string> = { ...text('TARGET'), parse: checkPath };
export const LANE: SettingType<string> = {
  ...text('LANE'),
  parse: asLane,
  normalize: (typed) => (typed === DEFAULT_LANE_NAME ? DEFAULT_LANE : typed),
};
export const BOUND: SettingType<string> = {
  ...text('AGE|SIZE|BLOCKS'),
  parse: (typed, what) => parseBound(typed, what).text,
};
export const RESTART_HINT = parsed('TEXT', (typed, what) => {
  if (isRestartHint(typed)) return typed;
  throw badValue(what, typed.slice(0, 40), `one line of at most ${MAX_HINT_LENGTH} characters`);
});
