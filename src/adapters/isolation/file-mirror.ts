// Copies of the secret files that requests depend on, so that no request touches their file system. The copies are
// refreshed every second, and immediately when the kernel reports a change.
import { watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import { pause } from '../../core/base/pause.js';
import { systemClock } from '../../core/base/system-clock.js';
import { SeqError } from '../../core/errors/errors.js';
import { advice } from '../../core/errors/steps.js';
import type { SecretFiles } from '../../core/ports/secret-files.js';
import { NoResponse, NotStarted } from './io-process.js';
import type { FileState, SystemCalls } from './system-calls.js';

const POLL_MS = 1000;
/** How long requests wait for the content of a file that is known to have changed. */
const CHANGE_WAIT_MS = 250;

interface Copy {
  /** The outcome of the last read that had one. */
  content: Buffer | Error;
  /** Counts the changes of the file. */
  revision: number;
  /** The version on the disk that `content` has. Undefined forces a read. */
  version?: string | undefined;
  realPath?: string | undefined;
  /** The only read of this file that is running. */
  reading?: Promise<void> | undefined;
  /** The file may have changed since that read began. */
  isDirty?: boolean;
  /** The last read had no outcome. */
  noResponse?: NoResponse | undefined;
  /** Set while requests wait for a change, and kept until it is read, so that a hung file delays them only once. */
  awaitedUntil?: number | undefined;
}

export class FileMirror implements SecretFiles {
  private readonly copies = new Map<string, Copy>();

  constructor(private readonly readSecret: SystemCalls['readSecret']) {}

  async open(paths: readonly string[]): Promise<void> {
    await Promise.all(
      [...new Set(paths)].map(async (path) => {
        const copy: Copy = { content: new Error('the file has not been read'), revision: 0 };
        this.copies.set(path, copy);
        await this.update(path, copy);
        if (copy.noResponse) copy.content = copy.noResponse;
        this.watch(path, copy);
        setInterval(() => void this.update(path, copy), POLL_MS).unref();
      }),
    );
  }

  version(path: string): string {
    return String(this.copies.get(path)!.revision);
  }

  size(path: string): number {
    return this.read(path).length;
  }

  read(path: string): Buffer {
    const { content } = this.copies.get(path)!;
    if (content instanceof Error) throw content;
    return content;
  }

  async refresh(): Promise<Error[]> {
    await Promise.all([...this.copies].map(([path, copy]) => this.reread(path, copy)));
    return [...this.copies].flatMap(([path, { noResponse }]) => (noResponse ? unreadable(path, noResponse) : []));
  }

  pendingChange(path: string): Promise<void> | undefined {
    const { awaitedUntil, reading } = this.copies.get(path)!;
    if (awaitedUntil === undefined || reading === undefined || awaitedUntil <= systemClock.now()) return undefined;
    return Promise.race([reading, pause(systemClock, awaitedUntil - systemClock.now())]);
  }

  /** Adding a watch blocks on a hung mount, so it happens only once, directly after the first read. */
  private watch(path: string, copy: Copy): void {
    if (copy.realPath === undefined) return;
    const names = [basename(path), basename(copy.realPath)];
    const onEvent = (_type: string, name: string | null): void => {
      // Kubernetes replaces the link `..data`, through which all files of a secret lead.
      if (name !== null && !names.includes(name) && name !== '..data') return;
      copy.awaitedUntil ??= systemClock.now() + CHANGE_WAIT_MS;
      void this.reread(path, copy);
    };
    // A file that is mounted by itself causes no events in its folder.
    for (const watched of new Set([dirname(path), dirname(copy.realPath), path])) {
      try {
        watch(watched, { persistent: false }, onEvent).on('error', () => undefined);
      } catch {
        // The limit of watches is reached, or the folder is unreadable. The poll finds the change.
      }
    }
  }

  /** Two writes within one tick of the file system's clock may leave the same version. */
  private reread(path: string, copy: Copy): Promise<void> {
    copy.isDirty = true;
    return this.update(path, copy);
  }

  private update(path: string, copy: Copy): Promise<void> {
    const readUntilClean = async (): Promise<void> => {
      do {
        const known = copy.isDirty ? undefined : copy.version;
        copy.isDirty = false;
        adopt(copy, await this.readSecret(path, known).catch((error: Error) => error));
      } while (copy.isDirty && !copy.noResponse);
      copy.reading = undefined;
      if (!copy.noResponse) copy.awaitedUntil = undefined;
    };
    return (copy.reading ??= readUntilClean());
  }
}

function unreadable(path: string, error: NoResponse): SeqError {
  const toCheck =
    error instanceof NotStarted
      ? "the sequencer's limits of tasks, memory and open files"
      : 'the file system that holds the file';
  return new SeqError({
    code: 'SECRET_UNREADABLE',
    message: `${path} cannot be read`,
    why: error.message,
    changed: 'nothing',
    next: [advice(`check ${toCheck}`)],
  });
}

function adopt(copy: Copy, outcome: FileState | Error): void {
  copy.noResponse = outcome instanceof NoResponse ? outcome : undefined;
  if (copy.noResponse) return;
  const before = copy.content;
  if (outcome instanceof Error) {
    copy.version = undefined;
    copy.content = outcome;
    if (!(before instanceof Error && before.message === outcome.message)) copy.revision += 1;
  } else if (outcome.bytes !== undefined) {
    // Operators touch a file to cause a reload, so a new version with the same bytes counts too.
    if (outcome.version !== copy.version || before instanceof Error || !before.equals(outcome.bytes))
      copy.revision += 1;
    copy.version = outcome.version;
    copy.realPath = outcome.realPath;
    copy.content = outcome.bytes;
  }
}
