// Reason codes of `seq status`, `check` and `doctor`, the verdict words, and the classes of a height
// (docs/PROTOCOL.md section 9).
import type { Code } from './code.js';

export const VERDICTS = {
  OK: {
    meaning: 'There is a leader, blocks are being committed, and all nodes agree.',
    causes: [],
    todo: ['nothing'],
  },
  WARN: {
    meaning: 'The cluster commits blocks, but something needs attention before the next failure.',
    causes: ['the cause is printed next to the verdict WARN, or on the line below it'],
    todo: ['run the command on the `next:` line'],
  },
  CRIT: {
    meaning: 'The cluster cannot commit blocks, or a safety guarantee is broken.',
    causes: ['the cause is printed next to the verdict CRIT, or on the line below it'],
    todo: ['run the command on the `next:` line'],
  },
  UNKNOWN: {
    meaning:
      'Too few nodes responded to determine the state of the cluster. This does not mean that the ' +
      'cluster is down or empty.',
    causes: ['nodes or the network are down', 'the node timeout is too short'],
    todo: ['restore the connection to the nodes that did not respond', 'raise --node-timeout'],
  },
  STATE_DIVERGED: {
    meaning:
      'The child processes of two sequencers reported different state digests (hashes of the ' +
      'application state) after the same block. The chain is intact. A sequencer whose digest differs ' +
      "from the majority's does not lead, answer queries or offer its snapshots. If no digest has a " +
      'majority, the leader continues and the other sequencers do not take over. This code is also ' +
      'used when a child process replays a block and gets a different digest or different results than ' +
      'were recorded. Its sequencer then returns no results for those blocks. If that child process ' +
      'reports a version, its sequencer also neither leads nor answers queries.',
    causes: [
      'the child process reads a clock, draws random numbers, or depends on the iteration order of a map',
      'two versions of the child process compute different states or digests',
      'disk or memory corruption',
    ],
    todo: [
      'run `seq status` to see the first height at which the state differs, and the state digests',
      'on the sequencer with the wrong state, fix the child process, remove any state that the child ' +
        'process saves on its own, and restart the sequencer',
      'if the sequencers are evenly split on the application state, start one more sequencer with an ' +
        'empty store; the state that it computes breaks the tie',
      'or restart the sequencer that has the right state once with --trust-state, so that its ' +
        'application state overrules that of the other sequencers',
      'if a deployment changed the outcome of old blocks, go back to the earlier build of the ' +
        'application, and test the next build with `seq replay`',
      'if the new outcome of old blocks is intended, restart each sequencer once with --trust-state, ' +
        'which replaces the recorded state digests and results with the new ones',
      "if a sequencer's state differs again after it was rebuilt, give that sequencer an empty store, " +
        "so that it loads a snapshot of another sequencer's state",
    ],
  },
  REPLAY_DIFFERS: {
    meaning:
      'During `seq replay`, the child process returned a state digest or results for a block that ' +
      'differ from the recorded ones.',
    causes: [
      'the new build has new logic that also applies to old items',
      'the new build computes its state digest differently, for example over a new field of the state',
      'the child process reads a clock, draws random numbers, or depends on the iteration order of a map',
    ],
    todo: [
      'run `seq replay` with the build that originally applied these blocks; if its results differ ' +
        'too, the application is not deterministic',
      'make the application switch to new logic only after a special item in the chain, so that old ' +
        'blocks replay unchanged (docs/APPLICATIONS.md, "Deploying")',
    ],
  },
  REPLAY_FAILED: {
    meaning:
      'During `seq replay`, the child process exited, reported a failure, missed a deadline or wrote an invalid ' +
      'line.',
    causes: ['the child process cannot handle an item or a snapshot', 'the command after -- cannot be started'],
    todo: [
      "read the child process's output on stderr",
      'make the child process return an error result for the item that it fails on, or decline the ' +
        'snapshot that it cannot load, and replay again',
      'if the test snapshot at the end of the replay failed, check how the child process saves and ' +
        'loads its state, and the free space in TMPDIR',
    ],
  },
  PRODUCER_BEHIND: {
    meaning:
      'A child process applies blocks more slowly than they are committed. Its sequencer is not chosen ' +
      'as successor in a planned leader change, and leads only if no other sequencer can. On a leader, ' +
      'receipts wait for the child process.',
    causes: [
      "the sequencer's host is slow or overloaded",
      'some items take the child process a long time to apply',
      'the child process stops applying blocks while it writes a snapshot',
    ],
    todo: [
      'wait until the child process has caught up',
      'if the child process stays behind, give its host more CPU, or submit fewer items',
    ],
  },
  SNAPSHOT_DAMAGED: {
    meaning:
      'A snapshot of the application state does not match its checksums, or belongs to another chain. ' +
      'It is not loaded. An older snapshot is used instead, or one from another sequencer or the ' +
      'backup.',
    causes: [
      'disk corruption',
      'the child process wrote into the snapshot directory that it was given to load',
      'a recovery lost blocks',
    ],
    todo: [
      'run `seq snapshot` to take a new snapshot',
      'the damaged snapshot is kept in a directory named set-aside, next to the other snapshots',
    ],
  },
  SNAPSHOT_FAILED: {
    meaning: 'A snapshot could not be written, fetched or loaded. Earlier snapshots are kept, and commits continue.',
    causes: [
      'the child process is down or behind',
      'the disk is full',
      'the child process wrote a symbolic link into the snapshot',
      'the sequencer from which the snapshot is fetched does not respond',
      'one build of the child process cannot read what another build wrote',
      'the child process loses or changes data when it saves or loads a snapshot',
    ],
    todo: [
      'fix the cause that the message reports, and run `seq snapshot`',
      'if no snapshot loads and the chain is trimmed, start the application build that wrote the snapshots',
    ],
  },
  NO_SNAPSHOTS: {
    meaning: 'The sequencer was asked for a snapshot, but it has no child process that can write one.',
    causes: [
      'the sequencer runs no child process',
      'the child process did not list the feature "snapshot" in its hello message',
    ],
    todo: [
      'see "Snapshots" in docs/EXEC.md',
      'to copy the blocks instead of the application state, run `seq backup create`',
    ],
  },
  NO_QUORUM: {
    meaning: 'Fewer than a majority of the nodes are reachable and admitted, so nothing can be committed.',
    causes: ['nodes are down or unreachable', 'nodes have restarted and are not admitted'],
    todo: [
      'bring the unreachable nodes back',
      'if they respond but have lost their data, run `seq cluster recover --dry-run`',
    ],
  },
  NO_LEADER: {
    meaning: 'There is no leader, so nothing is committed.',
    causes: [
      'no sequencer is running, or the nodes deny access to all of them',
      'leader elections are paused (`seq hold`)',
      "the previous leader's lease has not expired yet",
      'no sequencer is ready to lead',
    ],
    todo: [
      'run `seq status` to see which cause applies',
      'start the sequencers again, each with the store and the flags that it had',
      'if leader elections are paused, run `seq resume`',
    ],
  },
  LEADER_UNKNOWN: {
    meaning: 'Too few nodes responded to tell whether there is a leader.',
    causes: ['the nodes that did not respond may hold the lock of a leader'],
    todo: ['restore the connection to those nodes', 'raise --node-timeout'],
  },
  LEADER_STALLED: {
    meaning: 'The leader holds the lease, but cannot produce blocks.',
    causes: ["the leader's block producer is not ready", "the leader's store cannot be written"],
    todo: ['run `seq stepdown`, so that another sequencer leads', "read the leader's log"],
  },
  LEADER_SILENT: {
    meaning: 'The leader holds the lease, but sends no heartbeats.',
    causes: [
      'it was killed',
      'the leader is paused (SIGSTOP), or its host hangs',
      'the leader is partitioned from the nodes, or the nodes reject its heartbeats',
    ],
    todo: [
      'wait until the lease expires; a standby sequencer then takes over',
      'if there is no standby, start the sequencer again',
    ],
  },
  LEASE_CLOSING: {
    meaning: 'The leader is late in renewing its lease, and will lose the lease unless a renewal succeeds soon.',
    causes: [
      'the leader is paused or overloaded',
      'the leader cannot reach a quorum in time',
      "the leader's block producer is slow",
    ],
    todo: ['run `seq status --watch` to see whether the leader recovers', 'do not restart a node now'],
  },
  FORKED: {
    meaning:
      'A lane has two chains, and both may have acknowledged items. The lane has stopped until an operator chooses ' +
      'the chain that continues.',
    causes: [
      'after a power cut, sequencers with outdated stores (removed earlier with `seq store forget`) ' +
        'started first and recovered their old chain; a sequencer with an up-to-date store then returned ' +
        'with different blocks',
    ],
    todo: [
      'copy the stores of both chains, and do not yet empty any of them or run `seq store forget`',
      'seq status prints one recovery command for each chain; run the command for the chain that you ' +
        'want to keep (docs/RECOVERY.md)',
      'then give empty stores to the sequencers of the discarded chain, and have clients resubmit the lost items',
    ],
  },
  TWO_LEADERS: {
    meaning:
      'Two sequencers lead different sets of nodes of one cluster, each with its own membership. This ' +
      'is a split brain. Each leader writes a chain and acknowledges items.',
    causes: [
      'two sequencers were started with --adopt-nodes and different lists of nodes',
      'the membership was edited by hand',
    ],
    todo: [
      'stop the sequencer mentioned in the message, and every client that submits to that sequencer',
      'run `seq stream diff` on each list of nodes to find the items that are only in the wrong chain, and ' +
        'submit them again',
      'empty the Redis servers that hold the wrong chain (FLUSHALL) before you use them again',
    ],
  },
  NODES_SET_BACK: {
    meaning:
      'The nodes were rolled back without a restart. A sequencer has a committed block that no node ' +
      'holds any more. Nothing is lost if that sequencer leads, because it writes the block back to ' +
      'the nodes. While that sequencer runs, sequencers that lack the block do not take over.',
    causes: [
      'virtual machine snapshots of a quorum of nodes were resumed',
      'DEBUG RELOAD was run, or all keys were restored from an old copy after FLUSHALL',
      "a recovery did not read one sequencer's store, and that sequencer returned with newer blocks " +
        'before the next block was committed',
    ],
    todo: [
      'do nothing if the sequencer that has the block becomes the leader within seconds',
      'if another sequencer leads, run `seq stepdown --to ID`',
      'if the sequencer that has the block does not take over because it is not ready, `seq status -o ' +
        'wide` shows why',
      'if the store that has the newer blocks is lost, stop its sequencer; the other sequencers then ' +
        'continue without those blocks',
    ],
  },
  LOCK_STUCK: {
    meaning:
      "A node's leader lock lasts longer than any lease, or never expires. No leader is renewing it, and no " +
      'sequencer can take it until it expires.',
    causes: ["the server's clock was set back while the lock was held", 'the lock was written by hand'],
    todo: ['run `seq stepdown --revoke`, which checks that the holder is not writing and then frees the lock'],
  },
  NO_STANDBY: {
    meaning: 'There is a leader, but no other sequencer could take over.',
    causes: [
      'the other sequencers crashed or were stopped',
      'the other sequencers are not ready, because their stores are behind',
      'only sequencers started with --lanes are running, and they accept no items for the default lane',
    ],
    todo: ['start another sequencer with `seq run`', 'run `seq status -o wide` to see why a sequencer is not ready'],
  },
  DIVERGED: {
    meaning:
      'A node is behind, and its last block differs from the committed block at that height. The committed ' +
      'chain is not affected.',
    causes: ['an old leader wrote a block to this node, but did not reach a quorum', 'the stream was edited by hand'],
    todo: [
      'run `seq stream inspect` to see the first divergent height',
      'if there is a leader that can reach the node, wait; the leader replaces the block',
      'otherwise run `seq repair`',
      'see docs/DIVERGENCE.md',
    ],
  },
  NOT_INITIALISED: {
    meaning: 'The nodes are empty. The cluster was never initialised, or all of its nodes have lost their data.',
    causes: ['seq cluster init was not run', 'all data was lost'],
    todo: [
      'if the cluster had a chain, run `seq cluster recover --store DIR --dry-run`',
      'only if the cluster is new, run `seq cluster init`',
    ],
  },
  ALREADY_INITIALISED: {
    meaning: 'The cluster was already initialised. A node that appears empty may have lost its data.',
    causes: [
      'seq cluster init was run before',
      'a store or another sequencer holds blocks of a cluster whose nodes are empty',
    ],
    todo: ['run `seq status`', 'if the nodes have lost their data, run `seq cluster recover --dry-run`'],
  },
  CHAIN_EXISTS: {
    meaning: 'The nodes are empty, but a running sequencer has a chain that was committed on these nodes.',
    causes: ['all nodes lost their data at once'],
    todo: [
      "run `seq cluster recover --dry-run` to plan rebuilding the nodes from the sequencers' stores",
      'if you no longer want the old chain, first stop the sequencers that hold it',
    ],
  },
  CLUSTER_MIXED: {
    meaning: 'The nodes belong to different clusters.',
    causes: ['the list of nodes mixes addresses of two clusters'],
    todo: ['run `seq config show --origin` to see where each address comes from'],
  },
  NODE_DOWN: {
    meaning: 'A node is unreachable, or did not respond within the node timeout.',
    causes: ['the server or the network is down', 'the server hangs'],
    todo: ['run `redis-cli -u URL ping`', 'if the node is far away, raise --node-timeout'],
  },
  NODE_REFUSED: {
    meaning: 'A node responds, but rejects requests.',
    causes: [
      'the Redis server is loading its data, read-only, out of memory, or denies access',
      'the Redis server rejects writes because its disk is full or replicas are missing',
    ],
    todo: ['run `seq explain CODE` with the error code in the message'],
  },
  NODE_NOT_ADMITTED: {
    meaning: 'A node may have lost data, so it has no vote until it is re-admitted.',
    causes: ['it restarted', "the node's data is gone or damaged", 'it is new'],
    todo: [
      'if there is a leader, wait; the leader re-admits the node, unless it runs with --no-readmit or ' +
        'cannot reach the node',
      'run `seq node admit --on ID` to wait for the re-admission',
      'if there is no leader, run `seq repair`',
    ],
  },
  NODE_FOREIGN: {
    meaning: 'A node reports that it belongs to another cluster or has another id.',
    causes: [
      'an address is wrong',
      'the addresses of two nodes were swapped',
      'the server was made a replica of another node',
    ],
    todo: [
      'run `seq config show --origin` to see where the address comes from',
      'if the server holds a copy of another node of this cluster, `seq status` prints the commands that fix it',
      'if the server is meant to be this node and nobody needs its data, empty the server (FLUSHALL); ' +
        'the leader then admits it',
    ],
  },
  NOT_MEMBER: {
    meaning:
      'A node given in --node, SEQ_NODE or the context is not a member of the cluster. The membership ' +
      'is stored on the nodes, and a list of addresses does not change it.',
    causes: [
      'the node list belongs to another cluster, or is out of date',
      'a server was added to the node list, but not to the cluster',
      'the node was removed from the cluster, but not from the node list; `seq run` ignores that node',
    ],
    todo: ['run `seq status` to see the members', 'remove the node from --node, SEQ_NODE or the context'],
  },
  NODE_LAGGING: {
    meaning: 'A node lacks committed blocks.',
    causes: [
      'the leader is backfilling the node, because it was unreachable',
      'it is slow',
      'the leader cannot reach the node, although this command can (because of a firewall, DNS, TLS or ' +
        'a password)',
      'the previous leader stopped before the node had caught up',
    ],
    todo: [
      'if the leader is backfilling the node, run `seq wait --for healthy`',
      "if the leader cannot reach the node, run `redis-cli -u URL ping` on the leader's host and fix " +
        'the connection',
      'if there is no leader, run `seq repair`',
      'see docs/DIVERGENCE.md',
    ],
  },
  NODE_FENCED: {
    meaning: "A node's epoch is above the leader's, so the node rejects the leader's writes.",
    causes: ['an election attempt reached only this node', 'the epoch was raised by hand'],
    todo: ['wait; the leader starts a new term with a higher epoch', 'run `seq epoch show` to see the epochs'],
  },
  NODE_UNLEASED: {
    meaning: "The leader does not hold this node's lock.",
    causes: ['the lock expired while the node was slow', 'the node has only just become reachable again'],
    todo: ['wait; the leader takes the lock again with its next write'],
  },
  NODE_ORPHAN: {
    meaning: "A node's last block differs from the committed block at the newest height of the chain.",
    causes: ['an old leader wrote the block to this node, but did not reach a quorum'],
    todo: [
      'run `seq stream inspect` to see both blocks',
      'if there is a leader, wait; it replaces the block',
      'otherwise run `seq repair`',
      'see docs/DIVERGENCE.md',
    ],
  },
  PENDING_BLOCK: {
    meaning:
      'The newest block was found on fewer than a quorum of admitted nodes. If nodes that are unreachable or have ' +
      'lost data could have completed a quorum, the block may already be committed and acknowledged. Otherwise it ' +
      'is uncommitted, and may still be committed or replaced.',
    causes: [
      'the leader failed in the middle of a write',
      'a write is in progress',
      'nodes are unreachable or have lost data',
    ],
    todo: [
      'if there is no quorum, follow the steps of `seq status` first',
      'run `seq repair`, which commits the block',
      'or start a sequencer; the next leader commits or replaces the block',
    ],
  },
  SAME_ADDRESS: {
    meaning: 'Several sequencers advertise the same address, so forwarded requests may reach the wrong one.',
    causes: ['--advertise was copied from another host', '--advertise is the address of a load balancer'],
    todo: [
      'run `seq status -o wide` to see the addresses',
      'start each sequencer with its own --advertise http://HOST:PORT',
    ],
  },
  LEADER_UNREACHED: {
    meaning: 'A follower has never reached the leader at its advertised address, so it cannot forward submissions.',
    causes: [
      'the leader runs without --http',
      '--advertise is wrong',
      'a firewall blocks the connection',
      'the sequencers use different tokens',
      "--http-ca does not cover the leader's certificate",
    ],
    todo: ['run `seq status -o wide` to see the addresses', "read the follower's log for the cause"],
  },
  CONFIG_DRIFT: {
    meaning: 'Sequencers of one cluster run with different node lists or limits.',
    causes: ['the configuration was changed on only some of the sequencers'],
    todo: [
      "run `seq status -o wide` to compare the sequencers' settings",
      'restart the sequencers one at a time with the same settings',
    ],
  },
  NODE_ADDRESS: {
    meaning:
      'Two addresses are known for a node, and one of them leads to a different server. The message says which ' +
      'address is used, and why.',
    causes: [
      'the node list has the address of a replica, of another server or of a replaced server, or an ' +
        'address that does not respond',
      'the address in the membership is unreachable from this host',
    ],
    todo: ['run `seq node list`', 'use the address given in the message'],
  },
  CLOCK_OFF: {
    meaning:
      "The clock of a node or sequencer is more than 2 s off the median of the nodes' clocks. Block timestamps " +
      'follow the median, so nothing is lost and no idempotency key expires early.',
    causes: ['no time synchronisation on that host', 'a clock that was set by hand', 'a paused virtual machine'],
    todo: ['run `chronyc tracking` on that host', 'run `seq doctor` to see all clocks'],
  },
  RETENTION_NARROWED: {
    meaning:
      'The leader keeps fewer blocks on the nodes than configured, because the nodes are low on ' +
      "memory. Nothing is lost, because the sequencers' stores have every block.",
    causes: ['maxmemory is below the size of the retained blocks', 'other applications use the same servers'],
    todo: [
      'run `seq doctor` to see the memory of each node',
      'raise maxmemory on every node, or lower --retain-blocks or --retain-bytes',
    ],
  },
  RETENTION_CLOSING: {
    meaning: 'A follower is so far behind that the nodes will soon have trimmed the blocks it needs next.',
    causes: [
      "the follower's disk or network is too slow for the load",
      'it was paused',
      'the nodes retain too few blocks',
    ],
    todo: [
      'seq status -o wide',
      "check the follower's disk and log",
      'raise --retain-blocks and --retain-bytes of every sequencer',
    ],
  },
  STORE_ABSENT: {
    meaning:
      'Automatic recovery is not possible now, so a power cut would need a manual recovery. Automatic ' +
      'recovery waits for every store on its list (the roster). Either one of those stores has no ' +
      'running sequencer, or the list is empty.',
    causes: [
      "the store's sequencer was taken out of service",
      'the store was emptied, copied or restored from a backup',
      'the cluster is used only for `seq lock`, so no sequencer is running',
    ],
    todo: [
      "start the store's sequencer again with that store; if the cluster is used only for locks, start " +
        'any sequencer',
      'only if the store is gone for good, run `seq store forget STORE`',
    ],
  },
  RETENTION_LOST: {
    meaning:
      "The nodes have trimmed blocks that a follower's store lacks. The follower fetches them from another " +
      'sequencer, and cannot lead until it has caught up.',
    causes: [
      'the follower fell behind because it was down for a long time',
      'it is new',
      'the follower fell behind because it was too slow for the load',
    ],
    todo: [
      'if another sequencer runs with --http and has the missing blocks, wait; the follower fetches ' +
        'them automatically',
      'if the sequencer that has the blocks sends no heartbeats to these nodes, give the follower that ' +
        "sequencer's address with --peer URL",
      'if the other sequencers have trimmed the blocks too, restart the follower with a --backup that holds them',
      "if no backup has the missing blocks, save the follower's blocks with `seq backup create TARGET " +
        '--store DIR`, and restart the follower with --keep',
      'if you give the follower an empty store and automatic recovery is on, run `seq store forget`, ' +
        "so that automatic recovery no longer waits for the follower's old store",
    ],
  },
  ITEM_FOUND: {
    meaning: 'The item is in a committed block.',
    causes: [],
    todo: ['nothing'],
  },
  ITEM_WAITS: {
    meaning: 'A sequencer has received the item, but it is not in a committed block yet.',
    causes: ["the item's block is being committed", 'there is no leader, and the item waits for the next leader'],
    todo: ['run `seq status`'],
  },
  ITEM_NOT_SEEN: {
    meaning: 'All sequencers responded, including the leader, and none has the item in its chain.',
    causes: [
      'the item was never submitted',
      'it was refused',
      'a sequencer received the item, but exited before the item was committed',
      "the item's idempotency key is older than the de-duplication window",
      'the key is mistyped',
    ],
    todo: [
      'submit the item again under the same key',
      'if the item may be older than the de-duplication window, search for it first with `seq stream ' +
        'tail --items`',
    ],
  },
  ITEM_UNKNOWN: {
    meaning: 'No sequencer that responded has the item in its chain, but some sequencers did not respond.',
    causes: [
      'a sequencer is down',
      'the address or token used for a sequencer is wrong',
      "the part of a sequencer's store that would hold the item is damaged",
    ],
    todo: [
      'run `seq status`',
      'run `seq trace` again with --http URL, giving the address of the sequencer that did not respond',
    ],
  },
  EMPTY: {
    meaning: 'The node responds, but holds no seq data.',
    causes: ['the server is new', 'the server has lost its data'],
    todo: [
      'for a new cluster, run `seq cluster init`',
      'otherwise run `seq status`, which shows how the node will be re-admitted',
    ],
  },
  COMMITTED: {
    meaning:
      'The block is committed, because a quorum of nodes holds it from the same epoch, or because a ' +
      'valid later block builds on it.',
    causes: [],
    todo: ['nothing'],
  },
  PENDING: {
    meaning:
      'The newest block was found on fewer than a quorum of admitted nodes. The block may be committed ' +
      'later. It may also be committed already, if a node that accepted it is unreachable or has lost ' +
      'data.',
    causes: ['a write is in progress, or the leader failed during one'],
    todo: ['wait for a leader to commit or replace the block; if there is no leader, run `seq repair`'],
  },
  UNDETERMINED: {
    meaning: 'Too few admitted nodes responded to tell whether the block is committed.',
    causes: ['nodes are unreachable, or have lost data'],
    todo: ['follow the steps of `seq status`, and run the command again'],
  },
  ORPHAN: {
    meaning:
      'An uncommitted block at a height where a different block is committed. The leader or `seq ' +
      'repair` replaces the uncommitted block, and the node keeps a copy of it as evidence.',
    causes: ['an old leader wrote the block, but did not reach a quorum'],
    todo: ['if there is no leader, run `seq repair`', 'run `seq stream orphans` to list replaced blocks'],
  },
  DAMAGED: {
    meaning:
      "A block's hash, parent link or fields do not match its content. If a node is shown as damaged, " +
      'its stream and its admission record disagree.',
    causes: ['the stream was edited by hand', 'memory or file corruption', 'Redis evicted keys', 'a partial restore'],
    todo: ['run `seq stream verify` to list the damage', 'run `seq repair` to rebuild the node from the other nodes'],
  },
  MISSING: {
    meaning: 'The node has a hole in its stream. It lacks a block, but holds blocks below and above it.',
    causes: ['entries were deleted by hand', 'a partial restore'],
    todo: ['run `seq stream verify` to list the holes', 'run `seq repair` to rebuild the node from the other nodes'],
  },
  WIPED: {
    meaning: 'The node has no admission record, so it may have lost its data.',
    causes: ['it was flushed', 'the Redis server restarted without persistence'],
    todo: ['if there is a leader, wait; it re-admits the node', 'otherwise run `seq repair`'],
  },
  RESTARTED: {
    meaning: "The server's run id has changed since the node was admitted, so it may have lost its last writes.",
    causes: ['the server restarted', 'a replica was promoted', 'a dump was restored'],
    todo: ['if there is a leader, wait; it re-admits the node', 'otherwise run `seq repair`'],
  },
} satisfies Record<string, Code>;
