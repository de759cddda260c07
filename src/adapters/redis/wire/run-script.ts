// Runs a script by its digest, and loads it where the server does not have it.
import { send, type Progress } from '../connection.js';
import { text } from '../replies.js';
import type { ScriptText } from '../script-texts.js';
import type { ScriptParts } from '../scripts.js';
import type { Part, Wire } from './wire.js';
import { hasCode } from '../error-replies.js';

/** NOSCRIPT proves that nothing ran, so the call is made once more. `at` tells which step it waits for. */
export async function runScript(client: Wire, at: Progress, script: ScriptText, parts: ScriptParts): Promise<unknown> {
  try {
    return await evalScript(client, script, parts);
  } catch (error) {
    if (!isNoScript(error)) throw error;
    at.step = 'load';
    at.extraRoundTrips = 2;
    await loadScript(client, script);
    at.step = 'call';
    return evalScript(client, script, parts);
  }
}

export function evalScript(client: Wire, { sha }: ScriptText, { keys, args }: ScriptParts): Promise<unknown> {
  return send(client, 'evalsha', ([sha, keys.length] as Part[]).concat(keys, args));
}

export async function loadScript(client: Wire, { lua, sha }: ScriptText): Promise<void> {
  const loaded = text(await send(client, 'script', ['LOAD', lua]));
  if (loaded !== sha) throw new Error('SCRIPT LOAD returned an unexpected SHA-1');
}

export function isNoScript(error: unknown): boolean {
  return hasCode(error, 'NOSCRIPT');
}
