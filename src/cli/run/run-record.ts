// The record of a start, from which `seq run --again` repeats it. It has the effective settings, whatever their source,
// with absolute paths. It refers to secrets and never holds one.
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod/mini';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { SeqError } from '../../core/errors/errors.js';
import { readLaunch, type Launch } from '../../core/errors/launch.js';
import type { GivenSettings, RunHistory } from '../../core/base/run-history.js';
import { resolveAsShown, workingDirectory } from '../../core/base/working-directory.js';
import { baseUrlProblem } from '../../core/net/base-url.js';
import { hostPartOf } from '../../core/text/address.js';
import { withoutPasswords } from '../../core/text/url-password.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { setting, settingText, type Sources } from '../config/settings.js';
import type { SettingType } from '../support/flags/setting-types.js';
import { declarationOf, RUN_SETTINGS, type SettingName } from '../support/flags/settings-table.js';
import { formatDuration } from '../support/flags/units.js';

export const RUN_RECORD_FORMAT = 1;

export interface ChildCommand {
  command: string;
  args: string[];
  /** Its working directory. Absent: that of this process. */
  cwd?: string | undefined;
}

/** The part of a record that is known before the store is opened. */
export interface StartDescription {
  settings: GivenSettings;
  /** Where the settings and the context came from, such as `flag`. A stored record may lack it. */
  origins?: Readonly<Record<string, string>> | undefined;
  /** Each `passwordCommand` is replaced by its key in `passwordCommandsOf`, because a command may hold the password. */
  cluster: ClusterSettings;
  configPath: string;
  child?: ChildCommand | undefined;
  /** For a backup to S3: the variables that say where the bucket is, and the names of those that held its keys. */
  s3Variables: Record<string, string>;
  s3SecretVariables: string[];
}

export interface RunRecord extends Omit<StartDescription, 'settings'> {
  format: number;
  history: RunHistory;
  launch?: Launch | undefined;
}

/** The store is where the record is, so it is no part of it. */
export const REMEMBERED_SETTINGS: readonly SettingName[] = [
  'lane',
  'node-timeout',
  ...RUN_SETTINGS.filter((name) => name !== 'store' && !declarationOf(name).once),
];

/**
 * A release refuses to repeat a start with a setting that it does not know, because that may be a guard. These settings
 * only relax checks that 1.0.0 does not have. They are stored apart, in `optOuts`, where a release may ignore them.
 */
const OPT_OUTS: readonly string[] = ['volatile-store', 'accept-single-copy'] satisfies SettingName[];

export const S3_VARIABLES: readonly string[] = [
  'AWS_ENDPOINT_URL',
  'AWS_ENDPOINT_URL_S3',
  'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS',
  'AWS_REGION',
  'AWS_DEFAULT_REGION',
  'AWS_PROFILE',
  'AWS_CONFIG_FILE',
  'AWS_SHARED_CREDENTIALS_FILE',
  'AWS_CA_BUNDLE',
  'AWS_ROLE_ARN',
  'AWS_WEB_IDENTITY_TOKEN_FILE',
  'AWS_EC2_METADATA_DISABLED',
  'AWS_REQUEST_CHECKSUM_CALCULATION',
  'AWS_RESPONSE_CHECKSUM_VALIDATION',
  'AWS_MAX_ATTEMPTS',
];
const S3_SECRET_VARIABLES = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
const PATH_KEYS = ['passwordFile', 'ca', 'cert', 'key'];

export function describeStart(
  sources: Sources,
  cluster: ClusterSettings,
  exec: (ChildCommand & { applies: boolean }) | null,
): StartDescription {
  const { env, configPath } = sources;
  const settings = { ...givenSettings(sources, cluster), ...(exec && { child: exec.applies ? 'apply' : 'exec' }) };
  const isSet = (name: string): boolean => setting(sources, 'backup').value.startsWith('s3://') && Boolean(env[name]);
  return {
    settings,
    origins: originsOf(sources),
    cluster: recordedCluster(sources, cluster),
    configPath: resolve(configPath),
    child: exec ? { command: exec.command, args: exec.args, cwd: exec.cwd ?? childDirectory(env) } : undefined,
    s3Variables: Object.fromEntries(
      S3_VARIABLES.filter(isSet).map((name) => [
        name,
        /_(FILE|BUNDLE)$/.test(name) && !env[name]!.startsWith('~')
          ? resolve(env[name]!)
          : name.startsWith('AWS_ENDPOINT_URL') && baseUrlProblem(env[name]!) !== undefined
            ? hostPartOf(env[name]!)
            : env[name]!,
      ]),
    ),
    s3SecretVariables: S3_SECRET_VARIABLES.filter(isSet),
  };
}

/** The cluster's settings in the form that a record has. */
export function recordedCluster(sources: Sources, cluster: ClusterSettings): ClusterSettings {
  const commands = [...(sources.lastStart?.passwordCommands ?? []), ...passwordCommandsOf(sources)];
  return mapTexts(cluster, (key, text) => {
    if (key === 'passwordCommand') return commands.find(([, command]) => command === text)?.[0] ?? '';
    return PATH_KEYS.includes(key) ? resolveAsShown(text, sources.env) : text;
  });
}

/** A repeated setting keeps its first origin. */
function originsOf(sources: Sources): Record<string, string> {
  const given = [...REMEMBERED_SETTINGS, 'context' as const].flatMap((name): [string, string][] => {
    const { origin, isRepeated } = settingText(sources, name);
    return origin === 'default' || isRepeated ? [] : [[name, origin]];
  });
  return { ...sources.lastStart?.origins, ...Object.fromEntries(given) };
}

