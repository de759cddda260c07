// The concepts of the glossary, for `seq explain TERM` and docs/CONCEPTS.md. words.ts has the words of the tables.
import { term, type Term } from './code.js';

/** By topic. */
export const CONCEPTS: Record<string, Term[]> = {
  Cluster: [
    term(
      'cluster, cluster id',
      'A set of independent Redis servers (the nodes) and the sequencers that use them. It is not a Redis ' +
        'Cluster. Its id has the form ID.GENERATION.',
      'seq status',
    ),
    term(
      'node, Redis server, server, voter',
      'One standalone Redis server that votes on leaders and blocks and keeps the most recent blocks. Each node ' +
        'has an id, such as r1.',
      'seq node list',
    ),
    term(
      'sequencer, process, peer',
      'One `seq run` process, with an id such as seq-a. It accepts items, keeps the chain in its store, and is ' +
        'either the leader or a follower. Other sequencers are its peers.',
      'seq status',
    ),
    term(
      'quorum, majority, vote',
      'A majority of the member nodes: 2 of 3, or 3 of 5. Electing a leader and committing a block each need a ' +
        'quorum. Only admitted nodes vote.',
      'seq check quorum',
    ),
    term(
      'membership, member, configuration',
      'The list of nodes that belong to the cluster, with their addresses. The list is stored on the ' +
        'nodes, together with the cluster-wide (agreed) settings. Only `seq cluster resize` and `seq ' +
        'node replace` change the list. The --node flags only say where to connect first.',
      'seq node list',
    ),
    term(
      'agreed settings, cluster settings',
      'Settings that are stored on the nodes so that all sequencers use the same values, such as the ' +
        'de-duplication window and the maximum block size.',
      'seq cluster set --help',
    ),
    term(
      'lane, partition, shard',
      'An independent chain on the same Redis servers, with its own leader and epoch. Items are ordered within ' +
        'a lane, not across lanes. `--lane NAME` selects one.',
      'seq lane ls',
      'docs/LANES.md',
    ),
    term(
      'default lane',
      'The lane without a name, which `seq cluster init` creates. `--lane _default` selects it. ' +
        'Its nodes also hold the lane registry and the locks of `seq lock`.',
    ),
    term(
      'lane registry, registry, list of lanes',
      'The list of the lanes that `seq lane add` created, stored on the nodes. A lane in it is open (it runs), ' +
        'closed (its removal has begun) or removed.',
      'seq lane ls',
    ),
    term(
      'fleet',
      'A set of `seq run --lanes` processes. Each process runs many lanes: it leads some of them, ' +
        'and is a follower in the rest.',
      'docs/LANES.md',
    ),
    term(
      'cordon, uncordon',
      'To make a running sequencer hand over its lanes, and lead only when no other sequencer can.',
      'seq cordon --help',
    ),
    term(
      'freeze',
      'A limited period in which a lane refuses new items. Reads and elections continue.',
      'seq lane freeze --help',
    ),
    term(
      'group',
      'The processes of a fleet that have the same `--group`, usually two. One group stores and executes each lane.',
      'docs/LANES.md',
    ),
    term(
      'drain',
      'To hand all lanes of one `seq run --lanes` process over to the other processes, after which the ' +
        'process exits. `seq lane drain` and SIGTERM both start a drain.',
      'seq lane drain --help',
    ),
    term(
      'pin, pinned, placement, place, unpin',
      'An assignment of a lane to one `seq run --lanes` process, which should then lead that lane. ' +
        '`seq lane balance` does not move a pinned lane, whereas it does undo a `seq lane move`. The ' +
        'PLACE column shows both pins and moves.',
      'seq lane pin --help',
    ),
    term(
      'context',
      'A named set of node addresses and connection settings in the config file, as in kubectl. `-c NAME` ' +
        'selects one.',
      'seq context ls',
    ),
    term(
      'format level, format, level',
      'The version of the data format on the nodes. This release runs and changes only lanes of level 5. ' +
        '`seq cluster upgrade` raises a lower level, and it cannot be lowered.',
      'docs/UPGRADING.md',
    ),
    term(
      'lab',
      'A disposable cluster of real Redis servers and sequencers on this machine, for trying things out.',
      'seq lab --help',
    ),
    term(
      'audit record, audit, audit log, outcome, command',
      'A record on the nodes of one change by an operator: when it was made, by whom, with which command and ' +
        '--reason, and its outcome.',
      'seq history',
    ),
    term(
      'bootstrap, init, initialise, initialize',
      'The first set-up of a cluster or a lane on empty nodes, as done by `seq cluster init`.',
      'seq cluster init --help',
    ),
    term(
      'node timeout, timeout',
      'The time that one request to a node may take: --node-timeout, 100 ms by default. A request that times ' +
        'out may still have been executed. --timeout limits a whole command.',
      'seq explain NO_ANSWER',
    ),
  ],
  Data: [
    term(
      'item, index',
      'One submitted record of arbitrary bytes, such as one input line of `seq submit`. Its position is the ' +
        'height of its block and its index in that block.',
    ),
    term(
      'block, timestamp, block time',
      'A batch of items with a height, a timestamp and the hash of the previous block (its parent). It is the ' +
        'unit that the leader commits.',
    ),
    term(
      'chain, log, ledger',
      'The sequence of all committed blocks of one lane, linked by their hashes.',
      'seq stream tail',
    ),
    term(
      'stream, entry',
      'The Redis stream in which one node keeps its copies of the most recent blocks. An entry is one such ' +
        'copy, stamped with the epoch in which it was written.',
      'seq stream inspect',
    ),
    term(
      'height, offset, sequence number',
      'The position of a block in the chain, counted from 1. In a table of sequencers, HEIGHT is the newest ' +
        'block that the sequencer has.',
    ),
    term(
      'head, head hash, tip',
      'The newest block on a node or in a store. The HEAD column shows its height. The head of a node ' +
        'may still be uncommitted. In `seq stream verify`, the violation HEAD means that the newest ' +
        "block in a node's stream differs from the head that the node has on record.",
    ),
    term(
      'floor',
      'The highest height that a node has already trimmed, or 0. The node holds the blocks from floor ' +
        '+ 1 to its newest block (its head). Older blocks are read from a store or a backup.',
    ),
    term(
      'hash, parent, genesis, genesis block',
      'The SHA-256 value that identifies a block. It covers the hash of the previous block (the parent), or for ' +
        'block 1 a genesis value derived from the cluster id and the lane. Hashes detect corruption, not forgery.',
    ),
    term(
      'commit, proven',
      'A block is committed when a quorum of nodes has accepted it under the same epoch. A committed block is ' +
        'final.',
    ),
    term(
      'uncommitted, partial write, pending block',
      'A block that is not known to have reached a quorum, usually because the write is in progress or the ' +
        'leader died during it. The next leader either commits it or replaces it.',
      'seq stream inspect',
    ),
    term(
      'receipt, acknowledged, acknowledgement, ack',
      'The reply to a submitted item, with its position in the chain. It is sent only after the block is ' +
        'committed and synced to the disk of the sequencer that replies.',
      'docs/GUARANTEES.md',
    ),
    term(
      'idempotency key, key, de-duplication, de-duplication window, dedup, dedup window, exactly once',
      'A name that the client gives an item so that a retry is safe. An item that is sent again under the same ' +
        'key gets its original position and is not added twice. Keys are remembered within the de-duplication ' +
        'window, which `--dedup-window` and `--dedup-items` limit.',
    ),
    term(
      'unknown outcome',
      'A request was sent, but no reply established whether it took effect. It may have succeeded. Retry an ' +
        'item under the same idempotency key.',
      'seq explain OUTCOME_UNKNOWN',
    ),
    term(
      'store',
      "A sequencer's own copy of the chain on its local disk, in the directory given by --store. The nodes keep " +
        'only recent blocks, so the stores and backups are the long-term record.',
      'docs/DISK.md',
    ),
    term(
      'journal, write-ahead log, WAL, checkpoint',
      'The write-ahead log of a store. Blocks are synced to it before their receipts are sent, and are ' +
        "checkpointed into the store's LMDB database about once a second.",
      'docs/DISK.md',
    ),
    term(
      'retention, trim, trimming, retained, retained range',
      'The limit on how many blocks are kept. The nodes trim (delete) blocks beyond --retain-blocks or ' +
        '--retain-bytes, by default 1,000 blocks or 256 MiB. A store keeps every block unless --keep is set.',
      'docs/DISK.md',
    ),
    term(
      'feed, cursor',
      'A feed is an HTTP stream of committed blocks or items from a sequencer. A cursor identifies one ' +
        'item in a feed, so that a consumer can resume after that item.',
      'docs/HTTP.md',
    ),
    term(
      'backup, restore, point-in-time restore, PITR, target',
      'An incremental copy of the chain in a directory or an S3 bucket (the target). A restore builds a new ' +
        'store from it, optionally only up to a given time or height. A Redis dump is not a backup of the chain.',
      'docs/BACKUP.md',
    ),
    term(
      'compaction, compact, prune, segment, round',
      'Each backup run (a round) adds small files. `seq backup prune` compacts them into larger ' +
        'segment files, and with --keep it also deletes old blocks. To limit the size of a store or a ' +
        'node instead, see retention.',
      'docs/BACKUP.md',
    ),
    term(
      'bundle',
      'A diagnostic file written by `seq stream export`, with the state and streams of all nodes. Read-only ' +
        'commands can examine it offline with --from-bundle. It is not a backup.',
      'seq stream export --help',
    ),
    term(
      'sync, synced, fsync, durable',
      'A block is synced when a sequencer has flushed it to the disk of its store, so that it survives a power cut.',
    ),
    term(
      'propose, proposed, proposal',
      'The leader proposes a block by sending it to the nodes. The block is uncommitted until a quorum has ' +
        'accepted it.',
    ),
  ],
  Leadership: [
    term(
      'lease, leader lock, lock',
      "The leader's time-limited right to write, held as an expiring lock key on a quorum of nodes. It lasts " +
        '--ttl (3 s by default) and is renewed while the leader works. `seq lock` offers separate named locks, ' +
        'also with leases, for your own jobs.',
      'seq check leader',
    ),
    term(
      'term, leadership',
      'The period in which one sequencer leads under one epoch. A leader can renew its term under a higher ' +
        'epoch without giving up the lease.',
      'seq history',
    ),
    term(
      'epoch, epoch drift, drift',
      'A counter on each node that every election raises, like a Raft term number. A node rejects writes from a ' +
        'lower epoch, which stops a stale leader. Epoch drift means that the nodes have different epochs.',
      'seq epoch show',
    ),
    term(
      'fence, fencing token, fencing',
      'A token that lets an external system, such as a database, reject a former leader or lock ' +
        'holder. The fencing token increases with each new term of a lane and each new holder of a lock, ' +
        'even across recoveries. A leader is fenced when the nodes reject its writes.',
      'docs/LOCKS.md',
    ),
    term(
      'election, promotion, promote, claim, candidate',
      'The way in which a follower (the candidate) becomes leader. The candidate acquires the lock on ' +
        'a quorum of nodes (promotion), raises the epoch on those nodes (claim), and commits any block ' +
        'that the previous leader may have committed.',
      'seq history',
    ),
    term(
      'failover, takeover',
      "An unplanned change of leader. A follower takes over automatically when the old leader's lease expires. " +
        'For a planned change, see stepdown.',
      'seq history',
    ),
    term(
      'stepdown, switchover, handover, step down',
      'A planned change of leader. The leader releases its lease so that a follower can take over at once. With ' +
        '--to, the election is briefly reserved for the named sequencer (a handover).',
      'seq stepdown --help',
    ),
    term(
      'hold, on hold, pause, maintenance mode, resume',
      'A temporary pause of leader elections, set by `seq hold` and lifted by `seq resume` or when it ' +
        'expires. The current leader continues, but if it fails, no follower takes over until the hold ' +
        'ends.',
      'seq hold --help',
    ),
    term(
      'heartbeat, presence, presence record, announce, announcement, post',
      'A record that each running sequencer refreshes on the nodes, with its role, height and address. With ' +
        'automatic recovery, each store has a heartbeat too. Heartbeats do not decide who leads.',
      'seq status',
    ),
    term(
      'stale leader, zombie, zombie leader',
      'A former leader that does not know yet that it has lost its lease, for example after a long pause. It ' +
        'cannot commit a new block, because a quorum of nodes rejects its old epoch.',
      'seq explain FENCED',
    ),
    term(
      'split-brain, fork',
      'Two leaders that each commit their own chain. Quorums and epochs prevent this during crashes, pauses and ' +
        'network partitions. It remains possible if a quorum of nodes is rolled back unnoticed, or if an operator ' +
        'overrides a safety check.',
      'docs/GUARANTEES.md',
      'seq explain TWO_LEADERS',
    ),
    term(
      'cut off, network partition, isolated',
      'Running, but unable to reach other machines. A leader that is cut off from a quorum of nodes loses its ' +
        'lease. A node that is cut off from the leader falls behind, although it may still respond to your ' +
        'commands.',
      'seq status',
    ),
  ],
  'Repair and recovery': [
    term(
      'divergence, divergent, diverge, divergent stream',
      'A node has diverged when it holds a block that differs from the committed block at the same height. A ' +
        'node that only lacks blocks is lagging.',
      'seq stream inspect',
      'seq repair plan',
    ),
    term(
      'orphan block, orphaned, supersede, superseded, superseded by',
      'An uncommitted block that an earlier leader left on a node, at a height where another block was ' +
        'committed. No receipt was issued for it. The leader supersedes (replaces) it and keeps a copy as ' +
        'evidence.',
      'seq stream orphans',
    ),
    term(
      'backfill, catch up, refill',
      'To copy committed blocks to a node that lacks them. The leader does this automatically, and `seq repair` ' +
        'does it when there is no leader. A new sequencer also backfills, by copying older blocks into its store.',
      'seq repair plan',
    ),
    term(
      're-admission, re-admit, re-admitted, admission, admit, admitting',
      'The procedure that gives a node its vote back after it restarted or lost data. The leader backfills the ' +
        'node and then admits it. This is automatic, unless the leader runs with --no-readmit.',
      'seq node admit --help',
    ),
    term(
      'incarnation',
      "One lifetime of a node's data, from the node's admission until it restarts or loses data. Each " +
        'incarnation has its own id, and only the admitted one may vote, so a node that may have lost ' +
        'data cannot keep voting.',
    ),
    term(
      'quarantined, quarantine',
      "If a node's data contradicts the leader's chain, the leader ignores that node until the " +
        "leader's term ends or the node is repaired.",
      'seq repair plan',
    ),
    term(
      'set aside, aside',
      "A node's stream is set aside when it is renamed, instead of deleted, before a new stream is " +
        'built on that node. The old stream is kept for a day as evidence.',
      'seq stream orphans',
    ),
    term(
      'repair',
      'To make the streams of the nodes match the committed chain again. It needs a quorum of admitted nodes. ' +
        'Without one, the cluster needs a recovery.',
      'seq repair plan',
    ),
    term(
      'recovery, recover, disaster recovery, quorum loss',
      'To rebuild the cluster from the best chain in the stores and on the nodes, after a quorum of nodes ' +
        'restarted or lost its data.',
      'seq cluster recover --dry-run',
      'docs/RECOVERY.md',
    ),
    term(
      'automatic recovery, auto-recover, power cut, power failure',
      'A recovery that the sequencers carry out themselves, once every store on the roster (the list ' +
        "of the cluster's stores) has a running sequencer. `seq status` reports whether the cluster " +
        'would recover automatically from a power cut.',
      'docs/RECOVERY.md',
    ),
    term(
      'roster',
      'The list of all sequencer stores that are registered for automatic recovery. ' +
        'Automatic recovery waits for every store on it, ' +
        'because any of those stores may hold the newest acknowledged block.',
      'seq store forget --dry-run',
    ),
    term(
      'generation',
      'The number after the dot in the cluster id. Every recovery raises it, which locks out nodes and ' +
        'sequencers that still have the state from before the recovery.',
    ),
    term(
      'doubt',
      'In a recovery plan, a reason why acknowledged blocks might be lost, such as a store that could ' +
        'not be read. A plan with doubts must be confirmed with --accept-possible-loss, unless the plan ' +
        'reports its risk of data loss as "none".',
      'seq cluster recover --dry-run -o wide',
    ),
    term(
      'plan, plan digest, digest',
      'A plan lists the changes that a command would make, and its digest is a hash of that list. `--confirm ' +
        'DIGEST` applies the plan only if it is still the same.',
    ),
    term(
      'risk of data loss, risk, data loss',
      'The first line of a recovery plan. "none" means that no acknowledged item can be lost. ' +
        '"possible" means that a known store was not read and may hold newer items. "unknown" means that ' +
        'the command cannot tell which stores exist.',
      'seq cluster recover --dry-run',
    ),
  ],
  Applications: [
    term(
      'child, child process, state machine',
      'Your own program, which a sequencer starts from the command after `--`. With --apply it applies ' +
        'committed items as a replicated state machine. With --producer exec it builds the blocks.',
      'docs/APPLICATIONS.md',
    ),
    term(
      'producer',
      'The part of a leader that builds blocks: either the built-in `batch` producer, or a child process (`exec`).',
      'docs/EXEC.md',
    ),
    term(
      'snapshot, manifest',
      "A saved copy of a child process's state at one height, so that it can start without replaying the whole " +
        'chain. Its manifest lists its files. It is unrelated to a Redis RDB snapshot.',
      'seq snapshot --help',
    ),
    term(
      'state digest',
      "A hash of a child process's state after a block. Sequencers compare these digests to detect replicas " +
        'whose state has diverged.',
      'seq explain STATE_DIVERGED',
    ),
    term(
      'dialect',
      'The key layout that a command reads. `--dialect fuel` reads the Redis streams of fuel-core, and never ' +
        'writes to them.',
      'docs/FUEL.md',
    ),
    term(
      'outvoted',
      "A replica (one sequencer's copy of the application state) is outvoted when a majority of the " +
        "replicas report another state digest for the same block. The replica's sequencer then neither " +
        'leads nor answers queries.',
      'seq explain STATE_DIVERGED',
    ),
  ],
};
