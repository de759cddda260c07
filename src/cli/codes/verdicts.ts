// The verdict words, the classes of a height (docs/PROTOCOL.md section 9), and the reason codes that are not findings.
// A finding is explained where it is declared (core/inspect/view/findings).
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
  ALREADY_INITIALISED: {
    meaning: 'The cluster was already initialised. A node that appears empty may have lost its data.',
    causes: [
      'seq cluster init was run before',
      'a store or another sequencer holds blocks of a cluster whose nodes are empty',
    ],
    todo: ['run `seq status`', 'if the nodes have lost their data, run `seq cluster recover --dry-run`'],
  },
  CHAIN_EXISTS: {
    meaning:
      'The nodes have lost a chain that a store still has, so `seq cluster init` or a new store would start a ' +
      "second chain. That store's sequencer may be stopped, because the nodes keep its report for a day.",
    causes: [
      'all nodes lost their data at once',
      '`seq cluster init` was run again after that',
      '`seq run` has no --store, and another default store on this host has the earlier chain',
    ],
    todo: [
      'to keep the chain, run `seq cluster recover --dry-run`, with --store DIR for each stopped sequencer',
      'to give it up, stop its sequencers and use a new --store; if `seq cluster init` refuses, follow its steps',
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
    meaning: 'All sequencers responded, including the leader, and none has found the item.',
    causes: [
      'the item was never submitted',
      'it was refused',
      'a sequencer received the item, but exited before the item was committed',
      "the item's idempotency key is older than the de-duplication window",
      'the key is mistyped',
    ],
    todo: [
      'if the item may be older than the de-duplication window, search for it with `seq trace KEY --search`',
      'if it is not in the chain, submit it again under the same key',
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