/** Every password command of the environment and the config file, by a text that says where it is. */
export function passwordCommandsOf({ env, config }: Pick<Sources, 'env' | 'config'>): Map<string, string> {
  const places = [
    ...Object.entries(env).filter(([name]) => name.startsWith('SEQ_PASSWORD_COMMAND')),
    ...Object.entries(config?.contexts ?? {}).flatMap(([name, context]) => [
      [`the passwordCommand of context ${name}`, context.passwordCommand],
      ...context.nodes.flatMap(({ url, passwordCommand, sentinel }) => [
        [`the passwordCommand of ${url} in context ${name}`, passwordCommand],
        [`the passwordCommand of the sentinels of ${url} in context ${name}`, sentinel?.passwordCommand],
      ]),
    ]),
  ];
  return new Map(places.filter((place): place is [string, string] => Boolean(place[1])));
}

/** A copy in which `replace` has mapped every text, at any depth. */
export function mapTexts(cluster: ClusterSettings, replace: (key: string, text: string) => string): ClusterSettings {
  const revive = (key: string, value: unknown): unknown => (typeof value === 'string' ? replace(key, value) : value);
  return JSON.parse(JSON.stringify(cluster), revive) as ClusterSettings;
}

function givenSettings(sources: Sources, { lane }: ClusterSettings): GivenSettings {
  const entries = REMEMBERED_SETTINGS.flatMap((name): [string, string][] => {
    // A context may name the lane outside its settings.
    if (name === 'lane') return lane === DEFAULT_LANE ? [] : [[name, lane]];
    const text = recordedText(sources, name);
    return text === undefined ? [] : [[name, text]];
  });
  return Object.fromEntries(entries);
}

/** A setting in the form that a record has. Undefined if it is not set. Throws for an invalid value. */
export function recordedText(sources: Sources, name: SettingName): string | undefined {
  const { value, origin } = setting(sources, name);
  const { type, default: initial } = declarationOf(name);
  // A switch that may be on by default must stay off in a repeated start.
  const isOffAnyway = value === false && initial === false;
  if (origin === 'default' || isOffAnyway || value === '' || isDeepStrictEqual(value, [])) return undefined;
  const text = exactText(type as SettingType<unknown>, value);
  if (type.placeholder === 'FILE') return resolveAsShown(text, sources.env);
  // A backup stays where it is when a link to the current directory changes.
  return name === 'backup' && !text.startsWith('s3://') ? resolve(text) : withoutPasswords(text);
}

/** The first spelling that is read back as the same value. The usual format of sizes and durations rounds. */
function exactText(type: SettingType<unknown>, value: unknown): string {
  const numbers = (typeof value === 'object' ? Object.values(value!) : [value]).filter(Number.isFinite) as number[];
  const spellings = [
    type.format?.(value) ?? String(value),
    ...numbers.flatMap((number) => [String(number), formatDuration(number), `${number}ms`]),
    'all',
    'never',
  ];
  return spellings.find((text) => readsAs(type, text, value)) ?? String(value);
}

function readsAs(type: SettingType<unknown>, text: string, value: unknown): boolean {
  try {
    return isDeepStrictEqual(type.parse(text, ''), value);
  } catch (error) {
    if (error instanceof SeqError) return false;
    throw error;
  }
}

/** Undefined if the directory was deleted, which does not keep a child from starting. */
function childDirectory(env: NodeJS.ProcessEnv): string | undefined {
  try {
    return workingDirectory(env);
  } catch {
    return undefined;
  }
}

const texts = z.record(z.string(), z.string());
const START = { settings: texts, startedAtMs: z.number() };
const SCHEMA = z.object({
  format: z.literal(RUN_RECORD_FORMAT),
  history: z.object({
    ...START,
    previous: z.optional(z.object(START)),
    lost: z.array(z.object({ name: z.string(), value: z.string(), atMs: z.number() })),
    intended: z.array(z.object({ name: z.string(), atMs: z.number() })),
    changed: z.optional(z.array(z.object({ name: z.string(), atMs: z.number() }))),
    formerIds: z.optional(z.array(z.object({ id: z.string(), untilMs: z.number() }))),
  }),
  launch: z.optional(z.unknown()),
  origins: z.optional(texts),
  optOuts: z.optional(texts),
  cluster: z.looseObject({
    nodes: z.array(z.looseObject({ url: z.string() })).check(z.minLength(1)),
    unlisted: z.looseObject({}),
    lane: z.string(),
    cluster: z.string(),
    sequencers: z.array(z.string()),
  }),
  configPath: z.string(),
  child: z.optional(z.object({ command: z.string(), args: z.array(z.string()), cwd: z.optional(z.string()) })),
  s3Variables: texts,
  s3SecretVariables: z.array(z.string()),
});

/** The stored form of a record, which `parseRunRecord` reads. */
export function serializeRunRecord({ history, ...record }: RunRecord): unknown {
  const settings = Object.fromEntries(Object.entries(history.settings).filter(([name]) => !OPT_OUTS.includes(name)));
  return { ...record, history: { ...history, settings }, optOuts: pickOptOuts(history.settings) };
}

function pickOptOuts(settings: GivenSettings): GivenSettings {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => OPT_OUTS.includes(name)));
}

/** Undefined if it is damaged, or has a later format. */
export function parseRunRecord(content: unknown): RunRecord | undefined {
  const { data } = SCHEMA.safeParse(content);
  if (data === undefined) return undefined;
  const { history, optOuts = {}, cluster, launch, ...record } = data;
  return {
    ...record,
    history: { ...history, settings: { ...history.settings, ...pickOptOuts(optOuts) } },
    cluster: cluster as unknown as ClusterSettings,
    launch: readLaunch(launch),
  };
}
