// The files from which `seq submit --resume` goes on. A file's name comes from cluster, lane, path and flags. It says
// how far the run got, and under which keys. A file of a newer version is neither read nor overwritten.
import { createHash } from 'node:crypto';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeFolder } from '../base/home.js';
import { replaceFile } from '../base/replace-file.js';
import { parseObject } from '../net/http-answer.js';
import { UNKNOWN_LAST_ITEM, type Attempt } from './attempts.js';
import type { Checkpoint } from './checkpoint.js';

const MAX_DISPOSABLE_STATES = 100;

/** What tells one submission from another. `keyPrefix` is the one that was given. */
export interface Run {
  cluster: string;
  lane: string;
  path: string;
  keyPrefix: string | undefined;
  binary: boolean;
  text: boolean;
}

export interface ResumeState extends Checkpoint {
  version: 1;
  cluster: string;
  lane: string;
  path: string;
  keyPrefix: string;
  binary: boolean;
  /** The key prefix was made from this many bytes: the file when the first run began. Older state files lack it. */
  size?: number | null;
  /**
   * The attempts that may have committed items after the checkpoint. If the file does not have the field,
   * `readState` assumes one at the time when the file was written.
   */
  unconfirmed: readonly Attempt[];
  /** Digests of the first items that were committed. */
  sample?: readonly string[];
  /** The application refused some of the items that the checkpoint counts. */
  hasRefusals?: boolean;
  /** The run had random keys and did not fail, so the state only serves to recognise its input. */
  isDisposable?: boolean;
}

/** With neither `state` nor `problem`, there is no such file. */
export interface StateFile {
  path: string;
  state?: ResumeState;
  problem?: 'newer' | 'damaged';
  writtenAtMs?: number;
  /** The input and the chain that the file is about, where that can be read. */
  names?: Pick<Run, 'cluster' | 'lane' | 'path'>;
}

/** `stateHome` is $XDG_STATE_HOME or its default. */
export function statePath(stateHome: string, run: Run): string {
  const name = createHash('sha256')
    .update(
      JSON.stringify([run.cluster, run.lane, run.path, run.keyPrefix ?? '', run.binary, ...(run.text ? ['text'] : [])]),
    )
    .digest('hex')
    .slice(0, 32);
  return join(stateHome, 'seq', 'submit', `${name}.json`);
}

export async function readState(path: string): Promise<StateFile> {
  let fields: Record<string, unknown> | undefined;
  let writtenAtMs: number;
  try {
    writtenAtMs = Math.floor((await stat(path)).mtimeMs);
    fields = parseObject(await readFile(path, 'utf8'));
  } catch (error) {
    const { code } = error as { code?: string };
    return code === 'ENOENT' || code === 'ENOTDIR' ? { path } : { path, problem: 'damaged' };
  }
  const { version, cluster, lane, path: input } = fields ?? {};
  const isNamed = typeof cluster === 'string' && typeof lane === 'string' && typeof input === 'string';
  const file = isNamed ? { path, names: { cluster, lane, path: input } } : { path };
  if (typeof version === 'number' && version > 1) return { ...file, problem: 'newer' };
  if (!fields || !isSound(fields)) return { ...file, problem: 'damaged' };
  const unconfirmed = [{ lastItem: UNKNOWN_LAST_ITEM, sentAtWallMs: writtenAtMs }];
  return { ...file, writtenAtMs, state: { unconfirmed, ...fields } as unknown as ResumeState };
}

export async function readStates(folder: string): Promise<StateFile[]> {
  const names = await readdir(folder).catch(() => []);
  const files: StateFile[] = [];
  for (const name of names) if (name.endsWith('.json')) files.push(await readState(join(folder, name)));
  return files;
}

/** Each pipe has a state file of its own, so only the newest are kept. One that cannot be deleted does no harm. */
export async function pruneStates(files: readonly StateFile[]): Promise<void> {
  const disposable = files.filter(({ state }) => state?.isDisposable);
  disposable.sort((a, b) => b.writtenAtMs! - a.writtenAtMs!);
  await Promise.allSettled(disposable.slice(MAX_DISPOSABLE_STATES).map(({ path }) => rm(path)));
}

function isSound({
  version,
  items,
  bytes,
  keyPrefix,
  sha256,
  unconfirmed = [],
  sample = [],
}: Record<string, unknown>): boolean {
  const isCount = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
  const isDigest = typeof sha256 === 'string' && /^[0-9a-f]{64}$/.test(sha256);
  const isAttempt = (one: Partial<Attempt> | null): boolean => isCount(one?.lastItem) && isCount(one?.sentAtWallMs);
  if (!Array.isArray(sample) || !Array.isArray(unconfirmed) || !unconfirmed.every(isAttempt)) return false;
  return version === 1 && isCount(items) && isCount(bytes) && typeof keyPrefix === 'string' && isDigest;
}

export async function prepareState(path: string): Promise<void> {
  makeFolder(dirname(path), 0o700);
}

/**
 * Writes the whole file or nothing. It is synchronous: when the process ends a moment later, the file still has
 * everything that was acknowledged.
 */
export function writeState(path: string, state: ResumeState): void {
  replaceFile(path, `${JSON.stringify(state)}\n`, { mode: 0o600, flush: false });
}
