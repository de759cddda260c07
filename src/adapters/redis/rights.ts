// The rights that a Redis user needs for seq (docs/PROTOCOL.md section 8): commands, keys, channels, and nothing more.
// `seq doctor --acl` prints the rule. ACL DRYRUN tries every command where the server has it. A test compares this list
// with the scripts.
import { hintChannelOf, type NodeKeys } from './keys.js';

/** Commands with arguments as seq sends them, from scripts or directly. */
export function rightsOf(keys: NodeKeys, channel: string): [command: string, ...args: string[]][] {
  const { lock, epoch, stream, admission, orphans, hold, handover, sequencers, audit } = keys;
  const sequencer = `${keys.sequencer}x`;
  return [
    ['ping'],
    ['select', '0'],
    ['acl|whoami'],
    ['acl|dryrun', 'default', 'ping'],
    ['info', 'server'],
    ['time'],
    ['evalsha', '0'.repeat(40), '1', lock],
    ['script|load', 'return 1'],
    ['get', lock],
    ['mget', lock, epoch],
    ['set', epoch, '1'],
    ['del', lock],
    ['exists', stream],
    ['rename', stream, orphans],
    ['type', stream],
    ['pexpire', lock, '1'],
    ['pttl', lock],
    ['hget', admission, 'run'],
    ['hmget', admission, 'run'],
    ['hgetall', hold],
    ['hset', admission, 'a', 'b'],
    ['hdel', admission, 'a'],
    ['hlen', handover],
    ['xadd', stream, '*', 'a', 'b'],
    ['xdel', stream, '1-1'],
    ['xtrim', stream, 'MINID', '1'],
    ['xlen', stream],
    ['xrange', stream, '-', '+'],
    ['xrevrange', stream, '+', '-'],
    ['xread', 'COUNT', '1', 'STREAMS', stream, '0-0'],
    ['zadd', sequencers, '1', 'a'],
    ['zcard', sequencers],
    ['zrange', sequencers, '0', '-1'],
    ['zremrangebyrank', sequencers, '0', '0'],
    ['zremrangebyscore', sequencers, '0', '0'],
    ['hset', sequencer, 'a', 'b'],
    ['xadd', audit, '*', 'a', 'b'],
    ['subscribe', channel],
    ['publish', channel, 'x'],
  ];
}

/** The rights of the data watch. Without them, a node whose replication id changes must be admitted again. */
export function transactionRights({ witness }: NodeKeys): [command: string, ...args: string[]][] {
  return [['watch', witness], ['multi'], ['exec']];
}

/**
 * Calls that test the rights where ACL DRYRUN cannot. None changes any data, because the key never exists and the
 * arguments either require that it does or are invalid. SUBSCRIBE and SELECT have no such form.
 */
export function harmlessCalls(keys: NodeKeys, channel: string): [command: string, ...args: string[]][] {
  // No sequencer has an empty id.
  const key = keys.sequencer;
  return [
    ['time'],
    ['info', 'server'],
    ['script|load', '('],
    ...['get', 'mget', 'del', 'exists', 'type', 'pttl', 'hgetall', 'hlen', 'xlen', 'zcard'].map(
      (command): [string, string] => [command, key],
    ),
    ['set', key, '1', 'XX'],
    ['rename', key, key],
    ['pexpire', key, '1'],
    ['hget', key, 'a'],
    ['hmget', key, 'a'],
    ['hset', key, 'a', 'b', 'field without a value'],
    ['hdel', key, 'a'],
    ['xadd', key, 'NOMKSTREAM', '*', 'a', 'b'],
    ['xdel', key, '1-1'],
    ['xtrim', key, 'MINID', '1'],
    ['xrange', key, '-', '+'],
    ['xrevrange', key, '+', '-'],
    ['xread', 'STREAMS', key, '0-0'],
    ['zadd', key, 'XX', '1', 'a'],
    ['zrange', key, '0', '0'],
    ['zremrangebyrank', key, '0', '0'],
    ['zremrangebyscore', key, '0', '0'],
    ['evalsha', '0'.repeat(40), '0'],
    // Listeners ignore an unknown hint.
    ['publish', channel, ''],
  ];
}

/**
 * No start may depend on these, because released rules lack them. SCAN finds every lane for a change of the nodes,
 * HSCAN indexes a large registry in steps, and UNSUBSCRIBE ends the hints of a lane that has left the process.
 * MEMORY USAGE tells how much room a stream that was set aside would make.
 */
const OPTIONAL_COMMANDS = ['scan', 'hscan', 'unsubscribe', 'memory|usage'];

export function keyPattern({ lock }: NodeKeys): string {
  return `~${lock.slice(0, -'leader:lock'.length)}*`;
}

/** Our own channel, and those on which the server says that a lock has ended. */
export function channelsOf(channel: string, db: number): string[] {
  // The keys of the default lane's rule cover all lanes, so its channels do too.
  const ofLanes = channel === hintChannelOf('') ? ['&seq:*:hints'] : [];
  return [`&${channel}`, ...ofLanes, `&__keyevent@${db}__:expired`, `&__keyevent@${db}__:del`];
}

/**
 * The full rule, for a user that only seq uses, because it replaces all other rights. One line for `redis-cli`. For an
 * ACL file, leave out `ACL SETUSER`. The operator inserts the password.
 */
export function aclRule(user: string, keys: NodeKeys, channel: string, db: number): string {
  const needed = [...rightsOf(keys, channel), ...transactionRights(keys)].map(([command]) => command);
  const commands = [...new Set([...OPTIONAL_COMMANDS, ...needed])].map((command) => `+${command}`);
  const reset = ['on', '>PASSWORD', 'resetkeys', 'resetchannels', '-@all'];
  return ['ACL SETUSER', user, ...reset, keyPattern(keys), ...channelsOf(channel, db), ...commands].join(' ');
}
