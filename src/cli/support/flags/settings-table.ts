// Every setting, declared once. This table yields the flags, the SEQ_* variables, the keys of the config file,
// `seq config show`, the environment of printed services and docs/SETTINGS.md.
import { DEFAULT_LIMITS, DEFAULT_MAX_QUEUE_MS, DEFAULT_TIMING } from '../../../core/timings/config.js';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { mapNumericSettings } from '../../../core/protocol/lane-settings.js';
import type { Completion } from './completes.js';
import * as types from './setting-types.js';
import { AGE, BOUND, choice, COUNT, DURATION, SIZE, SWITCH, text, type SettingType } from './setting-types.js';

export interface Declaration<T> {
  type: SettingType<T>;
  default: T;
  /** Describes the default where its value would not, as in `the host name`. '' omits it. */
  defaultHelp?: string;
  help: string;
  /** The short flag. */
  char?: 'c' | 'o';
  /** What the shell offers for the flag's value, where the placeholder does not say it. */
  completes?: readonly Completion[];
  /** The flag rejects a lower number. From another source, it gets at least a warning. */
  flagMin?: number;
  /** The flag is only accepted together with this one, which is not a setting. `RULES` relates settings. */
  needsFlag?: string;
  /** The config file accepts it under `settings`. Every setting has a flag and a variable. */
  file?: true;
  /** `seq service print` copies it to the service. Settings that differ by host or name a secret are not copied. */
  service?: true;
  /** `seq config show` lists it even when it is not set. */
  common?: true;
  /** It is meant for one start, so `seq run --again` does not repeat it. */
  once?: true;
  /** Every host has its own value, so `seq doctor` only compares whether it is set. */
  perHost?: true;
}

type Options<T> = Omit<Declaration<T>, 'type' | 'default' | 'help'>;

function declare<T>(type: SettingType<T>, initial: T, help: string, options: Options<T> = {}): Declaration<T> {
  return { type, default: initial, help, ...options };
}

const optional = <T>(type: SettingType<T>): SettingType<T | undefined> => type;

const FILE = { file: true } as const;
const PER_HOST = { file: true, perHost: true } as const;
const ONCE = { once: true } as const;
const SERVICE = { file: true, service: true } as const;
const COMMON = { file: true, common: true } as const;
const EVERYWHERE = { file: true, service: true, common: true } as const;

export const OUTPUT_FORMATS = ['table', 'wide', 'plain', 'json', 'ndjson', 'yaml', 'csv'] as const;
export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;

/** By the heading under which help lists the flags. These groups belong to many commands. */
export const SHARED_GROUPS = {
  CLUSTER: {
    context: declare(text('NAME'), '', 'context to use from the config file', { char: 'c', completes: ['contexts'] }),
    node: declare(types.repeated('[ID=]URL'), [], 'Redis node of the cluster (repeatable)'),
    on: declare(optional(types.NODE_IDS), undefined, 'use only these nodes', { completes: ['nodes'] }),
    lane: declare(types.LANE, DEFAULT_LANE, 'lane to use; _default is the default lane alone', { common: true }),
    timeout: declare(DURATION, 10_000, 'timeout of the whole command', COMMON),
    'node-timeout': declare(DURATION, DEFAULT_TIMING.nodeTimeoutMs, 'timeout of one request to a node', EVERYWHERE),
  },
  WATCH: {
    interval: declare(DURATION, 1000, 'time between updates', { ...COMMON, needsFlag: 'watch' }),
  },
  OUTPUT: {
    output: declare(optional(choice(OUTPUT_FORMATS, 'FORMAT')), undefined, OUTPUT_FORMATS.join('|'), {
      ...COMMON,
      char: 'o',
      defaultHelp: 'table on a terminal, plain in a pipe',
    }),
    'no-color': declare(SWITCH, false, 'disable colour', COMMON),
    'no-input': declare(SWITCH, false, 'never prompt for confirmation', COMMON),
  },
  'FUEL DIALECT': {
    dialect: declare(choice(['seq', 'fuel']), 'seq', 'key layout on the nodes; fuel is read-only (docs/FUEL.md)', FILE),
    'lease-key': declare(text('KEY'), '', 'with --dialect fuel: key of the leader lock, such as poa:leader:lock', FILE),
    'quorum-budget': declare(COUNT, 0, 'with --dialect fuel: nodes required in addition to a majority', FILE),
  },
};

const TYPE_OF_UNIT = { ms: DURATION, bytes: SIZE, count: COUNT };

