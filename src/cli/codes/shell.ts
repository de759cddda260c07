// Errors of the command line itself: arguments, configuration, output, limits.
import { LANE_NAME_RULE } from '../../core/text/lane-name.js';
import type { Code } from './code.js';

export const SHELL = {
  USAGE: {
    meaning: 'The arguments are not valid for this command, or for this call of the client library.',
    causes: ['an argument is missing or mistyped', 'a flag belongs to another command'],
    todo: ['run `seq COMMAND --help` to see the usage'],
  },
  UNKNOWN_COMMAND: {
    meaning: 'There is no command with this name.',
    causes: ['the name is mistyped'],
    todo: ['run `seq --help` to list the commands'],
  },
  UNKNOWN_CODE: {
    meaning: 'The text is not a known code or term, and does not resemble a known message.',
    causes: ['it is mistyped', 'the code is from another release'],
    todo: ['run `seq explain` without arguments to list all entries'],
  },
  BAD_VALUE: {
    meaning:
      'A value could not be parsed. Durations need a unit (2s), sizes are written as 256KiB or 1000, and counts ' +
      'are plain digits.',
    causes: ['a duration has no unit', 'a number has an exponent (1e3), a prefix (0x10) or a sign'],
    todo: ['use the format that the error message shows'],
  },
  BAD_NODE_URL: {
    meaning: 'A node address is not valid.',
    causes: ['the scheme or the port is wrong', 'the address contains a password'],
    todo: [
      'write the address as [ID=]redis://HOST:PORT',
      'put the password in a file, and set SEQ_PASSWORD_FILE to its path',
    ],
  },
  BAD_LANE: {
    meaning: `The lane name or pattern is not valid. A name has ${LANE_NAME_RULE} (the hyphen).`,
    causes: ['the name contains capital letters or other invalid characters'],
    todo: ['choose a valid name'],
  },
  BAD_CONFIG: {
    meaning: 'The configuration is malformed or has an invalid value.',
    causes: ['the config file was edited by hand', 'a setting is from another release'],
    todo: ['run `seq config validate` to find the error'],
  },
  CREDENTIALS_DIFFER: {
    meaning: 'The service definition cannot be generated, because its variables cannot describe how a node is reached.',
    causes: ['a node behind Sentinel uses TLS, but has no tls.ca'],
    todo: ['set tls.ca for that node in the context'],
  },
  NODE_JS_TOO_OLD: {
    meaning: 'The version of Node.js that runs the program is older than the program requires.',
    causes: ['the program was upgraded before Node.js', 'PATH or a service file names an older Node.js'],
    todo: ['install the version of Node.js that the error names, then install the package again'],
  },
  NOT_BUILT: {
    meaning: 'This directory contains the source code of the program, but it has not been built.',
    causes: ['the repository was cloned and not built yet'],
    todo: ['run `npm ci && npm run build` in that directory'],
  },
  CONFIG_NOT_FOUND: {
    meaning: 'The config file named by SEQ_CONFIG does not exist.',
    causes: ['the path is wrong'],
    todo: ['correct or unset SEQ_CONFIG', 'or create the file with `seq context set NAME --node URL`'],
  },
  SETTINGS_DIFFER: {
    meaning:
      "The sequencer was started with a setting that differs from the cluster's. All sequencers must use the " +
      'same de-duplication window, number of remembered keys, maximum block size and producer.',
    causes: [
      'a flag, SEQ_* variable or context was copied from another cluster',
      'a flag that was meant for `seq cluster init` was given to the sequencer',
      "the sequencer's --producer (batch or exec) differs from the one that the lane is set to, " +
        "possibly because an operator changed the lane's setting",
    ],
    todo: [
      "remove the setting, so that the sequencer uses the cluster's value",
      "to change the cluster's value, see `seq cluster set --help`",
      'run `seq config show --origin` to see where the setting comes from',
    ],
  },
  CONFIG_LOCKED: {
    meaning: 'Another command is writing the config file.',
    causes: ['two commands ran at the same time'],
    todo: ['run the command again'],
  },
  CONTEXT_NOT_FOUND: {
    meaning: 'The config file has no context with this name.',
    causes: ['the name is mistyped', 'HOME or XDG_CONFIG_HOME points to another config file'],
    todo: ['run `seq context ls` to list the contexts'],
  },
  NO_CLUSTER: {
    meaning: 'The command does not know which cluster to connect to.',
    causes: ['there is no --node flag, no SEQ_NODE variable and no current context'],
    todo: [
      'select a context with `seq context use NAME`',
      'or pass --node redis://HOST:PORT for each node',
      'or start a local test cluster with `seq lab up`',
    ],
  },
  DUPLICATE_NODE: {
    meaning: 'Two nodes have the same address or id, so one server would vote twice.',
    causes: ['a node is listed twice'],
    todo: ['list each node once'],
  },
  SAME_SERVER: {
    meaning: 'Two node addresses lead to the same Redis server (the run ids are equal), so it would vote twice.',
    causes: ['two host names resolve to the same host', 'a proxy routes both addresses to one server'],
    todo: ['use a separate Redis server for each node'],
  },
  NODE_NOT_FOUND: {
    meaning: 'The cluster has no node with this id.',
    causes: ['the id is mistyped'],
    todo: ['run `seq node list` to see the ids'],
  },
  SECRET_UNREADABLE: {
    meaning: 'A password or another secret could not be read from its file, command or environment variable.',
    causes: ['the file is not readable', 'the variable is not set'],
    todo: ['check the password file, command or variable mentioned in the error message'],
  },
  CERTIFICATE_EXPIRED: {
    meaning:
      'A TLS certificate that a sequencer uses has expired. Open connections still work, but every new ' +
      'connection fails, so the next reconnect can stop the cluster.',
    causes: [
      'the certificate was not renewed',
      'Redis has not loaded the renewed file',
      'the clock of this host is wrong',
    ],
    todo: [
      'replace the certificate mentioned in the finding, and do not restart anything before you have replaced it',
      'make Redis load its new file with CONFIG SET tls-cert-file; a sequencer reloads its own files automatically',
      'under the printed systemd unit, also run systemctl reload on the host of that sequencer',
    ],
  },
  CERTIFICATE_EXPIRING: {
    meaning:
      'A TLS certificate that a sequencer uses is in the last fifth of its lifetime, and expires within 30 days.',
    causes: ['the automatic renewal has failed', 'Redis has not loaded the renewed file'],
    todo: ['replace the certificate that `seq doctor` reports, as docs/SECURITY.md describes'],
  },
  CERTIFICATE_UNREADABLE: {
    meaning: 'A TLS certificate or key file could not be read.',
    causes: ['the path is wrong', 'this user may not read the file'],
    todo: ['check the file mentioned in the error message'],
  },
  FILE_EXISTS: {
    meaning: 'The output file already exists, and is never overwritten.',
    causes: ['an earlier export wrote a bundle to the same path'],
    todo: ['choose another path with --file'],
  },
  FILE_NOT_FOUND: {
    meaning: 'The file does not exist.',
    causes: ['the path is wrong'],
    todo: ['check the path'],
  },
  SYSTEM_ERROR: {
    meaning: 'An operating system call failed.',
    causes: ['a permission is missing', 'the disk is full', 'a resource limit was reached'],
    todo: ['fix the system error that the message reports'],
  },
  OUTPUT_FAILED: {
    meaning: 'The output could not be written.',
    causes: ['the disk is full', 'the output device or file system is no longer available'],
    todo: ['free some space, or write the output elsewhere'],
  },
  DEADLINE: {
    meaning: 'The command did not finish within --timeout. The error message says which step the command had reached.',
    causes: ['some nodes did not respond', 'the timeout is too short'],
    todo: ['run `seq status` to check the cluster', 'run the command again with a longer --timeout'],
  },
  INTERRUPTED: {
    meaning:
      'The command was stopped by a signal, or a client call was aborted. The "changed" field of the error says ' +
      'whether anything was changed.',
    causes: ['Ctrl-C was pressed', 'the process received SIGTERM'],
    todo: [
      'run the command again to finish the work',
      'for `seq submit`, add --resume',
      'piped input without --key-prefix gets new idempotency keys on every run, so leave out the items ' +
        'that are already in the chain',
    ],
  },
  CONFIRMATION_NEEDED: {
    meaning: 'This change needs confirmation. Nothing has been changed yet.',
    causes: [
      'there is no terminal on which to prompt',
      'the plan digest given with --confirm does not match the current plan',
    ],
    todo: ['add the confirmation flag that the error message shows'],
  },
  DECLINED: {
    meaning: 'The confirmation prompt was not answered with yes, so nothing was changed.',
    causes: [],
    todo: ['run the command again if you want to make the change'],
  },
  INVARIANT: {
    meaning: 'A safety rule of the protocol was violated (docs/PROTOCOL.md, section 3).',
    causes: ['a bug in seq', 'another program or a person modified the data on the nodes or in a store'],
    todo: [
      "keep the logs, the stores and the nodes' data as evidence",
      'run the command again with --trace, and report the output',
    ],
  },
  BUG: {
    meaning: 'An unexpected internal error occurred.',
    causes: ['a bug in seq'],
    todo: ['run the command again with --trace, and report the output'],
  },
  TTL_TOO_SHORT: {
    meaning:
      'The lease is too short for the block time. Block writes renew the lease, so --ttl must be at least 2 × ' +
      '--block-time + --node-timeout.',
    causes: ['--ttl is too short', '--block-time is too long'],
    todo: ['raise --ttl, or lower --block-time'],
  },
  REDIS_CLUSTER: {
    meaning: 'The server runs in Redis Cluster mode. Each node must be a standalone server.',
    causes: ['cluster-enabled is set to yes'],
    todo: ['use standalone Redis servers'],
  },
  SERVER_UNSUPPORTED: {
    meaning:
      'The server lacks a feature that a node needs. Lua scripts must be able to read run_id and master_replid ' +
      'from INFO, because that is how a server that lost its data is detected.',
    causes: [
      'the server is Redis-compatible, but its INFO lacks run_id or master_replid',
      'a managed service does not allow INFO in scripts',
      'a command was disabled with rename-command',
      'the address leads to a Redis Sentinel instead of a Redis server',
    ],
    todo: ['use standalone Redis 6.2 or newer, or Valkey', 'see "Supported servers" in docs/OPERATING.md'],
  },
  NODE_DENIED: {
    meaning:
      'A node denied access to the command or sequencer that reports this code. Sequencers with other ' +
      'credentials may still be committing.',
    causes: [
      'the password is missing or wrong',
      'the Redis user lacks a permission',
      "the client or the server does not trust the other's TLS certificate",
    ],
    todo: [
      'check SEQ_USERNAME and SEQ_PASSWORD_FILE, or the credentials in the context',
      'check SEQ_TLS_CA, SEQ_TLS_CERT and SEQ_TLS_KEY',
      'for a missing permission, see `seq explain NOPERM`',
    ],
  },
  NODE_UNREACHABLE: {
    meaning: 'A node that this command needs could not be reached before the timeout.',
    causes: ['the Redis server or the network is down'],
    todo: ['test the connection with `redis-cli -u URL ping`'],
  },
  NO_ANSWER: {
    meaning: 'A node did not respond within the node timeout, so its state is unknown.',
    causes: ['the Redis server is down or hanging', 'the network latency is higher than the timeout'],
    todo: ['check the server and the network path to it', 'for a distant node, raise --node-timeout'],
  },
  WAIT_TIMED_OUT: {
    meaning:
      'The command timed out while waiting for something to happen. The error message says what it was ' +
      'waiting for.',
    causes: ['a lab process did not become ready'],
    todo: ['run `seq lab logs NAME` to read the log of the lab process', 'run `seq status` to check the cluster'],
  },
  COMMAND_FAILED: {
    meaning: 'This command started another command, which failed.',
    causes: ['the error message includes the last output of the command that failed'],
    todo: ['run the failed command on its own to see the full error'],
  },
  BAD_BLOCK_TIME: {
    meaning: 'The block time must be at least 1 ms.',
    causes: ['--block-time is 0'],
    todo: ['set --block-time to 1ms or more'],
  },
  BAD_BLOCK_SIZE: {
    meaning: 'The maximum block size must be between 1 KiB and 16 MiB, because a block is sent to a node in one write.',
    causes: ['the value of --max-block-bytes is mistyped, or lacks its unit'],
    todo: ['set --max-block-bytes to a value from 1KiB to 16MiB'],
  },
  BAD_RETENTION: {
    meaning: 'A retention setting would keep too little, or is ambiguous.',
    causes: [
      '--retain-blocks is less than 2, although the nodes need the newest block and its parent',
      '--keep or --backup-keep is 0, which can mean "no limit", or is like 6m, which can mean months',
    ],
    todo: ['set --retain-blocks to 2 or more', 'write an age as 180d or 360s, or use --backup-keep all'],
  },
  BAD_ID: {
    meaning:
      'The sequencer id is not valid. An id has 1 to 64 letters, digits, dots, hyphens or underscores, and ' +
      'begins with a letter or digit.',
    causes: [
      '--id contains a character that is not allowed in an id',
      '--id is not set, and the host name (the default id) contains a character that is not allowed in an id',
    ],
    todo: ['set a valid id with --id NAME'],
  },
  UNREADABLE_FILE: {
    meaning: 'A TLS certificate or key file named by a flag could not be read.',
    causes: ['the path is wrong', 'this user may not read the file'],
    todo: ["check the path and the file's permissions"],
  },
} satisfies Record<string, Code>;
