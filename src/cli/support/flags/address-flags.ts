// Checks the flags and settings that are addresses, other than those of nodes, before they are shown or stored.
import { SeqError } from '../../../core/errors/errors.js';
import { advice } from '../../../core/errors/steps.js';
import { baseUrlProblem } from '../../../core/net/base-url.js';
import { HOST, hostPartOf } from '../../../core/text/address.js';
import { usageError } from '../terminal/failure.js';
import { checkTarget } from './backup-target.js';
import { asList } from './setting-types.js';

const LISTEN = new RegExp(String.raw`^(?:${HOST}?:)?\d{1,5}$`, 'u');

/** Throws SeqError USAGE (64). */
export function checkSequencerAddress(url: string, flag: string): string {
  const problem = baseUrlProblem(url);
  if (problem !== undefined) throw usageError(`${flag}: ${problem}`, [advice(`${flag} http://HOST:PORT`)]);
  return url;
}

export const parsePeerFlag = async (url: string): Promise<string> => checkSequencerAddress(url, '--peer');

/** Throws SeqError USAGE (64) if the setting is an address, and `text` is not a valid one. */
export function checkAddressSetting(name: string, text: string): void {
  if (text === '') return;
  if (name === 'backup') checkTarget(text);
  if (name === 'advertise') checkSequencerAddress(text, '--advertise');
  if (name === 'peer') for (const url of asList(text)) checkSequencerAddress(url, '--peer');
  if ((name === 'http' || name === 'admin') && !LISTEN.test(text))
    throw usageError(`--${name} "${hostPartOf(text)}" is not HOST:PORT`, [advice(`--${name} 127.0.0.1:7070`)]);
}

/** The text of any setting. Of an invalid address, only the host. */
export function withoutInvalidAddress(name: string, text: string): string {
  try {
    checkAddressSetting(name, text);
    return text;
  } catch (error) {
    if (error instanceof SeqError) return hostPartOf(text);
    throw error;
  }
}