const AGREED_BY_LANE = mapNumericSettings('flag', (setting) =>
  declare(TYPE_OF_UNIT[setting.unit], setting.default, setting.help, {
    defaultHelp: "the cluster's value",
    ...(setting.unit === 'count' && { flagMin: 1 }),
    ...(setting.isInConfigFile && EVERYWHERE),
  }),
);

/** The groups of `seq run`. */
export const RUN_GROUPS = {
  SEQUENCER: {
    id: declare(optional(text('ID')), undefined, 'unique name of this sequencer', {
      ...FILE,
      defaultHelp: 'the host name',
    }),
    store: declare(types.DIRECTORY, '', 'directory for the local copy of the chain', {
      ...FILE,
      defaultHelp: 'under $XDG_STATE_HOME/seq/run',
    }),
    'volatile-store': declare(
      choice(['refuse', 'warn', 'ignore']),
      'refuse',
      "for a store or backup in memory or in a container's own layer: refuse to create it, only warn, or treat it " +
        'as a disk',
      SERVICE,
    ),
    ttl: declare(DURATION, DEFAULT_TIMING.ttlMs, 'duration of the leader lease', EVERYWHERE),
    priority: declare(COUNT, 0, 'election priority; the lowest number takes over first', SERVICE),
    'log-level': declare({ ...text('LEVEL'), options: LOG_LEVELS }, 'info', LOG_LEVELS.join('|'), SERVICE),
    'restart-hint': declare(
      types.RESTART_HINT,
      '',
      'how your supervisor starts this sequencer; status shows it as advice, and never runs it',
      PER_HOST,
    ),
  },
  BLOCK: {
    'block-time': declare(
      DURATION,
      DEFAULT_TIMING.blockTimeMs,
      'time between blocks; if set, items wait for it unless --eager is given',
      EVERYWHERE,
    ),
    eager: declare(optional(SWITCH), undefined, 'produce a block as soon as an item arrives', {
      ...SERVICE,
      defaultHelp: 'on, except with --block-time or --producer exec',
    }),
    'max-queue-time': declare(
      types.durationFrom(1),
      DEFAULT_MAX_QUEUE_MS,
      'refuse a submission with BUSY if the work ahead of it takes longer',
      SERVICE,
    ),
    rest: declare(
      SWITCH,
      false,
      'produce no empty blocks; when idle, only renew the lease (implied by --lanes)',
      SERVICE,
    ),
    ...AGREED_BY_LANE,
  },
  HTTP: {
    http: declare(text('HOST:PORT'), '', 'listen address for the HTTP API (port 0 picks a free port)', PER_HOST),
    admin: declare(text('HOST:PORT'), '', 'separate listen address for health checks and metrics', PER_HOST),
    advertise: declare(text('URL'), '', 'URL at which other sequencers reach this one', {
      ...PER_HOST,
      defaultHelp: 'derived from --http',
    }),
    peer: declare(types.repeated('URL'), [], 'sequencer to fetch old blocks from (repeatable)', {
      ...SERVICE,
      perHost: true,
    }),
    'http-token-file': declare(
      types.FILE_PATH,
      '',
      'bearer tokens; this or a client CA is required beyond loopback, and if the nodes need credentials',
      FILE,
    ),
    'http-cert': declare(types.FILE_PATH, '', 'TLS certificate (PEM) for HTTPS', FILE),
    'http-key': declare(types.FILE_PATH, '', 'private key (PEM) of --http-cert', FILE),
    'http-client-ca': declare(
      types.FILE_PATH,
      '',
      'require client certificates from this CA (PEM), except for health checks on --admin',
      FILE,
    ),
    'http-ca': declare(types.FILE_PATH, '', 'CA (PEM) that verifies the certificates of other sequencers', FILE),
    'http-anonymous': declare(SWITCH, false, 'serve callers without credentials, as behind a gateway', SERVICE),
  },
  'RETENTION AND BACKUP': {
    'retain-blocks': declare(
      COUNT,
      DEFAULT_LIMITS.retainBlocks,
      'blocks to keep on the Redis nodes, besides those of --retain-uncopied',
      {
        ...EVERYWHERE,
        flagMin: 1,
      },
    ),
    'retain-bytes': declare(SIZE, DEFAULT_LIMITS.retainBytes, 'maximum payload to keep on the Redis nodes', EVERYWHERE),
    'retain-uncopied': declare(
      optional(SIZE),
      undefined,
      'extra Redis memory for blocks that no standby or backup has yet',
      { ...SERVICE, defaultHelp: '256MiB, or 32MiB on a node without maxmemory' },
    ),
    'accept-single-copy': declare(
      SWITCH,
      false,
      "accept that one disk has the only copy of old blocks, and count a backup on the store's device",
      SERVICE,
    ),
    keep: declare(optional(BOUND), undefined, 'trim the local store by age (30d), size (10GiB) or blocks per lane', {
      ...SERVICE,
      defaultHelp: 'keep everything',
    }),
    backup: declare(types.BACKUP_TARGET, '', 'back up continuously to a directory or s3://BUCKET[/PREFIX]', SERVICE),
    'backup-every': declare(DURATION, 60_000, 'time between incremental backups', SERVICE),
    'backup-keep': declare(
      optional(AGE),
      undefined,
      'prune the backup, keeping point-in-time restore for this period',
      {
        ...SERVICE,
        defaultHelp: 'remove nothing',
      },
    ),
  },
  APPLICATION: {
    apply: declare(SWITCH, false, 'run the command after -- as a state machine that applies the items'),
    producer: declare(
      optional(choice(['batch', 'exec'])),
      undefined,
      'batch builds blocks from submitted items; exec lets the command after -- build them',
    ),
    'max-apply-time': declare(
      optional(types.durationFrom(10_000)),
      undefined,
      'longest timeout for the application to apply one block',
      {
        ...SERVICE,
        defaultHelp: '80s, plus 8s per 100 items',
      },
    ),
    'snapshot-every': declare(
      types.SNAPSHOT_INTERVAL,
      { blocks: 100_000, ms: 3_600_000 },
      'time or number of blocks between snapshots of the application',
      { ...SERVICE, defaultHelp: '1h or 100000 blocks, whichever comes first' },
    ),
  },
  LANE: {
    lanes: declare(
      text('PATTERN[,PATTERN]'),
      '',
      'run every lane that matches, including lanes added later (* and ?); _default adds the default lane',
    ),
    group: declare(text('NAME'), '', 'with --lanes: store and execute only the lanes of this group', {
      ...SERVICE,
      completes: ['groups'],
    }),
    capacity: declare(COUNT, 1, "with --lanes: weight that sets this process's share of the lanes", {
      ...SERVICE,
      flagMin: 1,
    }),
    'drain-timeout': declare(DURATION, 10_000, 'with --lanes: time allowed to hand lanes over on SIGTERM', SERVICE),
  },
  ADVANCED: {
    bootstrap: declare(SWITCH, false, 'initialise a new cluster if all nodes are empty (first start only)', ONCE),
    'bootstrap-with': declare(
      types.NODE_IDS,
      [],
      'initialise empty nodes once all of these sequencers have reported an empty store',
      ONCE,
    ),
    'allow-open-nodes': declare(
      SWITCH,
      false,
      'create a cluster on servers beyond loopback that ask for no credentials',
      { ...SERVICE, ...ONCE },
    ),
    'adopt-producer': declare(
      SWITCH,
      false,
      "as leader, switch the lane to this sequencer's --producer (use once)",
      ONCE,
    ),
    'listed-addresses': declare(
      SWITCH,
      false,
      'connect only to the listed node addresses, not to those in the membership',
    ),
    'no-readmit': declare(SWITCH, false, 'as leader, do not re-admit nodes that have lost their data'),
  },
};

