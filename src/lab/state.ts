// What the lab records on disk, and how it is read. Most commands load this file, so state-writer.ts has the rest.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { advice, seq } from '../core/errors/steps.js';
import { SeqError } from '../core/errors/errors.js';
import { USE_NEWER_RELEASE } from '../core/format/versions/newer.js';
import { stateHome } from '../core/base/home.js';
import type { LabSettings, Place } from './plan.js';
import type { ProcessIdentity } from './process-identity.js';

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

export function stateFile(directory: string): string {
  return join(directory, 'lab.json');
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

export function isIdentity(
  one: Partial<Record<keyof ProcessIdentity, unknown>> | null | undefined,
): one is ProcessIdentity {
  return (
    typeof one === 'object' &&
    one !== null &&
    Number.isSafeInteger(one.pid) &&
    Number(one.pid) > 0 &&
    typeof one.startToken === 'string'
  );
}
