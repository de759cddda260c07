// Everything outside the store and the nodes that `seq run` waits for (docs/GUARANTEES.md, "Optional parts"). Each
// kind of part has an I/O process of its own, and every call is timed, so that the heartbeat can name a part.
import { write } from 'node:fs';
import { isIP } from 'node:net';
import { targetFailed, type BackupTarget } from '../../core/backup/target.js';
import { recentTaskShortage } from '../../core/base/task-limit.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import type { HostFacts } from '../../core/format/heartbeat/presence.js';
import type { CertificateSource } from '../../core/net/certificates.js';
import type { LookUp } from '../../core/net/resolver.js';
import type { PeerPort } from '../../core/ports/peer-port.js';
import type { SecretFiles } from '../../core/ports/secret-files.js';
import { snapshotDisk, type SnapshotDisk } from '../snapshot/disk.js';
import type { BackupCalls } from './backup-calls.js';
import { FileMirror } from './file-mirror.js';
import { isNodeReplaced, isSeqReplaced } from './installation.js';
import { IoProcess, NoResponse, NotStarted } from './io-process.js';
import type { Service } from './messages.js';
import { PartHealth, TICK_MS, type CallTraits, type EndCall } from './part-health.js';
import { systemCalls, type SystemCalls } from './system-calls.js';

const INSTALLATION_CHECK_MS = 2000;
const FILE_TIMEOUT_MS = 10_000;
/** Above the retries of a resolver, and the time for one file of a bucket on a slow link. */
const NETWORK_TIMEOUT_MS = 120_000;
/** These take as long as a snapshot is large, so they have no timeout. */
const BULK_CALLS: readonly string[] = [
  'sync',
  'describeFile',
  'listTree',
  'removeTree',
] satisfies (keyof SnapshotDisk)[];
const BULK_EXPECTED_MS = 60_000;
/** Such a path means another file in another process. It is a pipe from the shell, or a file that is open already. */
const OWN_DESCRIPTOR = /^\/(dev\/(fd\/|stdin$)|proc\/self\/)/;

interface CallOptions extends CallTraits {
  process: IoProcess;
  service: Service;
  /** Its name in `seq status`. */
  part: string;
  timeoutMs?: number | undefined;
  /** The code of an error that is a normal outcome. */
  normalCode?: string;
}

export class OptionalParts {
  private readonly health = new PartHealth();
  /**
   * A file or name that hangs must leave threads for the others of its kind, but every thread counts against the limit
   * of tasks (docs/OPERATING.md, "Processes and tasks"). Lookups may use only half of a pool, rounded up.
   */
  private readonly processes = {
    secrets: new IoProcess('secrets', 6),
    names: new IoProcess('names', 7),
    snapshots: new IoProcess('snapshots', 4),
    backup: new IoProcess('backup', 4),
    log: new IoProcess('log', 1, 'inherit'),
  };
  private writesOwnLog = false;
  private lastListing = 0;

  /** The files of the HTTP server. */
  readonly secretFiles: SecretFiles = new FileMirror((path, version) => this.readSecret(path, version));

  /** Keeps the facts about the parts up to date. Returns a function that stops it. */
  report(facts: HostFacts): () => void {
    const timer = setInterval(() => Object.assign(facts, this.health.tick()), TICK_MS).unref();
    let check: Promise<void> | undefined;
    const checkHost = async (): Promise<void> => {
      facts.taskShortage = recentTaskShortage();
      facts.replacedProgram = await this.findReplacedProgram();
      check = undefined;
    };
    const hostTimer = setInterval(() => void (check ??= checkHost()), INSTALLATION_CHECK_MS).unref();
    return () => [timer, hostTimer].forEach(clearInterval);
  }

  readonly readSecretBytes = async (path: string): Promise<Buffer> => (await this.readSecret(path)).bytes!;