type Intersection<U> = (U extends unknown ? (one: U) => void : never) extends (all: infer I) => void ? I : never;
/** The declarations of all these groups, by name. */
export type Merged<Groups> = Intersection<Groups[keyof Groups]>;
type Table = Merged<typeof SHARED_GROUPS & typeof RUN_GROUPS>;

export type SettingName = keyof Table;
export type SettingValue<Name extends SettingName> = Table[Name] extends Declaration<infer T> ? T : never;

export interface DeclaredSetting<T = unknown> extends Declaration<T> {
  name: SettingName;
  group: string;
  /** `node-timeout` → `SEQ_NODE_TIMEOUT`. */
  variable: string;
  /** `node-timeout` → `nodeTimeout`, the spelling in the config file. */
  fileKey: string;
}

export const SETTINGS: readonly DeclaredSetting[] = Object.entries({ ...SHARED_GROUPS, ...RUN_GROUPS }).flatMap(
  ([group, declarations]) =>
    Object.entries<Declaration<unknown>>(declarations).map(([name, declaration]) => ({
      ...declaration,
      name: name as SettingName,
      group,
      variable: `SEQ_${name.toUpperCase().replaceAll('-', '_')}`,
      fileKey: name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase()),
    })),
);

/** A requirement or an exclusion between two settings, from any source. cli/config/rules.ts checks them. */
export type Rule = ({ needs: SettingName } | { excludes: SettingName }) & {
  setting: SettingName;
  /** The rule is about this value of `setting`, and otherwise about any value. */
  value?: string;
  /** The same for the other setting. */
  otherValue?: string;
  /**
   * When a command refuses to continue. Otherwise it warns, and ignores `setting`. `with --http` also refuses the flag.
   * A combination that a release accepted may only be refused if it defeats a guard or loses data.
   */
  refused: 'always' | 'with --http' | 'as a flag' | 'never';
  /** Replaces USAGE when `setting` is not from a flag. */
  code?: 'BAD_CONFIG' | 'CERTIFICATE_UNREADABLE';
  why: string;
};

