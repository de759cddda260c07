// Errors of the commands that change a cluster on purpose: confirmation, hand-over, hold, epochs.
import type { Code } from './code.js';

export const OPERATOR = {
  PLAN_STALE: {
    meaning: 'The plan digest given to --confirm does not match the current plan. Nothing was changed.',
    causes: ['the cluster changed after the plan was shown', 'the plan digest is mistyped'],
    todo: ['run the command with --dry-run, and review the new plan'],
  },
  CANDIDATE_NOT_FOUND: {
    meaning: 'No running sequencer has this id. The nodes have no heartbeat from it.',
    causes: ['the id is mistyped', 'the sequencer is not running, or cannot reach any node'],
    todo: ['run `seq status` to list the sequencers'],
  },
  CANDIDATE_NOT_READY: {
    meaning:
      'The named sequencer cannot take over now, for the reason in the error message. The current leader keeps ' +
      'its lease.',
    causes: [
      "the successor's store is behind the committed chain",
      "the successor's block producer is not ready",
      'the successor runs with a different node list than the leader',
      "the successor's heartbeats have stopped",
    ],
    todo: ['run `seq status -o wide` to see which sequencers are ready to lead', 'choose another sequencer'],
  },
  BENCH_NO_QUORUM: {
    meaning:
      'The benchmark stopped because fewer than a quorum of nodes accepted one of its blocks. The ' +
      "benchmark's temporary lane was removed.",
    causes: ['nodes are failing or slow', '--node-timeout is too short for these servers'],
    todo: ['run `seq status` and `seq doctor` to check the nodes', 'retry with `seq bench --node-timeout 1s`'],
  },
  REQUEST_REFUSED: {
    meaning: 'The request was rejected, either by every node before anything was written, or repeatedly by the leader.',
    causes: [
      'too few nodes are admitted',
      'the nodes are loading their data or are read-only',
      'the leader refused the request, for the reason given in the error message',
    ],
    todo: ['run `seq status` to find the cause, then try again'],
  },
  LANE_LOST: {
    meaning:
      'The lane was registered, but no node has any of its data. It is not recreated automatically, because an ' +
      'empty lane with the same name would be a second chain.',
    causes: ['the nodes lost their data, and no store of this lane was available to the recovery'],
    todo: [
      'run `seq cluster recover --store DIR --dry-run` with the store of a process that ran the lane',
      'only if no store has the lane, run `seq lane add LANE --anew`, which starts a new chain with its own ' +
        'cluster id',
    ],
  },
  LANES_FORGOTTEN: {
    meaning:
      'Fewer than a quorum of nodes still have the lane registry (the list of lanes). The lanes keep running, ' +
      'but the registry cannot be read or changed, because it is unknown which lanes were open and which names ' +
      'were used.',
    causes: [
      'nodes lost their data one after another, before the lane registry was copied back to the emptied nodes',
      'the cluster was recovered after it lost its quorum',
      'the cluster never had named lanes, and its nodes lost their data while an older release was running',
    ],
    todo: [
      'bring back any unreachable nodes that still have their data',
      'run `seq cluster recover`, which can also restore the lane registry from a store (--store DIR)',
      'until the registry is restored, `seq lane ls` does not work, but the logs of the `seq run ' +
        '--lanes` processes list their lanes',
      'or run `seq lane add --from-file lanes.txt --list-was-lost`, which rebuilds the registry from what the ' +
        'nodes still have plus the lanes in the file; do not list a removed lane, because stores may still hold ' +
        'its chain',
    ],
  },
  LANE_REMOVED: {
    meaning:
      'This lane has been closed or removed. Its name cannot be reused, because stores may still hold its chain.',
    causes: ['an operator ran `seq lane rm`', 'an application sent `DELETE /v1/lanes/NAME`'],
    todo: ['run `seq lane ls` to see the open lanes', 'for a new lane, choose another name'],
  },
  LANE_LIMIT: {
    meaning: 'A request to create a lane was refused, because the cluster already has 5,000 open lanes.',
    causes: ['an application creates lanes, and does not remove them when it has finished with them'],
    todo: [
      'run `seq lane ls`, and remove the lanes that are no longer used',
      'or create the lane with `seq lane add LANE`, to which the limit does not apply',
    ],
  },
  LANE_NOT_SERVED: {
    meaning: 'A sequencer refused to create or remove a lane, because it would not run a lane with that name.',
    causes: ["the name does not match the sequencer's `--lanes`", 'the sequencer runs without `--lanes`'],
    todo: ['send the request to a sequencer whose `--lanes` matches the name, or choose a name that matches'],
  },
  LANE_NOT_FOUND: {
    meaning: 'The cluster has no registered lane with this name, or the sequencer that was asked does not run it.',
    causes: [
      'the lane name or pattern is mistyped',
      'the lane was not created with `seq lane add` or `PUT /v1/lanes/NAME`',
    ],
    todo: ['run `seq lane ls` to list the lanes', 'create the lane with `seq lane add LANE`'],
  },
  LANE_OTHER_CLUSTER: {
    meaning: 'A lane with this name already exists on these servers, but it has a different cluster id.',
    causes: ['the existing lane is a separate cluster, because it was created by `seq cluster init --lane`'],
    todo: ['run the existing lane as a separate cluster with `seq run --lane`', 'or choose another name'],
  },
  DRAINING: {
    meaning:
      'A `seq run --lanes` process is handing its lanes over to the other processes, and will then ' +
      'exit. It accepts no new lanes.',
    causes: [
      'an operator ran `seq lane drain`',
      'the process received SIGTERM',
      'the drain is stuck, because no other process can lead one of its lanes',
    ],
    todo: [
      'wait for the drain to finish with `seq lane drain ID --wait`',
      'if the drain is stuck, start another process, or cancel the drain with `seq lane drain ID --undo`',
    ],
  },
  LANE_IN_USE: {
    meaning:
      'The lane cannot be removed yet, because a sequencer is still running it. The lane is now closed, and its ' +
      'data has not been deleted.',
    causes: [
      'a sequencer was started for this lane with --lane',
      'a sequencer stopped a few seconds ago, and its heartbeat has not expired yet',
    ],
    todo: ['stop that sequencer, then run the command again'],
  },
  LANE_MOVED: {
    meaning:
      'This process is being drained (it is handing over its lanes before it exits), and another ' +
      'process now leads the lane. No item of the request was accepted.',
    causes: ['an operator ran `seq lane drain`', 'the process received SIGTERM'],
    todo: ['send the same request to the address in the response, or to another process'],
  },
  FREEZE_UNCONFIRMED: {
    meaning: 'The start or end of a freeze was not confirmed. Do not rely on either state.',
    causes: [
      'the freeze expired, or another operator ended it, before the accepted items were committed',
      'the lane lost its leader, or its producer does not take the accepted items',
    ],
    todo: ['seq status', 'run the command again, with a longer --for or --timeout'],
  },
  LANE_PINNED: {
    meaning: 'The lane was not moved, because it is pinned to another process.',
    causes: ['an operator ran `seq lane pin`'],
    todo: ['pin the lane to the new process with `seq lane pin`, or remove the pin with `seq lane unpin`'],
  },
  LANES_NOT_MOVED: {
    meaning:
      'Some lanes did not move to their new process before the timeout. The sequencers keep trying to move them.',
    causes: [
      'the process that should take over the lane is still catching up, or has stopped',
      "leader elections in the lane are paused (`seq hold`), or one of the lane's nodes is being " + 're-admitted',
      'the lane changed its leader recently, which delays the next move',
    ],
    todo: ['run `seq lane ls` to see the current leaders', 'run the same command again to keep waiting'],
  },
  NODE_MOVED: {
    meaning: "The command used a node's old address. The node has since moved to another server.",
    causes: ['an operator ran `seq node replace`'],
    todo: ['update the address in the context, or pass --node ID=URL', 'run `seq history` to see the change'],
  },
  ONE_AT_A_TIME: {
    meaning: 'Another node is being changed. Only one node can be changed at a time.',
    causes: ['a re-admission or a replacement is in progress'],
    todo: ["wait for the other node's change to finish with `seq node admit`, then run the command again"],
  },
  LANES_LEFT: {
    meaning:
      'The change would remove a server from the default lane while other lanes still use that server. ' +
      "Lanes are discovered through the default lane's nodes. A lane that shares no server with the " +
      'default lane could not be found, and its name could be reused by mistake.',
    causes: [
      'the command was run without --lanes',
      'a lane was added while the command was running',
      'a lane refers to the same Redis servers by other node ids than the default lane does',
    ],
    todo: [
      "run the same command with --lanes '*', which changes the other lanes first and the default lane last",
      'if a lane has no leader, start a sequencer for it or remove the lane',
      'to change only the default lane, add --leave-lanes; keep the old server running, and move the ' +
        'other lanes off it before the next membership change',
    ],
  },
  LANE_OUT_OF_REACH: {
    meaning:
      'The change would put a quorum of this lane on servers that the default lane does not use. The lane might ' +
      "then not be found, because lanes are discovered through the default lane's nodes.",
    causes: [
      'this lane already moved one node to another server without the other lanes, and the change ' +
        'would move a second node',
    ],
    todo: [
      "apply each membership change to all lanes with --lanes '*' before you make the next change",
      'to skip this check, add --leave-lanes',
    ],
  },
  LANES_UNKNOWN: {
    meaning:
      'The command could not find out which lanes use these servers, because fewer than a quorum of nodes could ' +
      'be scanned.',
    causes: ['some nodes did not respond', 'the Redis user lacks the ACL permission +scan'],
    todo: [
      'run `seq status` to check the nodes',
      'run `seq doctor --acl` to print the required ACL rule',
      'if the servers hold only the default lane, add --leave-lanes',
    ],
  },
  STILL_LED: {
    meaning:
      'The recovery was refused because a leader is still running on a quorum of nodes. Recovering now would ' +
      'create a second chain.',
    causes: [
      'the listed servers are restored copies of old nodes, and the cluster has since moved to other servers',
      "the leader's nodes cannot be reached from this host",
    ],
    todo: ['use the node addresses that the leader uses, which are in its log'],
  },
  FORMAT_NEWER: {
    meaning:
      "A newer release wrote this data, such as a lane's configuration, a registry entry, a backup or the " +
      'config file. This release cannot read it, and leaves it unchanged.',
    causes: [
      'the cluster was upgraded, but this host still has an older release',
      'the data was edited by hand; this is likely if the error names only one node',
    ],
    todo: ["install the release that the cluster's sequencers run"],
  },
  FORMAT_TOO_LOW: {
    meaning:
      'This feature needs a higher format level, because it writes data that older releases cannot read. At the ' +
      'current level, those releases can still lead the cluster.',
    causes: ['an older release created the cluster, and its format level was never raised'],
    todo: ['run `seq cluster upgrade --dry-run` to see what would change', 'then run `seq cluster upgrade`'],
  },
  OLDER_SEQUENCER: {
    meaning: 'A running sequencer is too old to support the new format level, or a cordon.',
    causes: [
      'a host has not been upgraded yet',
      'the sequencer stopped a few seconds ago, and its heartbeat has not expired yet',
    ],
    todo: [
      'upgrade or stop the sequencer that runs the older release',
      'run `seq cluster upgrade --dry-run` to see the release of each sequencer',
    ],
  },
  OLD_SERVER_SILENT: {
    meaning:
      'A server that was a member does not respond, so it cannot be retired (told to reject all ' +
      'further requests) before another server takes its place. If it is only cut off by the network, ' +
      'it could keep voting and cause a split-brain.',
    causes: [
      'the old server is switched off or unreachable',
      'the node list has the address of an empty server, or of a copy of the node, instead of the ' +
        "member's own address",
      "the member's recorded address cannot be reached from this host",
    ],
    todo: [
      "bring the old server back, or use the address that the cluster's membership has for that node",
      'or check the old server to make sure that it is permanently stopped, and confirm that with ' +
        '--old-server-is-gone',
    ],
  },
  QUORUM_AT_RISK: {
    meaning: 'The change was refused because it would leave fewer voting nodes than a quorum.',
    causes: ['another node is unreachable, is not admitted, or is still being re-admitted'],
    todo: [
      'run `seq status` to check the other nodes',
      'wait until the other nodes are re-admitted, with `seq node admit`, then run the command again',
    ],
  },
  REQUEST_UNANSWERED: {
    meaning:
      'The leader did not act on the request before the timeout. It is still the leader, and the request was ' +
      'withdrawn.',
    causes: ['the leader can reach too few nodes', '--timeout is too short'],
    todo: [
      'run the command again with a longer --timeout, or change the leader with `seq stepdown`',
      'if the leader has stopped writing altogether, run `seq stepdown --revoke`',
    ],
  },
  HANDOVER_UNKNOWN: {
    meaning:
      'The stepdown was requested, but no new leader committed a block before the timeout. The handover may ' +
      'have happened, or may still happen.',
    causes: ['the next leader is slow to take over', 'nodes or the network failed during the handover'],
    todo: ['run `seq status` to see the current leader', 'run `seq history` to see whether the leader changed'],
  },
  WRONG_SUCCESSOR: {
    meaning: 'The leader stepped down, but a different sequencer took over than the one you named.',
    causes: [
      'the named sequencer failed while taking over',
      'the named sequencer did not take over within one lease period, during which only it could be elected',
    ],
    todo: ['run `seq status` to check that the sequencer you chose is ready', 'then run `seq stepdown --to ID` again'],
  },
  LEADER_ANSWERS: {
    meaning: 'The lease was not revoked, because the leader is still writing.',
    causes: ['--revoke was used on a healthy leader'],
    todo: ['run `seq stepdown` without --revoke'],
  },
  PARTIAL: {
    meaning: 'The change was only partly applied. The output lists the nodes or lanes to which it was applied.',
    causes: ['some nodes are unreachable or not admitted', 'the leader changed during the operation'],
    todo: ['run `seq status` to find the cause', 'then run the command again to finish the change'],
  },
  CHANGE_REFUSED: {
    meaning: 'Every node rejected the change. Nothing was written.',
    causes: ['the nodes are not admitted', 'the nodes are loading their data or are read-only'],
    todo: ['run `seq status` to check the nodes'],
  },
  EPOCH_BEHIND: {
    meaning: "A node's epoch is lower than the cluster's current epoch.",
    causes: ['the node was unreachable during the last election'],
    todo: ["if there is a leader, no action is needed: it raises the node's epoch", 'otherwise run `seq epoch heal`'],
  },
  UNDER_REPLICATED: {
    meaning: 'A committed block is missing from one or more nodes.',
    causes: ['a node was unreachable, or is slow'],
    todo: [
      'if there is a leader, no action is needed: it backfills the node',
      'run `seq stream diff --on ID` to see which blocks are missing',
    ],
  },
  NOT_COMPARED: {
    meaning: 'The comparison is incomplete, so it is not known whether the streams match.',
    causes: [
      'a node did not respond, or stopped responding while it was being read',
      'no block is known to be committed at the compared heights',
    ],
    todo: ['run `seq status` to check the nodes', 'run the command again with a longer --node-timeout'],
  },
  DIFFERENT: {
    meaning: "The node's stream differs from the committed chain, or from the other node in the comparison.",
    causes: [
      'the node is lagging',
      "the node's newest block is an orphan block (an uncommitted block left by an old leader)",
      'the stream was edited by hand',
    ],
    todo: [
      'run `seq stream inspect` to see which blocks differ',
      'run `seq stream verify` to check for damaged entries',
    ],
  },
  STRAY: {
    meaning:
      "A node's stream has unexpected entries: an entry above the newest height that the node has on " +
      'record, a second entry at that height, or an entry at a height that the node has already ' +
      'trimmed. These entries are never read as blocks, and the node has no vote.',
    causes: ['the entries were added by hand', 'another program writes to the same Redis key'],
    todo: [
      'stop whatever writes the unexpected entries',
      'run `seq stream verify` to list the unexpected entries',
      'if there is a leader, it rebuilds and re-admits the node automatically',
    ],
  },
  FINDINGS: {
    meaning: 'The cluster is working, but `seq doctor` found something on a server that should be changed.',
    causes: ['each finding in the output of `seq doctor` describes its own cause'],
    todo: ['run `seq doctor`, and apply the fix that it gives for each finding'],
  },
  VIOLATIONS: {
    meaning: 'A node holds data that the protocol never writes. The output lists each violation with its evidence.',
    causes: [
      'the data was edited by hand',
      'the data was only partly restored',
      "the server's memory or data file is corrupt",
    ],
    todo: [
      'run `seq stream inspect --height HEIGHT` to compare the nodes at that height',
      'run `seq repair plan` to see how the node can be repaired',
      "run `seq node admit --on ID` to wait for the node's re-admission",
    ],
  },
  CLUSTER_MOVES: {
    meaning: 'No repair plan could be made, because the nodes kept changing while they were read.',
    causes: ['an election or a re-admission is in progress', 'a person or another program is writing to the nodes'],
    todo: ['run `seq status` to see whether there is a leader now', 'then run the command again'],
  },
  CHOICE_NEEDED: {
    meaning:
      'Two blocks conflict at one height, and it cannot be determined which one was acknowledged. An operator ' +
      'must choose. Nothing was written.',
    causes: ['a stream was edited by hand', 'a server lost data without restarting'],
    todo: ['run `seq repair plan` to see both blocks', 'choose one with `seq repair plan --choose-block HASH`'],
  },
  CHOICE_NOT_FOUND: {
    meaning: 'The hash given to --choose-block does not identify exactly one conflicting block.',
    causes: ['the hash is mistyped or too short', 'the conflict was resolved in the meantime'],
    todo: ['run `seq repair plan` to see the current conflicts'],
  },
  CHOICE_REFUSED: {
    meaning: "This block cannot be chosen, because a sequencer's store holds the other block as committed.",
    causes: ['a client may already have a receipt for the block that the store holds'],
    todo: ['choose the block that the store holds, with `seq repair plan --choose-block HASH`'],
  },
  LOCKS_HELD: {
    meaning: 'There is no leader, but the repair cannot take the lease, because too many nodes are still locked.',
    causes: [
      'a leader stopped a moment ago, and its lease has not expired yet',
      'another repair is running, or was interrupted',
    ],
    todo: ['wait until the locks expire, then run the command again'],
  },
  REPAIR_NEEDED: {
    meaning: 'A node lacks committed blocks, holds different blocks, or has lost its data.',
    causes: [
      'the node was unreachable',
      "the node's stream was edited by hand",
      "the node's data was only partly restored",
    ],
    todo: ['run `seq repair plan` to see what would change', 'run `seq repair` to apply that plan'],
  },
  UNDECIDABLE: {
    meaning: 'The repair skips a node because its stream could not be read.',
    causes: ['the node did not respond', 'the server belongs to another cluster or program'],
    todo: ['run `seq doctor` to check the node', 'when the node responds again, run `seq repair plan` again'],
  },
  REPAIR_LOST: {
    meaning: 'The repair could not acquire the lease, so it wrote no blocks.',
    causes: [
      'a sequencer became leader in the meantime',
      'another operator started a repair at the same time',
      'a node changed after the plan was made',
    ],
    todo: ['run `seq repair plan` to see whether a repair is still needed'],
  },
  REPAIR_UNDER_WAY: {
    meaning: "The leader is already carrying out another operator's repair.",
    causes: ['two repairs were started at the same time'],
    todo: ['wait until that repair has finished, then run `seq repair plan`'],
  },
  REPAIR_REFUSED: {
    meaning: 'The leader refused the repair, for the reason in the error message. Nothing was changed.',
    causes: ['the leader runs an older release', "the block given to --choose-block is not in the leader's chain"],
    todo: ['run `seq repair plan` to make a new plan'],
  },
  REPAIR_UNANSWERED: {
    meaning: 'The repair request was sent, but the leader did not report a result before the timeout.',
    causes: [
      'the leader is still working on the repair',
      "the leader's term ended",
      'the leader can reach too few nodes',
      "another operator's request replaced this repair request",
    ],
    todo: [
      'run `seq repair plan` to see what is left to repair',
      'run `seq history` to see whether the leader recorded a result',
    ],
  },
  NOTHING_TO_UNDO: {
    meaning: 'There is no repair to undo. The nodes that responded have no record of one.',
    causes: ['no repair was made', "the repair's record has been trimmed from the audit log"],
    todo: ['run `seq history` to see the recorded changes'],
  },
  STORE_SILENT: {
    meaning:
      "The repair could not read a sequencer's store. That store may hold the block that the repair " +
      'would discard, and may have recorded it as committed.',
    causes: [
      'the sequencer is stopped or hanging',
      'the sequencer has no HTTP address',
      'the sequencer requires a bearer token',
    ],
    todo: [
      'start the sequencer, or give access to its store with --store DIR, --peer URL or --http-token-file FILE',
      'skip the store with --without-store ID only if you know that it does not hold the block that ' +
        'would be discarded',
    ],
  },
  UNDO_REFUSED: {
    meaning: 'The repair cannot be undone, because a client may already rely on the block that the repair committed.',
    causes: [
      'there is a leader, or there has been one since the repair',
      'a node did not respond',
      'a store already holds the block that the repair committed',
    ],
    todo: ['run `seq stream orphans` to see the blocks that the repair replaced'],
  },
  REPAIR_UNFINISHED: {
    meaning: 'The repair did not finish on every node. It left no partly written blocks, so it is safe to repeat.',
    causes: ['a node became unreachable during the repair', 'the lease expired'],
    todo: ['run `seq repair plan` to see what still needs repair', 'run `seq repair` again'],
  },
  MARGIN_LOW: {
    meaning: 'The cluster can tolerate fewer node failures than the check requires.',
    causes: [
      'nodes are down, not admitted or lagging',
      'the threshold (--margin-warn or --margin-crit) is too high for a cluster of this size',
    ],
    todo: ['run `seq status`, and fix the nodes that are not OK'],
  },
  BOOTSTRAP_MIXED: {
    meaning:
      'Two initialisations ran at the same time, and each one reserved some of the nodes. Neither can finish. ' +
      'No block was written.',
    causes: ['two operators, or two sequencers with different node lists, initialised the cluster at the same time'],
    todo: [
      'run the commands printed with the error, which remove the Redis keys of one of the two initialisations',
      'then run `seq cluster init` again',
    ],
  },
  REDIS_TOO_OLD: {
    meaning: 'The Redis server is too old. A node needs Redis 6.2 or newer.',
    causes: ['the host has an old Redis package'],
    todo: ['install a newer redis-server on that host', 'run `seq doctor` to check it'],
  },
  EVICTION: {
    meaning:
      'A Redis server may evict keys when its memory is full. A node that silently loses keys can cause a ' +
      'split-brain.',
    causes: ['maxmemory-policy is not set to noeviction'],
    todo: [
      'redis-cli -u URL config set maxmemory-policy noeviction',
      'also set it in redis.conf, so that it survives a restart',
    ],
  },
  REPLICA: {
    meaning: 'The Redis server is a replica, so it cannot be a node. It rejects writes, and only mirrors its primary.',
    causes: ['--node has the address of a replica', 'Sentinel demoted the server'],
    todo: ['use independent primary servers as nodes'],
  },
} satisfies Record<string, Code>;
