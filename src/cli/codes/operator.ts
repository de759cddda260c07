// Errors of the commands that set up a cluster, or change its leader, members or format.
import type { Code } from './code.js';

export const OPERATOR = {
  PLAN_STALE: {
    meaning: 'The plan digest given to --confirm does not match the current plan. Nothing was changed.',
    causes: ['the cluster changed after the plan was shown', 'the plan digest is mistyped'],
    todo: ['run the command with --dry-run, and review the new plan'],
  },
  ROLLOUT_STOPPED: {
    meaning:
      'A rollout stopped at one target, and touched no further one. The sequencer of that turn stays cordoned. ' +
      'If nothing had been changed yet, the exit code is 75.',
    causes: [
      'the command failed, did not end in time, restarted nothing, or restarted another target',
      'the restarted target did not become ready, for example because the new build diverges or crashes',
      'the restarted sequencer has lost its child process, its address, its backup or a security setting',
      'the cluster is worse than at the start, or the next restart did not become safe within --timeout',
    ],
    todo: [
      'run `seq status`, and fix the cause, for example by installing the earlier build again',
      'run the printed command, which repeats that target and continues with the others',
      'or give the rollout up with --abandon',
    ],
  },
  BAD_ROLLOUT_TARGET: {
    meaning: 'The command of a rollout has {id} or {host}, but a target has no safe value for it. Nothing was changed.',
    causes: [
      'a sequencer reports no host, or its id runs on several hosts',
      'the address of a node is a Unix socket, or names sentinels',
      'the value has other characters than letters, digits and . _ -, or begins with . or -',
    ],
    todo: ['use {id} in the command, and let a script look up the host', 'or leave the target out with --only'],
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
      'The data on the nodes has a format level below 5. This release can read such a lane, but does not run or ' +
      'change it, because older releases can still lead it.',
    causes: [
      'an older release created the cluster, and its format level was never raised',
      '`seq cluster upgrade` was interrupted',
    ],
    todo: ['run `seq cluster upgrade --dry-run` to see what would change', 'then run `seq cluster upgrade`'],
  },
  OLDER_SEQUENCER: {
    meaning:
      'A running sequencer has a release older than 1.0.0. A sequencer of this release does not start beside it. ' +
      'Those that already run continue.',
    causes: [
      'a host has not been upgraded yet',
      'the sequencer stopped a few seconds ago, and its heartbeat has not expired yet',
    ],
    todo: [
      'upgrade every sequencer to 1.0.0 first, or stop them all and start them with this release (docs/UPGRADING.md)',
      'if the other sequencers already run this release, upgrade or stop the older one',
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
  FINDINGS: {
    meaning: 'The cluster is working, but `seq doctor` found something on a server that should be changed.',
    causes: ['each finding in the output of `seq doctor` describes its own cause'],
    todo: ['run `seq doctor`, and apply the fix that it gives for each finding'],
  },
  LOCKS_HELD: {
    meaning: 'There is no leader, but the repair cannot take the lease, because too many nodes are still locked.',
    causes: [
      'a leader stopped a moment ago, and its lease has not expired yet',
      'another repair is running, or was interrupted',
    ],
    todo: ['wait until the locks expire, then run the command again'],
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
      'if another application relies on eviction on that server, give this node a server of its own',
      'otherwise set maxmemory-policy to noeviction in redis.conf, or in the parameters of a managed service',
      'run `seq doctor`, which prints the command for a running server where CONFIG is available',
    ],
  },
  REPLICA: {
    meaning: 'The Redis server is a replica, so it cannot be a node. It rejects writes, and only mirrors its primary.',
    causes: ['--node has the address of a replica', 'Sentinel demoted the server'],
    todo: ['use independent primary servers as nodes'],
  },
} satisfies Record<string, Code>;
