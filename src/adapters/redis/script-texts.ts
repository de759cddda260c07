// The text and the digest of each script, as a server is given them.
import { createHash } from 'node:crypto';
import type { ScriptName } from '../../core/protocol/types.js';
import { wholeScript } from './lua-files.js';

export interface ScriptText {
  lua: string;
  sha: string;
}

const texts = new Map<string, ScriptText>();

/** Reads the file once per process, when it is first needed. */
export function scriptText(name: ScriptName): ScriptText {
  return texts.get(name) ?? keep(name, wholeScript(name));
}

/** The script for many lanes in one call (lua/each_lane.lua). */
export function eachLaneText(name: ScriptName): ScriptText {
  const key = `each_lane ${name}`;
  return texts.get(key) ?? keep(key, forEachLane(wholeScript(name)));
}

/** Passages that define what is the same for all lanes. A server would make it anew for each. */
const DEFINITIONS =
  /^-- (common: (node|notice|numbers|owners|hashes|refusals|run id|writes)|for all lanes)\n[^]*?^-- end .*\n/gm;

function forEachLane(lua: string): string {
  return wholeScript('each_lane')
    .replace(/^-- its definitions$/m, () => lua.match(DEFINITIONS)?.join('') ?? '')
    .replace(/^-- the script$/m, () => lua.replace(DEFINITIONS, '').replaceAll("redis.pcall('INFO', ", 'info_once('));
}

function keep(key: string, lua: string): ScriptText {
  const script = { lua, sha: createHash('sha1').update(lua).digest('hex') };
  texts.set(key, script);
  return script;
}
