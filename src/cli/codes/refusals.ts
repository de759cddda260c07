// Refusal words: why a node said no (docs/PROTOCOL.md section 4). Nothing was executed on a node that refused.
import type { RefusalReason } from '../../core/protocol/types.js';
import type { Code } from './code.js';

export const REFUSALS: Record<RefusalReason, Code> = {
  LOCK_HELD: {
    meaning: 'Another leadership term holds the leader lock on this node, so no other sequencer can acquire the lock.',
    causes: ['a leader is running normally', 'a leader died, and its lease has not expired yet'],
    todo: [
      'no action is needed: the lock becomes free when its TTL expires, unless the leader renews it',
      'run `seq status` to see who holds the lock',
    ],
  },
  HELD: {
    meaning:
      'An operator has paused leader elections with `seq hold`. No sequencer can become leader until ' +
      'the pause ends.',
    causes: ['an operator ran `seq hold`'],
    todo: ['run `seq status` to see who paused elections, and why', 'run `seq resume` to allow elections again'],
  },
  HANDOVER: {
    meaning:
      'A planned leader change is in progress. Only the named successor can become leader, for at most one lease ' +
      'period, or for 2 s after `--revoke`.',
    causes: ['an operator ran `seq stepdown --to ID`'],
    todo: ['no action is needed: any sequencer can be elected again after that time'],
  },
  CONFIG_STALE: {
    meaning:
      'The node rejected a request because the node has a newer cluster membership than the sequencer ' +
      'that sent the request. In rare cases, the two memberships differ although they have the same ' +
      'version number.',
    causes: [
      'another leader re-admitted or replaced a node',
      'a request arrived late',
      'the membership was edited by hand, or two sequencers adopted different node lists',
    ],
    todo: [
      "if the node's membership is newer, no action is needed: the sequencer adopts it and retries",
      'if the membership differs but has the same version, `seq status` shows the affected node and ' +
        'the command that fixes it',
      'run `seq history` to see recent membership changes',
    ],
  },
  NOT_MEMBER: {
    meaning:
      'The node rejected a request because its id now belongs to another server, or because the ' +
      'node was re-admitted while the request was on its way. Two servers must never count as one node.',
    causes: [
      'two servers respond for one node id, because of an old address, a Sentinel failover or an edited context',
      'the node was re-admitted at another address while the request was on its way',
    ],
    todo: [
      'run `seq status` to see which server is the member',
      'stop the server that is not the member, or correct the address with --node ID=URL',
    ],
  },
  EPOCH_MOVED: {
    meaning: "The node rejected a candidate for leader, because the node's epoch changed after the candidate read it.",
    causes: ['another sequencer was elected in the meantime', 'the request was delayed on its way to the node'],
    todo: ['no action is needed: the next attempt reads the epoch again'],
  },
  FENCING_ERROR: {
    meaning:
      "The node rejected a write because the sender is no longer the leader on this node. The node's " +
      "lock has expired or has another holder, the node's epoch is higher than the sender's, or " +
      'another term has claimed the same epoch.',
    causes: [
      'the lease expired during a pause or a network delay, and another sequencer was elected',
      'the epoch was raised by hand',
    ],
    todo: [
      'if it happens once, no action is needed: a leader that has lost its quorum becomes a follower',
      'run `seq history` to see the leader changes',
      'run `seq epoch show` to compare the epochs',
    ],
  },
  HEIGHT_EXISTS: {
    meaning:
      'The node rejected a block because the node already has a different block at that height. The ' +
      'rejection identifies the existing block, and does not count as a vote.',
    causes: ['an earlier leader wrote a block to this node, but did not reach a quorum'],
    todo: [
      'if there is a leader, no action is needed: the leader resolves the conflict at that height automatically',
      'run `seq stream inspect` to compare the nodes',
    ],
  },
  GAP: {
    meaning: 'The node rejected a block because the node lacks one or more of the blocks before that block.',
    causes: ['the node was unreachable for a while', 'the node was slow'],
    todo: ['no action is needed: the leader backfills the node', 'run `seq check lag` to see how far behind it is'],
  },
  PARENT_MISMATCH: {
    meaning:
      "The node rejected a block because the block's parent is not the node's newest block. The node " +
      'has an orphan block (an uncommitted block left by an old leader) as its newest block.',
    causes: ['an earlier leader wrote a block to this node that was never committed'],
    todo: [
      'if there is a leader, no action is needed: it replaces the orphan block',
      'run `seq stream inspect` to compare the nodes',
    ],
  },
  TRIMMED: {
    meaning: 'The node has already deleted the block at this height, because it keeps only recent blocks.',
    causes: ['the height is at or below the highest height that the node has trimmed (its floor)'],
    todo: ["read the block from a sequencer's block feed or store"],
  },
  CONFLICT: {
    meaning: 'Two different blocks exist at one height in a way that the protocol never produces.',
    causes: [
      'a stream entry was edited by hand',
      'a node lost data without the loss being detected, and kept its vote',
      'a bug in seq',
    ],
    todo: [
      'run `seq stream inspect --height H` to see both blocks',
      "prevent new elections with `seq hold`, and keep the nodes' data and the stores as evidence",
      'run `seq repair plan` to see the options',
    ],
  },
  NOT_BEHIND: {
    meaning:
      'The node rejected a request to rebuild its stream from scratch, because the node is close ' +
      'enough to the leader for a normal backfill.',
    causes: ['the node caught up before the request arrived'],
    todo: ['no action is needed'],
  },
  WOULD_DEPOSE: {
    meaning: 'The node refused to raise its epoch, because that would depose the leader that holds its lock.',
    causes: ['a leader is running'],
    todo: [
      "use `seq epoch heal`, which by default raises nodes only to the leader's epoch",
      'to change the leader, use `seq stepdown`',
    ],
  },
  NOT_ADMITTED: {
    meaning: 'The node may have lost data, so it has no vote until it is re-admitted.',
    causes: [
      'the server restarted, so its run id has changed (admission state "restarted")',
      'the node is empty, or its admission record is gone (admission state "pristine" or "wiped")',
      'the node\'s stream does not match its admission record (admission state "damaged")',
      'the cluster is being initialised, or the node is being re-admitted',
    ],
    todo: [
      'if there is a leader, no action is needed: it re-admits the node',
      'run `seq node admit --on ID` to wait for the re-admission',
      'if fewer than a quorum of nodes are admitted, run `seq cluster recover`',
    ],
  },
  WRONG_CLUSTER: {
    meaning: 'A node, store or sequencer has a different cluster id, generation or node id than expected.',
    causes: [
      'an address is wrong',
      'the context or client still uses the cluster id from before the last `seq cluster recover`',
      'two node addresses are swapped in the configuration',
    ],
    todo: [
      'run `seq config show --origin` to check the addresses and the cluster id',
      'run `seq node list` to see what the nodes report',
    ],
  },
  NOT_READY: {
    meaning: 'The node is not ready for the next step of its re-admission.',
    causes: ['the backfill is not complete', 'the server restarted again during the re-admission'],
    todo: ['no action is needed: the leader starts the re-admission again'],
  },
  STALE_NONCE: {
    meaning:
      'The node rejected a request from a re-admission that has already ended, or that a newer ' +
      're-admission has replaced.',
    causes: ['the request was delayed on its way to the node', 'another leader started the re-admission again'],
    todo: ['no action is needed'],
  },
  EXPECTATION: {
    meaning:
      'The change was rejected because the cluster no longer matches --expect-leader, --expect-epoch, or the ' +
      'state that was shown at the prompt.',
    causes: ['the leader changed in the meantime'],
    todo: ['run `seq status`, and repeat the command if it is still needed'],
  },
  NOT_PRISTINE: {
    meaning: 'The node cannot be initialised because it is not empty.',
    causes: ['the server already belongs to a cluster', 'the server has leftover keys with the prefix seq:'],
    todo: ['run `seq status` to see what the server holds', 'use an empty server, or another database number'],
  },
  BAD_ARGUMENT: {
    meaning: 'A Lua script on the node received an invalid argument.',
    causes: ['different releases of seq are in use', 'a bug in seq'],
    todo: ['use the same release of seq on all hosts'],
  },
  WRONG_TYPE: {
    meaning: "A Redis key that this cluster needs holds another program's data.",
    causes: ['another program uses the same database and key prefix'],
    todo: ['give the cluster its own Redis database'],
  },
  LOADING: {
    meaning: 'The Redis server is still loading its data from disk.',
    causes: ['the server has just started'],
    todo: ['wait until it has loaded, then run `seq status`'],
  },
  BUSY: {
    meaning:
      'A sequencer has reached a limit on its pending submissions, queries or other requests (HTTP 503), or a ' +
      'Redis server is blocked by a long-running script. In a batch, the items before the first rejected one may ' +
      'be in the chain.',
    causes: [
      'items are submitted faster than they are committed, so the queue is full or longer than --max-queue-time',
      'pending requests use all the memory or sockets that the process allows for the lane',
      'queries arrive faster than the child process answers them',
      'too many requests are pipelined, lanes are being changed, or snapshots are being downloaded',
      'on a node, another Redis client is running a long script',
    ],
    todo: [
      'wait for the Retry-After time, then send the request again, with the same keys for rejected items',
      'if it persists, read the field `why` of the error, and run `seq status`',
      'for a node, wait until the script has ended, or run `redis-cli script kill`, ' +
        'which stops only a script that has not written',
    ],
  },
  READONLY: {
    meaning: 'The Redis server is a replica, so it rejects writes.',
    causes: [
      "the node's address points to a replica",
      'a managed Redis service has failed over',
      "the replica's link with its master is down (Redis replies MASTERDOWN)",
    ],
    todo: ["change the node's address to that of the primary"],
  },
  NOREPLICAS: {
    meaning: 'The Redis server rejects writes because too few of its replicas are connected.',
    causes: ['min-replicas-to-write is set on the server'],
    todo: ['reconnect the replicas, or set min-replicas-to-write to 0 unless another application relies on it'],
  },
  MISCONF: {
    meaning: 'The Redis server rejects writes because it cannot save its data to disk.',
    causes: ['the disk is full', 'the data directory is not writable'],
    todo: [
      'free space or fix the permissions on that server',
      'redis-cli info persistence',
      'after a failed snapshot, run `redis-cli bgsave`, because Redis accepts writes only once a snapshot succeeds',
    ],
  },
  OOM: {
    meaning:
      'The Redis server is out of memory (it has reached maxmemory). It still accepts new blocks from the leader, ' +
      'but rejects other writes, such as a backfill.',
    causes: ['maxmemory is smaller than the total size of the retained blocks', 'the server also holds other data'],
    todo: ['raise maxmemory on the server, or lower --retain-bytes on the sequencers'],
  },
  UNSUPPORTED: {
    meaning: 'The server responds, but lacks a feature that a node needs. It has no vote, and retrying will not help.',
    causes: [
      'the server runs in Redis Cluster mode',
      'INFO lacks run_id or master_replid, or is not allowed in scripts',
      'a required command is missing',
    ],
    todo: ['run `seq explain SERVER_UNSUPPORTED` to see what a Redis server must support'],
  },
  NOPERM: {
    meaning: 'The Redis user lacks permission for a command, key or channel that is needed.',
    causes: ["the user's ACL is too restrictive"],
    todo: [
      'run `seq status`, which shows the missing permission and the command that grants it',
      'for a dedicated user, `seq doctor --acl` prints the complete rule, which replaces all other rights',
    ],
  },
  NOAUTH: {
    meaning: 'Redis authentication failed. The password is missing or wrong.',
    causes: [
      'no password is configured',
      'the password was changed on the server, or the user is unknown or disabled (Redis replies WRONGPASS)',
    ],
    todo: [
      'set SEQ_PASSWORD_FILE to a file that contains the password',
      "or save the password file's path in the context with `seq context set NAME --password-file FILE`",
    ],
  },
};
