// The same error as Redis 6.2.6, 7.0.15, 8.8.0 and Valkey 9.1.0 word it, and what it proves.
import { expect, test } from 'vitest';
import { parseErrorReply } from '../../../../src/adapters/redis/error-replies.js';
import { keysOf } from '../../../../src/adapters/redis/keys.js';
import { wordsOfDenial } from '../../../../src/adapters/redis/missing-rights.js';

test.each([
  ["@user_script: 1: -OOM command not allowed when used memory > 'maxmemory'.", 'OOM'],
  ["@user_script: 1: -READONLY You can't write against a read only replica.", 'READONLY'],
  ['@user_script: 12: -MISCONF Redis is configured to save RDB snapshots', 'MISCONF'],
  ["@user_script: 1: The user executing the script can't run this command or subcommand", 'NOPERM'],
  ['ERR ACL failure in script: No permissions to access a key', 'NOPERM'],
  ["MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.", 'READONLY'],
  ["UNSUPPORTED no-info @user_script: 1: The user executing the script can't run this command", 'NOPERM'],
  ['UNSUPPORTED no-info ERR This Redis command is not allowed from script', 'UNSUPPORTED no-memory-id'],
  ['UNSUPPORTED no-info ERR any wording of a vendor', 'UNSUPPORTED no-memory-id'],
  ['UNSUPPORTED no-memory-id run_id', 'UNSUPPORTED no-memory-id'],
  ['@user_script: 1: Unknown Redis command called from Lua script', 'UNSUPPORTED command'],
  ['ERR Unknown command called from script', 'UNSUPPORTED command'],
  ['ERR unknown command `auth`, with args beginning with: `s3cret`', 'UNSUPPORTED command'],
  ["CROSSSLOT Keys in request don't hash to the same slot", 'UNSUPPORTED cluster-mode'],
  ['ERR SELECT is not allowed in cluster mode', 'UNSUPPORTED cluster-mode'],
  // These may come after a write.
  ['ERR Error running script (call to f_11): @user_script:1: @user_script: 1: -OOM command not allowed', 'unknown'],
  ['@user_script: 40: half done: @user_script: 39: -OOM command not allowed', 'unknown'],
  ['ERR broken off: half done: ERR Unknown Redis command called from script', 'unknown'],
])('%s → %s', (message, expected) => {
  const reply = parseErrorReply(message);
  expect(reply.outcome === 'refused' ? `${reply.reason} ${reply.detail.why ?? ''}`.trim() : reply.outcome).toBe(
    expected,
  );
  expect(JSON.stringify(reply)).not.toContain('s3cret');
});

test.each([
  ["ERR The user executing the script can't access at least one of the keys mentioned in the command", '~seq:*'],
  ['NOPERM this user has no permissions to access one of the keys used as arguments', '~seq:*'],
  ['NOPERM No permissions to access a key', '~seq:*'],
  ["User u has no permissions to access the 'b' key", '~seq:*'],
  ['NOPERM No permissions to access a channel', '&c'],
  ["ERR The user executing the script can't publish to the channel mentioned in the command", '&c'],
  ["ERR ACL failure in script: User u has no permissions to run the 'info' command", '+info'],
  ["NOPERM this user has no permissions to run the 'script' command or its subcommand", '+script|load'],
  ["NOPERM this user has no permissions to run the 'script|load' command", '+script|load'],
])('%s → grant %s', (message, word) => {
  expect(wordsOfDenial(message, { keys: keysOf(''), channel: 'c', db: 0 })?.[0]).toBe(word);
});