  readonly lookUp: LookUp = async (host) => {
    const family = isIP(host);
    if (family !== 0) return [{ address: host, family }];
    return this.remote<SystemCalls>({
      process: this.processes.names,
      service: 'system',
      part: `the DNS lookup of ${host}`,
      hasFallback: true,
      timeoutMs: NETWORK_TIMEOUT_MS,
    })('lookUp', host);
  };

  /** For a log on stdout. A write has no timeout, because the log drops lines while it waits. */
  readonly logOutput = {
    openFile: (): SystemCalls['writeStdout'] => {
      this.processes.log.start();
      return (bytes) => this.writeLog(bytes);
    },
    beginWrite: (): ((error?: NodeJS.ErrnoException | null) => void) => {
      const end = this.health.begin('the log');
      return (error) => end(error ? describeFailure(error) : undefined);
    },
  };

  snapshotDisk(): SnapshotDisk {
    const part = 'the snapshot folder';
    const calls = (Object.keys(snapshotDisk) as (keyof SnapshotDisk)[]).map((method) => {
      const limits = BULK_CALLS.includes(method) ? { expectedMs: BULK_EXPECTED_MS } : { timeoutMs: FILE_TIMEOUT_MS };
      const options = { process: this.processes.snapshots, part, normalCode: 'ENOENT', ...limits };
      const call = (...args: unknown[]): Promise<unknown> =>
        this.call({ ...options, service: 'snapshots' }, method, args).catch(async (error: unknown) => {
          throw error instanceof NoResponse ? await this.withHostCause(snapshotsUnavailable(error), error) : error;
        });
      return [method, call];
    });
    return Object.fromEntries(calls) as SnapshotDisk;
  }

  /** For reading only. The process of `seq backup create` writes. */
  backupTarget(name: string): BackupTarget {
    const options = { process: this.processes.backup, service: 'backup' } as const;
    const call = this.remote<BackupCalls>({ ...options, part: 'the backup', timeoutMs: NETWORK_TIMEOUT_MS });
    const failed = async (error: unknown): Promise<never> => {
      throw await this.withHostCause(error instanceof SeqError ? error : targetFailed(name, 'read', error), error);
    };
    const readOnly = (): Promise<never> => Promise.reject(new Error('a sequencer does not write to its backup'));
    const newListing = (): number => ++this.lastListing;
    return {
      name,
      atOnce: 8,
      read: (file) => call('read', name, file).catch(failed),
      async *list(...start) {
        const id = newListing();
        try {
          let page = await call('listPage', name, id, start).catch(failed);
          yield* page.files;
          while (!page.isLast) {
            page = await call('listPage', name, id).catch(failed);
            yield* page.files;
          }
        } finally {
          options.process.call({ service: 'backup', method: 'closeListing', args: [id] }).catch(() => undefined);
        }
      },
      write: readOnly,
      remove: readOnly,
      close: () => undefined,
    };
  }

  /** It reads the AWS profile. Only for an https endpoint, it also reads the CA bundle and connects. */
  s3Certificates(): Promise<CertificateSource[]> {
    const options = { process: this.processes.backup, part: 'the check of the S3 settings' };
    return this.remote<BackupCalls>({ ...options, service: 'backup', timeoutMs: NETWORK_TIMEOUT_MS })('s3Certificates');
  }

  /** Calls to peers use sockets and have timeouts, so they only need to be timed. */
  timedPeers(peers: PeerPort): PeerPort {
    const timed = <T>(url: string, call: Promise<T>): Promise<T> =>
      this.timed(this.health.begin(`the peer ${url}`), call, ({ code }) => code === 'PEER_UNREACHABLE');
    return {
      ...peers,
      lowestHeights: (url, signal) =>
        this.timed(this.health.begin(`the peer ${url}`), peers.lowestHeights(url, signal), () => !signal.aborted),
      async *blocks(url, ...range) {
        const blocks = peers.blocks(url, ...range);
        try {
          for (let next = await timed(url, blocks.next()); !next.done; next = await timed(url, blocks.next()))
            yield next.value;
        } finally {
          await blocks.return(undefined);
        }
      },
    };
  }

