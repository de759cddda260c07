// Every setting that the sequencers of a lane agree on, declared once (docs/PROTOCOL.md section 10). This table yields
// the types, the stored text, the requests that a leader accepts, and the flags and messages of the numeric settings.
import { isFenceBase, type FenceBase } from './fence.js';
import { formatFreeze, isFreeze, parseFreeze, type Freeze } from './freeze.js';
import { isProducerWord, producerText } from './producers.js';
import { MAX_NUMBER } from './types.js';

export interface LaneSetting<T> {
  /** The name in the stored text. It never changes. */
  stored: string;
  /** The value when the stored text lacks the setting. This value is not written. */
  default: T;
  /** Every release needs the setting in the stored text, so the default is written too. */
  isRequired?: boolean;
  /** Returns null for an invalid text, which makes the whole configuration unreadable. */
  parse(text: string): T | null;
  /** The default is `String`. Undefined omits the setting. */
  format?(value: NonNullable<T>): string | undefined;
  /** Validates the value in a `set` request. Without this, no request can change the setting. */
  accepts?(value: unknown): boolean;
  /** Describes a new value to the operator. Numeric settings use their label and unit instead. */
  describe?(value: NonNullable<T>): string;
}

interface NumericOptions<Flag extends string> extends Pick<LaneSetting<number>, 'stored' | 'default' | 'isRequired'> {
  unit: 'ms' | 'bytes' | 'count';
  min: number;
  max: number;
  /** For `seq run`, `seq cluster init` and `seq cluster set`. The SEQ_* variable is derived from it. */
  flag: Flag;
  help: string;
  /** Names the setting in messages: "the LABEL is 5". */
  label: string;
  /** The config file accepts the setting, and printed services include it. */
  isInConfigFile?: boolean;
}

type NumericSetting<Flag extends string> = NumericOptions<Flag> &
  LaneSetting<number> & { accepts(value: unknown): boolean };

function numeric<Flag extends string>(options: NumericOptions<Flag>): NumericSetting<Flag> {
  const accepts = (value: unknown): boolean =>
    typeof value === 'number' && Number.isInteger(value) && value >= options.min && value <= options.max;
  const parse = (text: string): number | null =>
    /^(0|[1-9]\d{0,15})$/.test(text) && accepts(Number(text)) ? Number(text) : null;
  return { ...options, accepts, parse };
}

function optionalText(stored: string): LaneSetting<string | undefined> {
  return { stored, default: undefined, parse: (text) => text };
}

export const LARGEST_BLOCK_BYTES: number = 16_777_216;

/** Only these may be left to the first leader (open-settings.ts), because 0.9.0 drops other marks. */
const OPENABLE = {
  dedupMs: numeric({
    stored: 'dedup-ms',
    default: 86_400_000,
    isRequired: true,
    unit: 'ms',
    min: 0,
    max: MAX_NUMBER,
    flag: 'dedup-window',
    help: 'how long an idempotency key is remembered',
    label: 'de-duplication window',
  }),
  dedupItems: numeric({
    stored: 'dedup-items',
    default: 1_000_000,
    isRequired: true,
    unit: 'count',
    min: 0,
    max: MAX_NUMBER,
    flag: 'dedup-items',
    help: 'idempotency keys to remember; from 1000000 on, also all of the last 5 minutes',
    label: 'number of remembered keys',
  }),
  maxBlockBytes: numeric({
    stored: 'max-block',
    default: 1_048_576,
    isRequired: true,
    unit: 'bytes',
    min: 1024,
    max: LARGEST_BLOCK_BYTES,
    flag: 'max-block-bytes',
    help: 'maximum payload of a block, 1KiB to 16MiB',
    label: 'maximum block size',
    isInConfigFile: true,
  }),
};

type OpenableName = keyof typeof OPENABLE;
export const OPENABLE_SETTINGS = Object.keys(OPENABLE) as readonly OpenableName[];

