// What an error reply of a server proves (docs/PROTOCOL.md section 1). Only a known wording is a refusal, which proves
// that nothing was executed. Redis 6.2, Redis 7, Redis 8 and Valkey word the same error differently. The scripts pass
// an error on only before their first write; after it they answer `half done`, which is unknown.
import { SERVER_REASONS, type RefusalReason, type Refused, type Unknown } from '../../core/protocol/types.js';
import { isErrorReply } from './wire/wire.js';

/** By the first word of the error. NOSCRIPT is handled where calls are sent. */
const BY_FIRST_WORD: ReadonlyMap<string, RefusalReason> = new Map<string, RefusalReason>([
  ...SERVER_REASONS.map((reason) => [reason, reason] as const),
  ['WRONGPASS', 'NOAUTH'],
  ['MASTERDOWN', 'READONLY'],
]);
/** Redis 6.2 names the place in the script first, and leaves out `ERR`. An error that was raised begins differently. */
const PLACE_IN_SCRIPT = /^@user_script: ?\d+: (-?)/;
const DENIED_IN_SCRIPT = /^ERR (The user executing the script can't|ACL failure in script)/;
const CLUSTER_MODE = /^(CROSSSLOT|CLUSTERDOWN|MOVED|ASK|TRYAGAIN)\b|^ERR SELECT is not allowed in cluster mode/;
const UNKNOWN_COMMAND = /^ERR unknown command [`']([\w|-]{1,40})[`']/;
const UNKNOWN_IN_SCRIPT = /^ERR (Unknown (\w+ )?command called from|This \w+ command is not allowed from)/;
/** From the scripts (lua/common/run_id.lua). */
const NO_DATA_ID = /^UNSUPPORTED no-memory-id (\S+)/;
const NO_INFO = /^UNSUPPORTED no-info (.*)/;
/** In place of the server's own text, which names its remedies after 300 characters. */
const PROTECTED_MODE =
  'the server is in protected mode and rejects remote connections; set a password on that server (requirepass), ' +
  'which its other clients then need too';
/** In place of the server's own paragraph, which does not name the cause either. */
const SNAPSHOT_FAILED = 'MISCONF it cannot save to its disk';
const MOST_CHARACTERS = 200;

/** The server has answered, so the connection is fine. */
export function parseErrorReply(message: string): Refused | Unknown {
  const line = (message.split('\n', 1)[0] ?? '').replace(PLACE_IN_SCRIPT, (_, dash) => (dash === '' ? 'ERR ' : ''));
  if (/^DENIED .*protected mode/.test(line)) return refusal('NOAUTH', PROTECTED_MODE);
  if (/^MISCONF .*save RDB snapshots/.test(line)) return refusal('MISCONF', SNAPSHOT_FAILED);
  const unsupported = unsupportedBy(line);
  if (unsupported !== null) return unsupported;
  const reason = BY_FIRST_WORD.get(DENIED_IN_SCRIPT.test(line) ? 'NOPERM' : (/^[A-Z]+/.exec(line)?.[0] ?? ''));
  if (reason !== undefined) return refusal(reason, line);
  const cause = line === '' ? 'an empty error' : line.slice(0, MOST_CHARACTERS);
  return { outcome: 'unknown', step: 'reply', cause, alarm: true };
}

/** A server that answers and cannot be a node, however long one waits. */
function unsupportedBy(line: string): Refused | null {
  if (CLUSTER_MODE.test(line)) return refusal('UNSUPPORTED', 'the server is part of a Redis Cluster', 'cluster-mode');
  const field = NO_DATA_ID.exec(line)?.[1];
  if (field !== undefined) return refusal('UNSUPPORTED', `the server's INFO output lacks ${field}`, 'no-memory-id');
  const infoError = NO_INFO.exec(line)?.[1];
  if (infoError !== undefined) {
    // A missing right can be granted. Every other wording is a vendor's own.
    const reply = parseErrorReply(infoError);
    if (reply.outcome === 'refused' && reply.reason !== 'UNSUPPORTED') return reply;
    return refusal('UNSUPPORTED', `the server does not allow INFO in a script (${infoError})`, 'no-memory-id');
  }
  // The rest of this error quotes the arguments, which may be a password.
  const command = UNKNOWN_COMMAND.exec(line)?.[1];
  if (command !== undefined)
    return refusal('UNSUPPORTED', `the server has no command ${command.toUpperCase()}`, 'command');
  if (UNKNOWN_IN_SCRIPT.test(line))
    return refusal('UNSUPPORTED', `a command that the Lua scripts need is not available (${line})`, 'command');
  return null;
}

function refusal(reason: RefusalReason, sentence: string, why?: string): Refused {
  return { outcome: 'refused', reason, detail: { message: sentence.slice(0, MOST_CHARACTERS), ...(why && { why }) } };
}

/** Whether the server has sent an error with this code, which is its first word. */
export function hasCode(
  error: unknown,
  code: 'EXECABORT' | 'NOPERM' | 'NOSCRIPT' | 'WRONGPASS' | 'WRONGTYPE',
): boolean {
  return isErrorReply(error) && error.message.startsWith(code);
}

/** The server does not have the command that was sent, or that ACL DRYRUN was asked about. */
export function lacksCommand(error: unknown, how: 'sent' | 'tried'): boolean {
  return isErrorReply(error) && (how === 'sent' ? /unknown command/i : /Command '.*' not found/i).test(error.message);
}

/** The server is at `maxclients`. It says so unasked, so ioredis may wrap the reply in an error of its own. */
export function isClientLimit(error: unknown): boolean {
  return error instanceof Error && error.message.includes('ERR max number of clients');
}

/** AUTH was sent to a server that has no password. */
export function needsNoPassword(error: unknown): boolean {
  return isErrorReply(error) && error.message.includes('without any password configured');
}

/** What a denial or an answer of ACL DRYRUN names. Inside a script the server names nothing. */
export function deniedIn(message: string): { command: string } | 'key' | 'channel' | undefined {
  const command = /to run the '([^']+)' command/.exec(message)?.[1];
  if (command !== undefined) return { command };
  if (/access (one of the keys|at least one of the keys|a key|the '.*' key)/.test(message)) return 'key';
  const isChannel = /access (one of the channels|a channel|the '.*' channel)|publish to the channel/.test(message);
  return isChannel ? 'channel' : undefined;
}
