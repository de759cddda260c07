// What a lab needs to run somebody's application: its child process, and a token that may create lanes.
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { SeqError } from '../core/errors/errors.js';
import { advice } from '../core/errors/steps.js';
import { tokenFileOf, type LabSettings } from './plan.js';

/** Only a lab with a pattern has a token, because the callers of every other lab send none. */
export function ensureTokenFile(directory: string, settings: LabSettings): void {
  const file = tokenFileOf(directory, settings);
  if (file === undefined || existsSync(file)) return;
  writeFileSync(file, `${randomBytes(24).toString('hex')} submit,read,metrics,lanes:*\n`, { mode: 0o600 });
}

/** The demo and the scenarios submit items of their own, which an application would not understand. */
export function rejectApplicationLab({ pattern, application }: LabSettings, what: string): void {
  if (pattern === undefined && application === undefined) return;
  throw new SeqError({
    code: 'LAB_DIFFERS',
    message: `${what} needs a lab without an application`,
    why: `this lab was started with ${application ? 'a child process' : `--lanes ${pattern}`}`,
    changed: 'nothing',
    next: [REPLACE_LAB],
  });
}

export const REPLACE_LAB = advice(
  'to replace this lab and its data with a default lab, run seq lab down and seq lab up',
);
