// How `seq context set` applies its flags to an existing context: given values replace, all others stay. Pure.
import { advice, blank, seq } from '../../core/errors/steps.js';
import type { ContextEntry, NodeEntry } from './config-types.js';
import { usageError } from '../support/terminal/failure.js';
import { asLane } from '../support/flags/setting-types.js';
import { checkAddressSetting, checkSequencerAddress, withoutInvalidAddress } from '../support/flags/address-flags.js';
import { parseNodeFlag, refuseUserWithoutPassword, splitNodes } from '../support/flags/node-url.js';

type Flags = Record<string, unknown>;

function text(flags: Flags, name: string): string | undefined {
  const value = flags[name];
  return typeof value === 'string' && value !== '' ? value : undefined;
}

export function contextFromFlags(name: string, before: ContextEntry | undefined, flags: Flags): ContextEntry {
  const given = (flags['node'] as string[] | undefined)?.flatMap(splitNodes);
  if (!before && !given)
    throw usageError(`context '${name}' does not exist yet, so --node is required`, [
      seq('context set', name, { node: ['URL', 'URL', 'URL'].map(blank) }),
    ]);
  const entry: ContextEntry = { ...(before ?? {}), nodes: given ? given.map(nodeEntry) : (before?.nodes ?? []) };
  const lane = flags['lane'] as string | undefined;
  if (lane !== undefined) entry.lane = asLane(lane, '--lane');
  for (const key of ['cluster', 'username'] as const) {
    const value = text(flags, key);
    if (value !== undefined) entry[key] = value;
  }
  if (flags['cluster'] === '') delete entry.cluster;
  const secret = {
    passwordFile: text(flags, 'password-file'),
    passwordCommand: text(flags, 'password-command'),
    passwordEnv: text(flags, 'password-env'),
  };
  for (const [key, value] of Object.entries(secret)) {
    if (value === undefined) continue;
    delete entry.passwordFile;
    delete entry.passwordCommand;
    delete entry.passwordEnv;
    entry[key as keyof typeof secret] = value;
  }
  for (const node of given ?? []) refuseUserWithoutPassword(parseNodeFlag(node), entry);
  const tls = {
    ca: text(flags, 'tls-ca'),
    cert: text(flags, 'tls-cert'),
    key: text(flags, 'tls-key'),
    serverName: text(flags, 'tls-server-name'),
  };
  const changed = Object.fromEntries(Object.entries(tls).filter(([, value]) => value !== undefined));
  if (Object.keys(changed).length > 0) entry.tls = { ...entry.tls, ...changed };
  const sequencers = flags['sequencer'] as string[] | undefined;
  if (sequencers) entry.sequencers = sequencers.map((url) => checkSequencerAddress(url, '--sequencer'));
  for (const pair of (flags['setting'] as string[] | undefined) ?? []) {
    const at = pair.indexOf('=');
    if (at < 1)
      throw usageError(`--setting ${pair}: expected NAME=VALUE`, [advice('for example, --setting nodeTimeout=200ms')]);
    checkAddressSetting(pair.slice(0, at), pair.slice(at + 1));
    entry.settings = { ...entry.settings, [pair.slice(0, at)]: pair.slice(at + 1) };
  }
  return entry;
}

/** A password command may hold the password, and a setting that was written by hand may hold a connection string. */
export function shownContext(entry: ContextEntry): ContextEntry {
  const revive = (key: string, value: unknown): unknown =>
    typeof value !== 'string' ? value : key === 'passwordCommand' ? '***' : withoutInvalidAddress(key, value);
  return JSON.parse(JSON.stringify(entry), revive) as ContextEntry;
}

function nodeEntry(flag: string): NodeEntry {
  const { id, url, username } = parseNodeFlag(flag);
  return { ...(id === undefined ? {} : { id }), url, ...(username === undefined ? {} : { username }) };
}
