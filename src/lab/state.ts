// What does the lab record on disk, and who may change it now? One file, replaced whole; one lock, whose holder is an
// identifiable process. Invariants: a process is recorded before anything else happens to it. An interrupted write
// never leaves half a file. A lock whose holder has ended is taken over, so that a killed `up` blocks nobody.
import {
  closeSync,
  fsyncSync,
  linkSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { advice, seq } from '../core/errors/steps.js';
import { SeqError } from '../core/errors/errors.js';
import { USE_NEWER_RELEASE } from '../core/format/versions/newer.js';
import { makeFolder, stateHome } from '../core/base/home.js';
import type { LabSettings, Place } from './plan.js';
import { startTokenOf, stateOf, type ProcessIdentity } from './process-identity.js';
import { parseObject } from '../core/net/http-answer.js';

export interface ProcessRecord extends Place {
  /** Null until the process was started for the first time. */
  identity: ProcessIdentity | null;
}

export interface LabState {
  version: 1;
  settings: LabSettings;
  /** How far `up` came; the next `up` continues from there. */
  phase: 'starting' | 'bootstrapped' | 'committed';
  /** The lab was taken down and its data kept. The next `up` continues with it. */
  kept?: true;
  processes: ProcessRecord[];
}

/**
 * $XDG_STATE_HOME/seq/lab, by default ~/.local/state/seq/lab. A relative XDG_STATE_HOME is ignored, as the XDG
 * specification requires.
 */
export function labDirectory(env: NodeJS.ProcessEnv = process.env): string {
  return join(stateHome(env), 'seq', 'lab');
}

/** Null when there is no lab. Throws SeqError (65) when the file exists and is not a lab's state. */
export function readState(directory: string): LabState | null {
  let text: string;
  try {
    text = readFileSync(stateFile(directory), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  let version: unknown;
  try {
    const state = JSON.parse(text) as LabState;
    version = state.version;
    if (
      state.version === 1 &&
      typeof state.settings === 'object' &&
      state.settings !== null &&
      Array.isArray(state.processes) &&
      state.processes.every(isRecord)
    )
      return state;
  } catch {
    // Falls through to the error below.
  }
  if (typeof version === 'number' && version > 1)
    throw new SeqError({
      code: 'LAB_STATE_MALFORMED',
      message: `${stateFile(directory)} has version ${version}, and this release reads version 1`,
      why: 'this lab was created by a newer release',
      changed: 'nothing',
      next: [USE_NEWER_RELEASE],
    });
  throw new SeqError({
    code: 'LAB_STATE_MALFORMED',
    message: `${stateFile(directory)} is not a valid lab state file`,
    why: 'the file was edited or is damaged',
    changed: 'nothing',
    next: [advice(`stop the lab's processes by hand, then run: rm -r ${directory}`)],
  });
}

/** Throws SeqError (66) when there is no lab. */
export function openState(directory: string): LabState {
  const state = readState(directory);
  if (state !== null) return state;
  throw new SeqError({
    code: 'NO_LAB',
    message: 'there is no lab',
    why: `no lab state was found in ${directory}`,
    changed: 'nothing',
    next: [seq('lab up')],
  });
}

export function writeState(directory: string, state: LabState): void {
  makeFolder(directory, 0o700);
  const file = stateFile(directory);
  const temporary = `${file}.${process.pid}`;
  const handle = openSync(temporary, 'w', 0o600);
  try {
    writeSync(handle, `${JSON.stringify(state, null, 2)}\n`);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
  renameSync(temporary, file);
}

/** Runs `work` as the only process that changes this lab. Throws SeqError (75) while another one does. */
export async function withLabLock<T>(directory: string, work: () => Promise<T>): Promise<T> {
  const release = takeLock(directory);
  try {
    return await work();
  } finally {
    release();
  }
}

function takeLock(directory: string): () => void {
  // Beside the directory, not inside: `down` removes the directory.
  const lock = `${directory}.lock`;
  makeFolder(dirname(directory), 0o700);
  const mine = JSON.stringify({ pid: process.pid, startToken: startTokenOf(process.pid) ?? '' });
  const temporary = `${lock}.${process.pid}`;
  for (let attempt = 0; attempt < 5; attempt++) {
    const handle = openSync(temporary, 'w', 0o600);
    writeSync(handle, mine);
    closeSync(handle);
    try {
      // A link appears whole or not at all, so nobody can read a lock without its holder's name.
      linkSync(temporary, lock);
      return () => {
        if (readOrEmpty(lock) === mine) rmSync(lock, { force: true });
      };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    } finally {
      unlinkSync(temporary);
    }
    const held = readOrEmpty(lock);
    const holder = parseObject(held);
    if (isIdentity(holder) && stateOf(holder) !== 'dead') throw busy(holder);
    // Renames the stale lock aside. Of two processes that find it, one moves it. A process that moved a fresh lock
    // instead puts it back.
    const aside = `${temporary}.stale`;
    try {
      renameSync(lock, aside);
      if (readOrEmpty(aside) !== held) linkSync(aside, lock);
    } catch {
      // Another process was faster; read the lock again.
    }
    rmSync(aside, { force: true });
  }
  throw busy(null);
}

function stateFile(directory: string): string {
  return join(directory, 'lab.json');
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

function isRecord(one: Partial<ProcessRecord> | null): boolean {
  return (
    typeof one === 'object' &&
    one !== null &&
    typeof one.name === 'string' &&
    (one.kind === 'redis' || one.kind === 'sequencer') &&
    typeof one.port === 'number' &&
    (one.identity === null || isIdentity(one.identity))
  );
}

function isIdentity(one: Partial<Record<keyof ProcessIdentity, unknown>> | null | undefined): one is ProcessIdentity {
  return (
    typeof one === 'object' &&
    one !== null &&
    Number.isSafeInteger(one.pid) &&
    Number(one.pid) > 0 &&
    typeof one.startToken === 'string'
  );
}

function busy(holder: ProcessIdentity | null): SeqError {
  return new SeqError({
    code: 'LAB_BUSY',
    message: 'another command is changing this lab',
    why:
      holder === null
        ? 'several commands are competing for its lock'
        : `process ${holder.pid} holds the lock of the lab`,
    changed: 'nothing',
    next: [advice('wait for that command to finish, then try again')],
    retryable: true,
  });
}
