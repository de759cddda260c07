// All settings of `seq run`, checked before anything is opened: flags, SEQ_*, context and config file, in that order.
import { isValidNewName, NEW_NAME_RULE } from '../../core/text/lane-name.js';
import { mayExist, readIfExists } from '../../core/base/missing-file.js';
import { advice, blank, seq } from '../../core/errors/steps.js';
import type { ErrorCode } from '../../core/errors/error-codes.js';
import { readdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { checkTiming, DEFAULT_TIMING, type Timing } from '../../core/timings/config.js';
import { isEager } from '../../core/timings/pace.js';
import { EXIT, SeqError } from '../../core/errors/errors.js';
import { stateHome } from '../../core/base/home.js';
import type { SnapshotEvery } from '../../core/ports/snapshots.js';
import { chosenSettings } from '../../core/host/start/agreed-settings.js';
import type { DefaultStore, StartSettings } from '../../core/host/start/ports.js';
import { baseUrlProblem } from '../../core/net/base-url.js';
import type { LogLevel } from '../../adapters/log/log.js';
import { runPattern } from '../../core/fleet/run-pattern.js';
import type { SecretFiles } from '../../core/ports/secret-files.js';
import { HttpFiles } from '../../adapters/http-server/auth/http-files.js';
import {
  checkListen,
  parseListen,
  requireAuthentication,
  type Admission,
  type Listen,
} from '../../adapters/http-server/listener/listen.js';
import { checkAdvertised } from '../../adapters/http-server/listener/advertised-url.js';
import { readGivenAgreedSettings } from './given-agreed-settings.js';
import { describeStart, REMEMBERED_SETTINGS, type ChildCommand, type StartDescription } from './run-record.js';
import { checkTarget } from '../support/flags/backup-target.js';
import { requireUtf8Environment } from '../support/process/invalid-bytes.js';
import { usageError } from '../support/terminal/failure.js';
import { parseBound } from '../support/flags/units.js';
import { asAge, asChoice, asList } from '../support/flags/setting-types.js';
import { checkSettings } from '../config/rules.js';
import { setting, withoutEmptyProtection, type Sources } from '../config/settings.js';
import { LOG_LEVELS, RUN_SETTINGS, type SettingName, type SettingValue } from '../support/flags/settings-table.js';
import { hasNodeCredentials, type ClusterSettings } from '../cluster/settings.js';
import { findAmbiguousRetentions } from './data-checks.js';
import { defaultStoreDir } from './default-store.js';

export interface BackupSettings {
  target: string;
  everyMs: number;
  /** Of `--backup-keep`. Infinity: files are only merged. Undefined: nothing is removed. */
  keepMs?: number | undefined;
  /** `--intended backup-loss`: the losses that were reported before this start are acknowledged. */
  acceptsLoss?: boolean;
}

export interface RunSettings extends StartSettings {
  listen: Listen | null;
  /** The address for other sequencers. '' to find one. */
  advertise: string;
  /** Where health and metrics alone are answered. */
  admin: Listen | null;
  /** `--http-anonymous`. */
  allowsAnonymous: boolean;
  /** Tokens, certificate and authority. They may change while it runs. */
  files: HttpFiles;
  /** The child. `applies`: it only applies the items of batches (--apply). Otherwise it makes the blocks. */
  exec: (ChildCommand & { applies: boolean }) | null;
  backup: BackupSettings | null;
  snapshotEvery: SnapshotEvery;
  /** `--max-apply-time`. */
  maxAckMs: number | undefined;
  logLevel: LogLevel;
  /** Values that no line may show. */
  secrets: string[];
  /** About settings that are probably not what was meant. */
  warnings: string[];
  /** What the store remembers of this start. */
  description: StartDescription;
  /** The settings whose change the operator has declared intended. */
  intended: readonly string[];
}

export async function runSettings(
  given: Sources,
  cluster: ClusterSettings,
  rest: string[],
  child: string[] | null,
  { version, secretFiles }: { version: string; secretFiles?: SecretFiles },
): Promise<RunSettings> {
  const { sources, warnings } = withoutEmptyProtection(given);
  const get = <Name extends SettingName>(name: Name): SettingValue<Name> => setting(sources, name).value;
  if (rest.length > 0)
    throw usageError(`unexpected argument ${rest[0]}`, [
      advice('the command of the child process that builds blocks goes after --: seq run --producer exec -- CMD …'),
      advice('the command of a state machine also goes after --: seq run --apply -- CMD …'),
    ]);
  warnings.push(...checkSettings(sources, RUN_SETTINGS), ...unusedPinWarnings(sources, cluster));
  const applies = get('apply');
  const lastChild = child === null ? sources.lastStart?.child : undefined;
  const words = lastChild ? [lastChild.command, ...lastChild.args] : child;
  const producer = words && !applies ? 'exec' : 'batch';
  const exec = execOf(get('producer') ?? producer, applies, words);
  if (exec) requireUtf8Environment(sources.env);
  if (exec && lastChild?.cwd !== undefined) exec.cwd = requireDirectory(lastChild.cwd);
  const timing: Timing = {
    ...DEFAULT_TIMING,
    ttlMs: get('ttl'),
    blockTimeMs: get('block-time'),
    nodeTimeoutMs: cluster.nodeTimeoutMs,
  };
  timing.pollMs = Math.min(DEFAULT_TIMING.pollMs, Math.max(50, timing.ttlMs / 4));
  timing.pollJitterMs = Math.min(DEFAULT_TIMING.pollJitterMs, timing.pollMs / 2);
  timing.retryMs = Math.min(DEFAULT_TIMING.retryMs, Math.max(20, timing.ttlMs / 10));
  timing.retryJitterMs = Math.min(DEFAULT_TIMING.retryJitterMs, timing.retryMs / 2);
  if (timing.blockTimeMs < 1)
    throw bad(
      'BAD_BLOCK_TIME',
      '--block-time must be at least 1ms',
      'each block renews the lease, and without a pause between blocks the nodes would be saturated',
    );
  checkTiming(timing);
  const agreed = readGivenAgreedSettings('run', sources, producer);
  const retention = {
    retainBlocks: get('retain-blocks'),
    retainBytes: get('retain-bytes'),
  };
  if (retention.retainBlocks < 2)
    throw bad(
      'BAD_RETENTION',
      '--retain-blocks must be at least 2',
      'the newest block and its parent must always remain on the nodes',
    );
  const http = get('http');
  const files = await HttpFiles.open(
    {
      tokens: get('http-token-file'),
      certificate: get('http-cert'),
      key: get('http-key'),
      authority: get('http-ca'),
      clientAuthority: get('http-client-ca'),
    },
    secretFiles,
  );
  const listen = http === '' ? null : parseListen(http);
  const admin = get('admin') === '' ? null : parseListen(get('admin'), '--admin');
  // Checked again before binding. It is checked here so that a bad address is reported before the nodes are asked.
  const admission = admissionOf(sources);
  if (listen) checkHttpAccess(listen, admission, cluster);
  if (admin) checkListen(admin, admission, '--admin');
  const lanes = get('lanes');
  if (lanes !== '') runPattern(lanes);
  const identity = runIdentity(sources);
  const keepText = get('keep');
  // An ambiguous retention deletes nothing. data-checks.ts refuses or reports it.
  const ambiguous = findAmbiguousRetentions(sources);
  const keep = keepText === undefined || ambiguous.keep ? undefined : parseBound(keepText, '--keep');
  const peers = get('peer');
  for (const peer of peers) {
    const problem = baseUrlProblem(peer);
    if (problem !== undefined)
      throw bad('PEER_URL', `--peer: ${problem}`, 'a peer is the HTTP address of a sequencer, http://HOST:PORT');
  }
  const backup = backupOf(get('backup'), get('backup-every'), ambiguous.backupKeep ? 'all' : get('backup-keep'));
  const intended = intendedOf(sources.flags['intended'] as string | undefined);
  if (backup && intended.includes('backup-loss')) backup.acceptsLoss = true;
  return {
    ...identity,
    lanes,
    group: groupOf(get('group')),
    timing,
    retention,
    uncopied: { capBytes: get('retain-uncopied'), requiresSecondDisk: !get('accept-single-copy') },
    keep,
    exec,
    backup,
    snapshotEvery: get('snapshot-every'),
    trustsState: sources.flags['trust-state'] === true,
    peers,
    version,
    pid: process.pid,
    eager: isEager({
      eager: get('eager'),
      hasBlockTime: setting(sources, 'block-time').origin !== 'default',
      hasExecProducer: exec !== null && !exec.applies,
    }),
    maxQueueMs: get('max-queue-time'),
    maxAckMs: get('max-apply-time'),
    rests: get('rest') || lanes !== '',
    restsInDefaultLane: get('rest'),
    producer: agreed.producer.value,
    chosen: chosenSettings(agreed),
    repeatsNodes: sources.lastStart !== undefined && !sources.flags['node'] && !sources.flags['context'],
    priority: get('priority'),
    capacity: capacityOf(get('capacity')),
    drainTimeoutMs: get('drain-timeout'),
    ...bootstrapSettings({ bootstrap: get('bootstrap'), bootstrapWith: get('bootstrap-with') }, cluster),
    allowsOpenNodes: get('allow-open-nodes'),
    adoptProducer: get('adopt-producer'),
    seeksNodes: !get('listed-addresses'),
    readmit: !get('no-readmit'),
    listen,
    advertise: checkAdvertised(get('advertise')),
    admin,
    allowsAnonymous: admission.allowsAnonymous,
    files,
    agreed,
    warnings,
    description: describeStart(sources, cluster, exec),
    intended,
    logLevel: logLevelOf(sources),
    secrets: files.tokens === undefined ? [] : files.tokens.current().map((one) => one.token),
  };
}

/** Throws SeqError 78 if `--http` would serve anonymous callers who could not reach the nodes themselves. */
export function checkHttpAccess(listen: Listen, admission: Admission, cluster: Pick<ClusterSettings, 'nodes'>): void {
  checkListen(listen, admission);
  if (hasNodeCredentials(cluster)) requireAuthentication(listen, admission);
}

export function admissionOf(sources: Sources): Admission {
  return {
    hasTokens: setting(sources, 'http-token-file').value !== '',
    hasClientCa: setting(sources, 'http-client-ca').value !== '',
    allowsAnonymous: setting(sources, 'http-anonymous').value,
  };
}

/** The settings that a start report needs. They can be read although other settings are wrong. */
export type RunIdentity = Pick<
  RunSettings,
  'id' | 'hostname' | 'lanes' | 'storeDir' | 'formerStores' | 'defaultStores'
>;

export function runIdentity(sources: Sources): RunIdentity {
  const id = idOf(setting(sources, 'id').value ?? hostname());
  const store = setting(sources, 'store').value;
  const lanes = setting(sources, 'lanes').value ?? '';
  const root = (): string => join(stateHome(sources.env), 'seq', 'run');
  const defaultStores = (): DefaultStore[] => (store !== '' ? [] : storesBelow(root(), id));
  return {
    id,
    hostname: hostname(),
    lanes,
    storeDir: (clusterId, lane) =>
      store !== '' ? store : defaultStoreDir({ root: root(), id, pattern: lanes }, clusterId, lane),
    formerStores: () => defaultStores().flatMap(({ dir }) => (basename(dir) === id ? dir : [])),
    defaultStores,
  };
}

type BootstrapSettings = Pick<StartSettings, 'bootstrap' | 'bootstrapWith'>;

function bootstrapSettings(given: BootstrapSettings, { pinned }: ClusterSettings): BootstrapSettings {
  const bootstrapWith = given.bootstrapWith.map(idOf).sort();
  // A pinned cluster exists already.
  return pinned === undefined ? { ...given, bootstrapWith } : { bootstrap: false, bootstrapWith: [] };
}

function backupOf(target: string, everyMs: number, keep: string | undefined): BackupSettings | null {
  if (everyMs < 1000) throw usageError('--backup-every must be at least 1s, because each backup run writes a file', []);
  const keepMs = keep === undefined ? undefined : asAge(keep, '--backup-keep');
  return target === '' ? null : { target: checkTarget(target), everyMs, keepMs };
}

function storesBelow(place: string, ownId: string): DefaultStore[] {
  const directoriesIn = (dir: string): string[] =>
    (readIfExists(() => readdirSync(dir, { withFileTypes: true })) ?? []).flatMap((one) =>
      one.isFile() ? [] : one.name,
    );
  const idsIn = (dir: string): string[] => {
    try {
      return directoriesIn(dir);
    } catch {
      // This sequencer's store may be there. Whoever needs it reports the error.
      return [ownId];
    }
  };
  try {
    return directoriesIn(place).flatMap((name) => {
      const [cluster = '', ...lane] = name.split('-');
      return idsIn(join(place, name)).map((id) => ({ dir: join(place, name, id), cluster, lane: lane.join('-') }));
    });
  } catch (cause) {
    throw new SeqError({
      code: 'STORE_UNREADABLE',
      message: `the stores in ${place} cannot be listed`,
      why: (cause as Error).message,
      changed: 'nothing',
      cause,
      next: [advice(`check the permissions and the disk of ${place}, or specify the store with --store`)],
    });
  }
}

function execOf(producer: string, applies: boolean, child: string[] | null): RunSettings['exec'] {
  const ways = [
    advice('use --producer exec -- CMD …'),
    advice('or, to apply the items of each block in a state machine: --apply -- CMD …'),
  ];
  if (!applies && producer === 'batch' && child) throw usageError('--producer batch takes no command', ways);
  if (!applies && producer !== 'exec') return null;
  const [command, ...args] = child ?? [];
  const flag = applies ? '--apply' : '--producer exec';
  if (command === undefined)
    throw usageError(`${flag} needs a command after --`, [
      { ...seq('run', applies ? { apply: true } : { producer }), child: [blank('CMD …')] },
    ]);
  return { command, args, applies };
}

/** Without this check, the error of the spawn would blame the command. */
function requireDirectory(cwd: string): string {
  if (mayExist(cwd)) return cwd;
  throw new SeqError({
    code: 'NO_LAST_START',
    message: `the child's working directory ${cwd} no longer exists`,
    why: 'its command may name files relative to that directory',
    changed: 'nothing',
    next: [advice("give the child's command again after --; it then runs in the current directory")],
  });
}

/** Checked where it is used, so that a bad level in the config file stops no other command. */
export function logLevelOf(sources: Sources): LogLevel {
  const { value, from } = setting(sources, 'log-level');
  return asChoice(LOG_LEVELS)(value.toLowerCase(), `the log level (from ${from})`);
}

function unusedPinWarnings({ env, lastStart }: Sources, { pinned, nodesFrom }: ClusterSettings): string[] {
  if (!env['SEQ_CLUSTER_ID'] || lastStart || pinned !== undefined) return [];
  return [`SEQ_CLUSTER_ID is ignored, because it pins only the nodes of SEQ_NODE, and these come from ${nodesFrom}`];
}

/** `apply` is accepted for `child`, because that is the flag which an operator has dropped. */
function intendedOf(text = ''): string[] {
  const names = asList(text).map((name) => name.replace(/^--/, ''));
  const unknown = names.find(
    (name) => !['child', 'backup-loss'].includes(name) && !REMEMBERED_SETTINGS.includes(name as SettingName),
  );
  if (unknown !== undefined)
    throw usageError(`--intended: '${unknown.slice(0, 80)}' is not a setting of seq run`, [
      advice('name the flag that was dropped or changed, such as backup, http or group, or name child'),
    ]);
  return names.flatMap((name) => (name === 'apply' || name === 'child' ? ['apply', 'child'] : name));
}

export function groupOf(name: string): string | undefined {
  if (name === '') return undefined;
  if (isValidNewName(name)) return name;
  throw usageError(`'${name.slice(0, 80)}' is not a valid group name`, [
    advice(`use a name that has ${NEW_NAME_RULE}`),
  ]);
}

function capacityOf(capacity: number): number {
  if (capacity >= 1) return capacity;
  throw usageError('--capacity must be at least 1', [
    advice(
      'to keep this process as a standby that normally leads no lanes, give it a higher --priority number instead',
    ),
  ]);
}

function idOf(text: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(text)) return text;
  throw bad(
    'BAD_ID',
    `${JSON.stringify(text)} is not a valid sequencer id`,
    'an id is 1 to 64 letters, digits, dots, dashes or underscores, because it appears in lock values, keys and logs',
  );
}

function bad(code: ErrorCode, message: string, why: string): SeqError {
  return new SeqError({
    code,
    exit: EXIT.config,
    message,
    why,
    changed: 'nothing',
    next: [seq('run', { help: true })],
  });
}
