// What `seq doctor` asks one server: INFO, the important settings, its clock, round trips, and every right by ACL
// DRYRUN (which runs nothing). A question that the server refuses is a finding too.
import { CONFIG_BLOCK_FIELD } from '../../core/errors/config-step.js';
import type { NodeCheckup, RightsCheckup } from '../../core/ports/ports.js';
import { send } from './connection.js';
import { list, parseInfo, text } from './replies.js';
import { deniedOf, grantCommand, missingRights, type RightsAsked } from './missing-rights.js';
import { aclRule, transactionRights } from './rights.js';
import { isErrorReply, type Wire } from './wire/wire.js';
import { findConfigBlock } from './config-access.js';

const SETTINGS = [
  'appendonly',
  'appendfsync',
  'no-appendfsync-on-rewrite',
  'save',
  'notify-keyspace-events',
  'min-replicas-to-write',
  'maxmemory-policy',
  'dir',
  'client-output-buffer-limit',
];
const PINGS = 20;
/** A distant server gets fewer pings. */
const MAX_PING_TIME_MS = 1000;

export async function checkUp(client: Wire, asked: RightsAsked, purpose?: 'start'): Promise<NodeCheckup> {
  const roundTripsMs: number[] = [];
  const pingUntil = performance.now() + MAX_PING_TIME_MS;
  do {
    const at = performance.now();
    await orNull(send(client, 'ping', []));
    roundTripsMs.push(performance.now() - at);
  } while (roundTripsMs.length < PINGS && performance.now() < pingUntil);
  const before = Date.now();
  const time = await orNull(send(client, 'time', []));
  const after = Date.now();
  const clockMs =
    time === null
      ? 0
      : Math.round(Number(text(list(time)[0])) * 1000 + Number(text(list(time)[1])) / 1000 - (before + after) / 2);
  const rights = await checkRights(client, asked, purpose);
  const { user } = rights;
  const info = parseInfo(text((await orNull(send(client, 'info', []))) ?? ''));
  const [readBlock, writeBlock] =
    purpose === 'start'
      ? []
      : await Promise.all([findConfigBlock(client, user, 'GET'), findConfigBlock(client, user, 'SET')]);
  return {
    info: writeBlock === undefined ? info : { ...info, [CONFIG_BLOCK_FIELD]: writeBlock },
    config: purpose === 'start' || readBlock !== undefined ? null : await settings(client),
    ...rights,
    ...(purpose !== 'start' && {
      expiringKeys: await (await import('./expiring-keys.js')).findExpiringKeys(client, asked.keys),
    }),
    roundTripsMs,
    clockMs,
  };
}

/** The part of a checkup that depends on the lane, because rights are given for keys and channels. */
export async function checkRights(client: Wire, asked: RightsAsked, purpose?: 'start'): Promise<RightsCheckup> {
  const { keys, channel, db } = asked;
  const { user, denied, words } = await missingRights(client, asked, purpose !== 'start');
  return {
    user,
    denied,
    grant: words.length === 0 ? '' : grantCommand(user, words),
    scriptsOnly: denied === null ? [] : ((await deniedOf(client, user, transactionRights(keys))) ?? []),
    aclRule: aclRule(user === 'default' ? 'seq' : user, keys, channel, db),
  };
}

async function settings(client: Wire): Promise<Record<string, string> | null> {
  const found: Record<string, string> = {};
  const replies = await Promise.all(SETTINGS.map((setting) => orNull(send(client, 'config', ['GET', setting]))));
  for (const [index, setting] of SETTINGS.entries()) {
    const reply = replies[index];
    if (reply === null) return null;
    const [, value] = list(reply);
    if (value !== undefined) found[setting] = text(value);
  }
  return found;
}

async function orNull(reply: Promise<unknown>): Promise<unknown> {
  try {
    return await reply;
  } catch (error) {
    if (isErrorReply(error)) return null;
    throw error;
  }
}
