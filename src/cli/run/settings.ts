// All settings of `seq run`, checked before anything is opened: flags, SEQ_*, context and config file, in that order.
import { DEFAULT_LANE } from '../../core/base/default-lane.js';
import { advice, blank, seq } from '../../core/base/steps.js';
import type { ErrorCode } from '../../core/base/error-codes.js';
import { existsSync, readdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { checkTiming, DEFAULT_LIMITS, DEFAULT_TIMING, type Timing } from '../../core/base/config.js';
import { EXIT, SeqError } from '../../core/base/errors.js';
import { stateHome } from '../../core/base/home.js';
import type { SnapshotEvery } from '../../core/base/snapshots.js';
import { chosenSettings } from '../../core/host/start/agreed-settings.js';
import type { StartSettings } from '../../core/host/start/ports.js';
import { targetOf } from '../../core/base/http-call.js';
import type { LogLevel } from '../../core/adapters/log/log.js';
import { lanePattern } from '../../core/fleet/pattern.js';
import { HttpFiles } from '../../core/adapters/serve/http-files.js';
import { checkListen, parseListen, type Listen } from '../../core/adapters/serve/listen.js';
import { checkAdvertised } from '../../core/adapters/serve/advertised-url.js';
import { agreedGiven } from './agreed-given.js';
import { checkTarget } from '../support/backup-target.js';
import { usageError } from '../support/failure.js';
import { parseBound } from '../support/units.js';
import {
  asBound,
  asAge,
  asCount,
  asDuration,
  asList,
  asSize,
  asSnapshotEvery,
  asSwitch,
  asText,
  setting,
  type Sources,
} from '../config/settings.js';
import type { ClusterSettings } from '../cluster/settings.js';

const BACKUP_EVERY_MS = 60_000;
const SNAPSHOT_EVERY: SnapshotEvery = { blocks: 100_000, ms: 3_600_000 };

export interface BackupSettings {
  target: string;
  everyMs: number;
  /** Of `--backup-keep`. Infinity: files are only merged. Undefined: nothing is removed. */
  keepMs?: number | undefined;
}

export interface RunSettings extends StartSettings {
  listen: Listen | null;
  /** The address for other sequencers. '' to find one. */
  advertise: string;
  /** Where health and metrics alone are answered. */
  admin: Listen | null;
  /** Tokens, certificate and authority. They may change while it runs. */
  files: HttpFiles;
  /** The child. `applies`: it only applies the items of batches (--apply). Otherwise it makes the blocks. */
  exec: { command: string; args: string[]; applies: boolean } | null;
  backup: BackupSettings | null;
  snapshotEvery: SnapshotEvery;
  logLevel: LogLevel;
  /** Values that no line may show. */
  secrets: string[];
}

export const SEQUENCER_LOG_LEVELS = [
  'trace',
  'debug',
  'info',
  'warn',
  'error',
  'fatal',
  'silent',
] as const satisfies readonly LogLevel[];

export async function runSettings(
  sources: Sources,
  cluster: ClusterSettings,
  rest: string[],
  child: string[] | null,
  version: string,
): Promise<RunSettings> {
  const get = <T>(flag: string, parse: (text: string, what: string) => T, fallback: T): T =>
    setting(sources, flag, parse, fallback).value;
  if (rest.length > 0)
    throw usageError(`unexpected argument ${rest[0]}`, [
      advice("a producer's command goes after --: seq run --producer exec -- CMD …"),
      advice('so does that of a state machine: seq run --apply -- CMD …'),
    ]);
  const applies = get('apply', asSwitch, false);
  const producer = child && !applies ? 'exec' : 'batch';
  const exec = execOf(get('producer', asText, producer), applies, child);
  const timing: Timing = {
    ...DEFAULT_TIMING,
    ttlMs: get('ttl', asDuration, DEFAULT_TIMING.ttlMs),
    blockTimeMs: get('block-time', asDuration, DEFAULT_TIMING.blockTimeMs),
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
      'work is the heartbeat of the lease: blocks without a pause would be all the nodes do',
    );
  checkTiming(timing);
  const agreed = agreedGiven((flag, parse, fallback) => setting(sources, flag, parse, fallback), producer);
  const retention = {
    retainBlocks: get('retain-blocks', asCount, DEFAULT_LIMITS.retainBlocks),
    retainBytes: get('retain-bytes', asSize, DEFAULT_LIMITS.retainBytes),
  };
  if (retention.retainBlocks < 2)
    throw bad(
      'BAD_RETENTION',
      '--retain-blocks must be at least 2',
      'the newest block and the one it proves are always kept',
    );
  const http = get('http', asText, '');
  const files = new HttpFiles({
    tokens: get('http-token-file', asText, ''),
    certificate: get('http-cert', asText, ''),
    key: get('http-key', asText, ''),
    authority: get('http-ca', asText, ''),
    clientAuthority: get('http-client-ca', asText, ''),
  });
  const listen = http === '' ? null : parseListen(http);
  const admin = adminOf(get('admin', asText, ''), listen);
  // Checked again before binding. It is checked here so that a bad address is reported before the nodes are asked.
  const protection = { token: files.tokens !== undefined, tls: files.certificate !== undefined };
  if (listen) checkListen(listen, protection);
  if (admin) checkListen(admin, protection, '--admin');
  const bootstrap = get('bootstrap', asSwitch, false);
  const adoptNodes = get('adopt-nodes', asSwitch, false);
  const lanes = lanesOf(get('lanes', asText, ''), cluster, { bootstrap, adoptNodes });
  const id = idOf(get('id', asText, hostname()));
  const store = get('store', asText, '');
  const keep = get<string | undefined>('keep', asBound, undefined);
  const peers = get('peer', asList, [] as string[]);
  for (const peer of peers) {
    const target = targetOf(peer, '/v1/blocks');
    if (typeof target === 'string')
      throw bad('PEER_URL', `--peer: ${target}`, 'a peer is the HTTP address of a sequencer, http://HOST:PORT');
  }
  return {
    id,
    lanes,
    timing,
    retention,
    keep: keep === undefined ? undefined : parseBound(keep, '--keep'),
    exec,
    backup: backupOf(
      get('backup', asText, ''),
      get('backup-every', asDuration, BACKUP_EVERY_MS),
      get<number | undefined>('backup-keep', asAge, undefined),
    ),
    snapshotEvery: get('snapshot-every', asSnapshotEvery, SNAPSHOT_EVERY),
    trustsState: sources.flags['trust-state'] === true,
    peers,
    version,
    pid: process.pid,
    hostname: hostname(),
    eager: get('eager', asSwitch, false),
    rests: get('rest', asSwitch, false) || lanes !== '',
    producer: agreed.producer.value,
    chosen: chosenSettings(agreed),
    priority: get('priority', asCount, 0),
    capacity: capacityOf(get('capacity', asCount, 1)),
    drainTimeoutMs: get('drain-timeout', asDuration, 10_000),
    bootstrap,
    adoptNodes,
    adoptProducer: get('adopt-producer', asSwitch, false),
    seeksNodes: !get('listed-addresses', asSwitch, false),
    readmit: !get('no-readmit', asSwitch, false),
    listen,
    advertise: checkAdvertised(get('advertise', asText, '')),
    admin,
    files,
    agreed,
    storeDir: (clusterId, lane) =>
      store !== ''
        ? store
        : join(stateHome(sources.env), 'seq', 'run', lane === DEFAULT_LANE ? clusterId : `${clusterId}-${lane}`, id),
    formerStores: () => (store !== '' ? [] : storesBelow(join(stateHome(sources.env), 'seq', 'run'), id)),
    logLevel: get('log-level', asText, 'info') as LogLevel,
    secrets: files.tokens === undefined ? [] : files.tokens.current().map((one) => one.token),
  };
}

function backupOf(target: string, everyMs: number, keepMs: number | undefined): BackupSettings | null {
  if (everyMs < 1000) throw usageError('--backup-every must be at least 1s: each round writes a file', []);
  if (target === '' && keepMs !== undefined) throw usageError('--backup-keep needs --backup', []);
  return target === '' ? null : { target: checkTarget(target), everyMs, keepMs };
}

function storesBelow(place: string, id: string): string[] {
  try {
    return readdirSync(place)
      .map((cluster) => join(place, cluster, id))
      .filter((dir) => existsSync(dir));
  } catch {
    return []; // there is none
  }
}

function execOf(producer: string, applies: boolean, child: string[] | null): RunSettings['exec'] {
  const ways = [advice('use --producer exec -- CMD …'), advice('or, to apply the items of batches: --apply -- CMD …')];
  if (applies && producer === 'exec')
    throw usageError('--apply and --producer exec do not go together: a child of --apply makes no blocks', ways);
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

/** Throws for what does not go together with many lanes. */
function lanesOf(text: string, cluster: ClusterSettings, given: Record<'bootstrap' | 'adoptNodes', unknown>): string {
  if (text === '') return '';
  lanePattern(text);
  if (cluster.lane !== DEFAULT_LANE)
    throw usageError(`--lanes runs many lanes, and lane ${cluster.lane} is named as the only one`, [
      advice('leave out --lane (and the lane of the context)'),
    ]);
  if (given.bootstrap)
    throw usageError('--lanes and --bootstrap do not go together', [
      seq('cluster init'),
      seq('lane add', blank('LANE')),
    ]);
  if (given.adoptNodes)
    throw usageError('--lanes and --adopt-nodes do not go together', [
      seq('run', { 'adopt-nodes': true, lane: blank('LANE') }),
    ]);
  return text;
}

function capacityOf(capacity: number): number {
  if (capacity >= 1) return capacity;
  throw usageError('--capacity must be at least 1', [advice('a standby that gets no share has a higher --priority')]);
}

function idOf(text: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(text)) return text;
  throw bad(
    'BAD_ID',
    `${JSON.stringify(text)} cannot be the id of a sequencer`,
    'an id is 1 to 64 letters, digits, dots, dashes or underscores: it stands in owner tokens, keys and logs',
  );
}

function adminOf(text: string, listen: Listen | null): Listen | null {
  if (text === '') return null;
  if (listen !== null) return parseListen(text, '--admin');
  throw usageError('--admin needs --http', [
    advice('health and metrics are those of the HTTP server: add --http HOST:PORT'),
  ]);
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
