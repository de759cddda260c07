// Changes the lab's state file, under a lock whose holder is an identifiable process. A process is recorded before
// anything else happens to it, and an interrupted write never leaves half a file.
import { dirname } from 'node:path';
import { makeFolder } from '../core/base/home.js';
import { PidLock, type HolderState } from '../core/base/pid-lock.js';
import { replaceFile } from '../core/base/replace-file.js';
import { SeqError } from '../core/errors/errors.js';
import { advice } from '../core/errors/steps.js';
import { parseObject } from '../core/net/http-answer.js';
import { startTokenOf, stateOf, type ProcessIdentity } from './process-identity.js';
import { isIdentity, stateFile, type LabState } from './state.js';

export function writeState(directory: string, state: LabState): void {
  makeFolder(directory, 0o700);
  replaceFile(stateFile(directory), `${JSON.stringify(state, null, 2)}\n`, { mode: 0o600, flush: true });
}

/** Runs `work` as the only process that changes this lab. Throws SeqError (75) while another one does. */
export async function withLabLock<T>(directory: string, work: () => Promise<T>): Promise<T> {
  makeFolder(dirname(directory), 0o700);
  const own = JSON.stringify({ pid: process.pid, startToken: startTokenOf(process.pid) ?? '' });
  // Beside the directory, not inside: `down` removes the directory.
  const lock = new PidLock(`${directory}.lock`, own, checkHolder);
  const held = lock.tryTake();
  if (held !== undefined) {
    const holder = parseObject(held);
    throw busy(isIdentity(holder) ? holder : null);
  }
  try {
    return await work();
  } finally {
    lock.release();
  }
}

function checkHolder(text: string): HolderState {
  if (text === '') return 'unnamed';
  const holder = parseObject(text);
  return isIdentity(holder) && stateOf(holder) !== 'dead' ? 'alive' : 'dead';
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
