// Errors of the commands that add, move, freeze and remove lanes.
import type { Code } from './code.js';

export const LANES = {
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
    meaning:
      'A sequencer refused to create or remove a lane, because it would not run a lane with that name. Or it ' +
      'refused to start (exit code 78), because it would stop serving the default lane.',
    causes: [
      "the name does not match the sequencer's `--lanes`",
      'the sequencer runs without `--lanes`',
      "the store's last start served a default lane with items, and this start's `--lanes` lacks `_default`",
      '`--lanes` has `_default`, and the child process uses protocol 1',
    ],
    todo: [
      'send the request to a sequencer whose `--lanes` matches the name, or choose a name that matches',
      'for a refused start, add `_default` to `--lanes`, or add `--intended lanes` (docs/LANES.md)',
    ],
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
    meaning: 'The lane cannot be removed yet, because a sequencer is still running it. Its data has not been deleted.',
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
  LANES_LEFT: {
    meaning:
      'The default lane was not changed, because some other lanes do not have the change yet. This applies to ' +
      "`--auto-recover`, and to the removal of a server. Lanes are discovered through the default lane's nodes. A " +
      'lane that shares no server with the default lane could not be found, and its name could be reused by ' +
      'mistake.',
    causes: [
      'a lane has no leader to apply the change',
      'the command was run without --lanes',
      'a lane was added while the command was running',
      'a lane refers to the same Redis servers by other node ids than the default lane does',
    ],
    todo: [
      'if a lane has no leader, start a sequencer for it or remove the lane',
      "run the same command again; to remove a server, add --lanes '*', which changes the default lane last",
      'to remove a server from only the default lane, add --leave-lanes; keep the old server running, and move the ' +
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
      'the leader has not yet seen that the lane has forked, or that an automatic recovery has begun',
    ],
    todo: [
      'if the leader has not yet seen a fork or a recovery, repeat the command after a few seconds',
      'otherwise use the node addresses that the leader uses, which are in its log',
    ],
  },
} satisfies Record<string, Code>;