const NO_FLEET = 'it applies only to a process with many lanes';
const FUEL_ONLY = {
  needs: 'dialect',
  otherValue: 'fuel',
  refused: 'as a flag',
  why: 'only that dialect has it',
} as const;

export const RULES: readonly Rule[] = [
  {
    setting: 'http-client-ca',
    needs: 'http-cert',
    refused: 'with --http',
    code: 'BAD_CONFIG',
    why: 'without a certificate the server speaks plain HTTP, and cannot ask callers for theirs',
  },
  {
    setting: 'http-key',
    needs: 'http-cert',
    refused: 'with --http',
    code: 'BAD_CONFIG',
    why: 'a key without its certificate cannot be used for TLS',
  },
  {
    setting: 'http-cert',
    needs: 'http-key',
    refused: 'always',
    code: 'CERTIFICATE_UNREADABLE',
    why: 'a certificate without its key cannot be used for TLS',
  },
  { setting: 'admin', needs: 'http', refused: 'always', why: 'the admin port is part of the HTTP server' },
  { setting: 'advertise', needs: 'http', refused: 'never', why: 'there is no HTTP server to reach' },
  { setting: 'backup-keep', needs: 'backup', refused: 'always', why: 'there is no backup to prune' },
  { setting: 'backup-every', needs: 'backup', refused: 'never', why: 'no backup is made' },
  {
    setting: 'apply',
    excludes: 'producer',
    otherValue: 'exec',
    refused: 'always',
    why: 'a state machine does not produce blocks',
  },
  {
    setting: 'lanes',
    excludes: 'lane',
    refused: 'always',
    why: 'a process runs either one lane or those of a pattern',
  },
  {
    setting: 'bootstrap',
    excludes: 'lanes',
    refused: 'always',
    why: 'seq cluster init and seq lane add create a cluster with many lanes',
  },
  { setting: 'group', needs: 'lanes', refused: 'always', why: NO_FLEET },
  { setting: 'capacity', needs: 'lanes', refused: 'never', why: NO_FLEET },
  { setting: 'drain-timeout', needs: 'lanes', refused: 'never', why: NO_FLEET },
  { setting: 'bootstrap-with', needs: 'store', refused: 'always', why: 'each sequencer must find its store empty' },
  {
    setting: 'bootstrap-with',
    excludes: 'bootstrap',
    refused: 'always',
    why: '--bootstrap does not wait for the other sequencers',
  },
  {
    setting: 'dialect',
    value: 'fuel',
    needs: 'lease-key',
    refused: 'always',
    why: "the key of fuel-core's leader lock, such as poa:leader:lock, selects the chain",
  },
  { setting: 'lease-key', ...FUEL_ONLY },
  { setting: 'quorum-budget', ...FUEL_ONLY },
  {
    setting: 'lane',
    excludes: 'dialect',
    otherValue: 'fuel',
    refused: 'as a flag',
    why: '--lease-key selects the chain',
  },
];

export const RUN_SETTINGS: readonly SettingName[] = SETTINGS.filter(({ group }) => group in RUN_GROUPS).map(
  ({ name }) => name,
);

export const PER_HOST_SETTINGS: readonly SettingName[] = SETTINGS.flatMap(({ name, perHost }) => (perHost ? name : []));

export function declarationOf<Name extends SettingName>(name: Name): DeclaredSetting<SettingValue<Name>> {
  return SETTINGS.find((one) => one.name === name) as DeclaredSetting<SettingValue<Name>>;
}

/** The default as help and the reference show it. '' if there is nothing to say. */
export function defaultText({ type, default: value, defaultHelp }: Declaration<unknown>): string {
  if (defaultHelp !== undefined) return defaultHelp;
  if (value === undefined || type.flag === 'switch') return '';
  return type.format?.(value) ?? String(value);
}