  /** A log whose process cannot start is written by a thread of this process, because it would be lost otherwise. */
  private async writeLog(bytes: Buffer): Promise<number> {
    if (this.writesOwnLog) return systemCalls.writeStdout(bytes);
    try {
      return (await this.processes.log.call({ service: 'system', method: 'writeStdout', args: [bytes] })) as number;
    } catch (error) {
      if (!(error instanceof NotStarted)) throw error;
      this.writesOwnLog = true;
      const warning = `warning: the sequencer writes its log itself until it is restarted, because ${error.message}\n`;
      // Like the log, stderr may be a file that blocks.
      write(2, warning, () => undefined);
      return systemCalls.writeStdout(bytes);
    }
  }

  /** Another Node.js matters only where the running one cannot be started again. */
  private async findReplacedProgram(): Promise<string | undefined> {
    if (await isSeqReplaced()) return 'seq';
    return Object.values(this.processes).some((one) => one.cannotStart) && isNodeReplaced() ? 'Node.js' : undefined;
  }

  /** Replaces the advice about a disk or a bucket if the call did not get that far. */
  private async withHostCause(error: SeqError, cause: unknown): Promise<SeqError> {
    const isLoadFailure =
      cause instanceof NotStarted || (cause as NodeJS.ErrnoException).code === 'ERR_MODULE_NOT_FOUND';
    if (!isLoadFailure) return error;
    const replaced = await this.findReplacedProgram();
    const step = replaced
      ? `restart the sequencer, because ${replaced} was replaced while it ran`
      : "check the sequencer's limits of tasks, memory and open files, then try again";
    const { code, exit, message, why, changed, retryable } = error;
    return new SeqError({ code, exit, message, why, changed, retryable, next: [advice(step)], cause });
  }

  private readSecret(path: string, version?: string): ReturnType<SystemCalls['readSecret']> {
    if (OWN_DESCRIPTOR.test(path)) return systemCalls.readSecret(path, version);
    const options = { process: this.processes.secrets, part: `the file ${path}`, timeoutMs: FILE_TIMEOUT_MS };
    return this.remote<SystemCalls>({ ...options, service: 'system' })('readSecret', path, version);
  }

  private remote<Calls extends Record<keyof Calls, (...args: never[]) => Promise<unknown>>>(options: CallOptions) {
    return <Method extends keyof Calls & string>(method: Method, ...args: Parameters<Calls[Method]>) =>
      this.call(options, method, args) as ReturnType<Calls[Method]>;
  }

  private call(options: CallOptions, method: string, args: unknown[]): Promise<unknown> {
    const { process, service, part, timeoutMs, normalCode } = options;
    const isFailure = ({ code }: NodeJS.ErrnoException): boolean => code === undefined || code !== normalCode;
    const end = this.health.begin(part, options);
    return this.timed(end, process.call({ service, method, args }, timeoutMs), isFailure);
  }

  private async timed<T>(
    end: EndCall,
    call: Promise<T>,
    isFailure: (error: NodeJS.ErrnoException) => boolean,
  ): Promise<T> {
    try {
      const value = await call;
      end();
      return value;
    } catch (thrown) {
      const error = thrown as NodeJS.ErrnoException;
      end(isFailure(error) ? describeFailure(error) : undefined);
      throw error;
    }
  }
}

/** NoResponse has the code of a timeout even if the I/O process has ended. */
function describeFailure(error: NodeJS.ErrnoException): string {
  return error instanceof NoResponse ? error.message : (error.code ?? error.message);
}

function snapshotsUnavailable(cause: NoResponse): SeqError {
  return new SeqError({
    code: 'SNAPSHOT_FAILED',
    message: 'the snapshot folder is not available',
    why: cause.message,
    changed: 'unknown',
    next: [advice("check the disk of the store's snapshots folder, then try again")],
    retryable: true,
    cause,
  });
}