/** In the order of the stored text. Add new settings at the end, where a peer writes back unknown ones. */
const TABLE = {
  ...OPENABLE,
  /** What builds the blocks of the lane, and the format of their data (producers.ts). '' until it is known. */
  producer: {
    stored: 'producer',
    default: '',
    parse: (text): string => text,
    accepts: isProducerWord,
    describe: (word) => `producer ${producerText(word)}`,
  } satisfies LaneSetting<string>,
  /** The settings that nobody has chosen yet. */
  open: {
    stored: 'open',
    default: undefined,
    parse(text): readonly OpenableName[] | undefined {
      const names = OPENABLE_SETTINGS.filter((name) => text.split(',').includes(OPENABLE[name].stored));
      return names.length > 0 ? names : undefined;
    },
    format: (names) =>
      OPENABLE_SETTINGS.flatMap((name) => (names.includes(name) ? OPENABLE[name].stored : [])).join() || undefined,
  } satisfies LaneSetting<readonly OpenableName[] | undefined>,
  /** The format level of the lane (format/versions/level.ts). Absent means level 1. */
  level: {
    stored: 'format',
    default: undefined,
    parse: (text) => (/^[1-9]\d{0,5}$/.test(text) ? Number(text) : null),
    format: (level) => (level === 1 ? undefined : String(level)),
    accepts: (value) => Number.isSafeInteger(value) && Number(value) > 0,
  } satisfies LaneSetting<number | undefined>,
  /** What is added to an epoch to make a fence (fence.ts). */
  fence: {
    stored: 'fence',
    default: undefined,
    parse: (text) => (isFenceBase(text) ? text : null),
  } satisfies LaneSetting<FenceBase | undefined>,
  /** Only a store of the roster may lead (roster.ts). */
  autoRecover: {
    stored: 'auto-recover',
    default: undefined,
    parse: (): boolean => true,
    format: (isOn) => (isOn ? 'on' : undefined),
    accepts: (value) => typeof value === 'boolean',
    describe: (isOn) => `automatic recovery ${isOn ? 'on' : 'off'}`,
  } satisfies LaneSetting<boolean | undefined>,
  /** `<a>-<b>`: the recoveries from generation a to generation b have lost nothing that was acknowledged. */
  lossless: optionalText('lossless'),
  /** The block at which a generation began (provenance.ts). */
  began: optionalText('began'),
  /** `<a>-<b>:<time>`: each recovery from a to b has read every store on its roster (fork.ts). a began at `time`. */
  losslessFrom: optionalText('lossless-from'),
  /** While this is present, the lane accepts no new item. A request removes it with null. */
  freeze: {
    stored: 'freeze',
    default: undefined,
    parse: parseFreeze,
    format: formatFreeze,
    accepts: (value) => value === null || isFreeze(value),
  } satisfies LaneSetting<Freeze | undefined>,
  /** `<generation>@<height>,…`: where earlier generations began that may have lost blocks (format/chain/rewinds.ts). */
  rewinds: optionalText('rewinds'),
  /** `<generation>@<height>`: an operator gave up the blocks that earlier generations have above that height. */
  abandoned: optionalText('abandoned'),
};

type Table = typeof TABLE;
type NamesWith<Shape> = { [Name in keyof Table]: Table[Name] extends Shape ? Name : never }[keyof Table];
type Values = { [Name in keyof Table]: NonNullable<ReturnType<Table[Name]['parse']>> };
type DefaultedName = NamesWith<{ default: NonNullable<unknown> }>;

export interface AgreedSettings extends Pick<Values, DefaultedName>, Partial<Omit<Values, DefaultedName>> {
  /** The settings of newer releases, by stored name. They are written back unchanged. */
  other: Readonly<Record<string, string>>;
}

type ChangeableValues = Omit<Pick<Values, NamesWith<{ accepts: unknown }>>, 'freeze'> & { freeze: Freeze | null };
export type SettingsChange = Readonly<Partial<ChangeableValues>>;
export type NumericName = NamesWith<{ unit: string }>;
export type NumericFlag = Table[NumericName]['flag'];
export type NamedNumericSetting = NumericSetting<NumericFlag> & { name: NumericName };

export const LANE_SETTINGS: readonly (LaneSetting<unknown> & { name: keyof Table })[] = Object.entries(TABLE).map(
  ([name, setting]) => ({ ...setting, name: name as keyof Table }),
);

export const NUMERIC_SETTINGS: readonly NamedNumericSetting[] = LANE_SETTINGS.filter(
  (setting): setting is NamedNumericSetting => 'unit' in setting,
);

/** Builds an object with one entry for each numeric setting, under its name or its flag. */
export function mapNumericSettings<Key extends 'name' | 'flag', T>(
  key: Key,
  valueOf: (setting: NamedNumericSetting) => T,
): Record<NamedNumericSetting[Key], T> {
  return Object.fromEntries(NUMERIC_SETTINGS.map((one) => [one[key], valueOf(one)])) as Record<
    NamedNumericSetting[Key],
    T
  >;
}

/** Returns null if any setting is unknown or invalid, because a leader must not apply only part of a change. */
export function parseSettingsChange(requested: Readonly<Record<string, unknown>>): SettingsChange | null {
  const isValid = ([key, value]: [string, unknown]): boolean =>
    LANE_SETTINGS.some((setting) => setting.name === key && setting.accepts?.(value));
  return Object.entries(requested).every(isValid) ? requested : null;
}
