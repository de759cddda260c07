// Reason codes of `seq status`, `check` and `doctor`, the verdict words, and the classes of a height
// (docs/PROTOCOL.md section 9).
import type { Code } from './code.js';

export const VERDICTS = {
  OK: {
    meaning: 'A sequencer leads, blocks are being committed, and every node agrees.',
    causes: [],
    todo: ['nothing'],
  },
  WARN: {
    meaning: 'The cluster writes, but something needs attention before the next failure.',
    causes: ['see the reason'],
    todo: ['follow the next: line'],
  },
  CRIT: {
    meaning: 'The cluster is not writing, or an invariant is broken.',
    causes: ['see the reason'],
    todo: ['follow the next: line'],
  },
  UNKNOWN: {
    meaning: 'Too few nodes answered to decide. Unknown is not "down" and not "empty".',
    causes: ['nodes or network down', 'a limit too short'],
    todo: ['reach the nodes that did not answer', 'raise --node-timeout'],
  },
  STATE_DIVERGED: {
    meaning:
      'The children of two sequencers gave different digests of their state after one block. The chain is intact. A ' +
      'replica that a majority outvotes does not lead or answer, and its snapshots are not offered. Without a ' +
      'majority the leader goes on, and the others do not take over. Or a child has replayed a block to another ' +
      'digest or other results than were recorded. It gives no results for such blocks, and if it names its ' +
      'version, it neither leads nor answers.',
    causes: [
      'the child reads a clock, draws random numbers, or depends on the order of a map',
      'two versions of the child that compute different states or digests',
      'a disk or memory that changed bits',
    ],
    todo: [
      'seq status names the first height that differs, and the digests',
      'fix the child of the wrong replica, remove any state that the child keeps itself, and restart its sequencer',
      'without a majority: start one more sequencer with an empty store, whose child applies that block and votes',
      'or restart the sequencer with the right state once with --trust-state: the others are outvoted then',
      'after a deploy that changed old blocks: start the earlier build again, and try the next one with seq replay',
      'if that change is meant: restart each sequencer once with --trust-state, which replaces its records',
      'if a rebuilt state differs again, give that sequencer an empty store: it takes a snapshot of the others',
    ],
  },
  REPLAY_DIFFERS: {
    meaning: 'In seq replay, the child gave another digest or other results for a block than history has.',
    causes: [
      'new logic that also applies to old items',
      'a digest that covers a new field, or is computed in another way',
      'the child reads a clock, draws random numbers, or depends on the order of a map',
    ],
    todo: [
      'replay the build that wrote the record: if that differs too, it is not deterministic',
      'let new logic begin at an item in the chain (docs/APPLICATIONS.md, "Deploying")',
    ],
  },
  REPLAY_FAILED: {
    meaning: 'In seq replay, the child ended, gave up, missed a deadline or wrote a wrong line.',
    causes: ['an item or a snapshot that the child cannot handle', 'a command that cannot be started'],
    todo: [
      "read the child's own lines on stderr",
      'let the child give that item a result that names the error, or decline that snapshot, and replay again',
      'if the trial snapshot has failed, check how the child saves and loads its state, and the space in TMPDIR',
    ],
  },
  PRODUCER_BEHIND: {
    meaning:
      'A child applies blocks more slowly than they come. Its sequencer is not handed the lead, and takes it only ' +
      'when no other one can. On a leader, receipts wait for the child.',
    causes: ['a slow or busy host', 'items that take long to apply', 'a child that blocks while it writes a snapshot'],
    todo: ['wait until the child has caught up', 'if it lasts: give that host more processor time, or submit less'],
  },
  SNAPSHOT_DAMAGED: {
    meaning:
      "A snapshot of a child's state does not match its digests, or is not of this chain. No child gets it: an older " +
      'one is offered, or one from a peer or the backup.',
    causes: [
      'a disk that changed bits',
      'a child that writes into the folder that it was offered',
      'a recovery that lost blocks',
    ],
    todo: ['seq snapshot takes a new one', 'the damaged one is in the folder set-aside, beside the others'],
  },
  SNAPSHOT_FAILED: {
    meaning: 'A snapshot could not be written, fetched or loaded. The earlier ones stay, and commits go on.',
    causes: [
      'the child is down or behind',
      'the disk is full',
      'the child wrote a link',
      'a peer does not answer',
      'a build of the child that cannot read what another build wrote',
      'a build of the child that loses or changes data when it saves or loads a snapshot',
    ],
    todo: [
      'remove the cause that the message names, and run seq snapshot',
      'if no snapshot loads and the chain is trimmed: start the build that wrote them',
    ],
  },
  NO_SNAPSHOTS: {
    meaning: 'The sequencer was asked for a snapshot, and has no child that can write one.',
    causes: ['it runs no child', 'the child has not named the feature "snapshot" in its hello'],
    todo: ['see "Snapshots" in docs/EXEC.md', 'for a copy of the chain itself: seq backup create'],
  },
  NO_QUORUM: {
    meaning: 'Fewer than floor(N/2)+1 of the configured nodes answer or may vote: nothing can be committed.',
    causes: ['nodes down or unreachable', 'nodes that restarted and are not admitted'],
    todo: ['bring the silent nodes back', 'when they answer but lost their data: seq cluster recover'],
  },
  NO_LEADER: {
    meaning: 'Nobody leads, so nothing is committed.',
    causes: [
      'no sequencer runs, or the nodes deny access to all of them',
      'promotion is held',
      'a lease is running out',
      'no sequencer is ready',
    ],
    todo: ['seq status', 'start the sequencers again, each with the store and the flags that it had', 'seq resume'],
  },
  LEADER_UNKNOWN: {
    meaning: 'Too few nodes answered to say whether somebody leads.',
    causes: ['silent nodes may hold a lock'],
    todo: ['reach the silent nodes', 'raise --node-timeout'],
  },
  LEADER_STALLED: {
    meaning: 'A sequencer holds the lease and cannot make blocks.',
    causes: ['its producer is not ready', 'its store cannot be written'],
    todo: ['seq stepdown', 'see its log'],
  },
  LEADER_SILENT: {
    meaning: 'A sequencer holds the lease and does not announce itself: it died, it is paused, or it is cut off.',
    causes: ['it was killed', 'it is stopped (SIGSTOP) or its machine hangs', 'its announcements are refused'],
    todo: ['wait until its lease ends: another sequencer takes over by itself', 'start it, or another one: seq run'],
  },
  LEASE_CLOSING: {
    meaning: 'The leader has not renewed its lease when that was due. Without a renewal it loses the lease.',
    causes: ['it is paused or overloaded', 'it cannot reach a quorum in time', 'its producer is slow'],
    todo: ['seq status --watch', 'do not restart a node now'],
  },
  TWO_LEADERS: {
    meaning:
      'Two sequencers lead nodes of one cluster, each by a configuration of its own. Each writes a chain, and each ' +
      'acknowledges items.',
    causes: [
      'two sequencers were started with --adopt-nodes and different lists of nodes',
      'a configuration was written by hand',
    ],
    todo: [
      'stop the sequencer that is named, and everything that submits to it',
      'seq stream diff on each list of nodes shows which items stand in the other chain only: submit them again',
      'empty the servers of the wrong list (FLUSHALL) before they are used again',
    ],
  },
  NODES_SET_BACK: {
    meaning:
      'A sequencer has announced a block that a quorum of nodes held, and now no node has it. The nodes lost it ' +
      'without a change of their run ids. A sequencer whose store has the block leads and writes it back: then ' +
      'nothing is lost. A sequencer that lacks the block does not lead while one that has it is running.',
    causes: [
      'snapshots of the whole machines of a quorum of nodes were resumed',
      'DEBUG RELOAD, or FLUSHALL with all keys restored from an old copy',
      'a recovery went on without a store, which has come back before another block was made',
    ],
    todo: [
      'nothing, when that sequencer leads a moment later',
      'seq stepdown --to ID, when another sequencer leads',
      'seq status -o wide says why it does not lead: make it ready',
      'stop it if its store is lost: the others then continue, without those blocks',
    ],
  },
  LOCK_STUCK: {
    meaning:
      'A lock on a node lasts longer than any lease, or never expires. A leader renews its lock with every block, so ' +
      'nobody renews this one, and nobody can take it before it expires.',
    causes: ["the server's clock stepped back while the lock was held", 'a lock that was written by hand'],
    todo: ['seq stepdown --revoke frees it, after checking that the holder does not write'],
  },
  NO_STANDBY: {
    meaning: 'A sequencer leads, but no other sequencer could take over.',
    causes: [
      'the other sequencers died or were stopped',
      'they are not ready: their stores are behind',
      'only a fleet holds the default lane, where it takes no items',
    ],
    todo: ['start another sequencer: seq run', 'seq status -o wide says why one is not ready'],
  },
  DIVERGED: {
    meaning: 'The head of a node is another block than the committed one at that height.',
    causes: ['a write of an old leader that was never committed', 'somebody wrote to the stream by hand'],
    todo: ['nothing while the leader replaces it', 'seq repair plan'],
  },
  NOT_INITIALISED: {
    meaning: 'The nodes are empty: this cluster has never been initialised, or all of its nodes have lost their data.',
    causes: ['seq cluster init was not run', 'all data was lost'],
    todo: [
      'if the cluster had a chain: seq cluster recover --store DIR --dry-run',
      'only if it is new: seq cluster init',
    ],
  },
  ALREADY_INITIALISED: {
    meaning: 'The cluster was already initialised. A node that appears empty may have lost its data.',
    causes: ['init was run before', 'a store or a peer holds blocks of a cluster whose nodes are empty'],
    todo: ['seq status', 'seq cluster recover --dry-run when the nodes lost their data'],
  },
  CHAIN_EXISTS: {
    meaning: 'The nodes are empty, but a running sequencer has a chain that was made on these nodes.',
    causes: ['the nodes lost their data, all at once'],
    todo: [
      'seq cluster recover --dry-run rebuilds the nodes from the stores of the sequencers',
      'stop those sequencers first, when the old chain is not wanted any more',
    ],
  },
  CLUSTER_MIXED: {
    meaning: 'The nodes belong to different clusters.',
    causes: ['addresses of two clusters in one configuration'],
    todo: ['seq config show --origin'],
  },
  NODE_DOWN: {
    meaning: 'A node did not answer within its limit.',
    causes: ['the server or the network is down', 'it hangs'],
    todo: ['redis-cli -u URL ping', 'raise --node-timeout if it is far away'],
  },
  NODE_REFUSED: {
    meaning: 'A node answers and refuses.',
    causes: ['loading, read-only, out of memory, permissions', 'it takes no writes: a full disk, missing replicas'],
    todo: ['seq explain CODE, with the code of its refusal'],
  },
  NODE_NOT_ADMITTED: {
    meaning: 'A node does not vote until it is admitted again: it may have lost part of its data.',
    causes: ['it restarted', 'its data is gone', 'it is new'],
    todo: ['nothing while a leader runs', 'seq node admit --on ID'],
  },
  NODE_FOREIGN: {
    meaning: 'A node reports that it belongs to another cluster or has another id.',
    causes: ['a wrong address', 'swapped nodes', 'a server that was made a replica of another node'],
    todo: [
      'seq config show --origin',
      'seq status names the commands where it is a copy of another node of this cluster',
      'a server that is meant to be this node is emptied by hand (FLUSHALL), once nobody needs what it ' +
        'holds; the leader then admits it',
    ],
  },
  NOT_MEMBER: {
    meaning:
      'A named node is not a member of the cluster. The nodes themselves record the members and the size of a ' +
      'quorum; no list of addresses changes that.',
    causes: [
      'a list of nodes of another cluster, or from before it was made',
      'a server that was meant to be added: a list alone adds none',
      'a node that was removed, in a list that was not edited since: seq run goes on without it',
    ],
    todo: ['seq status shows the members', 'leave the node out of --node, SEQ_NODE or the context'],
  },
  NODE_LAGGING: {
    meaning: "A node's head is behind the committed height.",
    causes: ['it was away and is being backfilled', 'it is slow'],
    todo: ['seq status --watch', 'seq repair plan'],
  },
  NODE_FENCED: {
    meaning: "A node's epoch is above the leader's, so it refuses the leader's writes.",
    causes: ['a promotion that reached only this node', 'the epoch was raised by hand'],
    todo: ['nothing: the leader renews its term', 'seq epoch show'],
  },
  NODE_UNLEASED: {
    meaning: "The leader does not hold this node's lock.",
    causes: ['the lock ran out while the node was slow', 'the node has just come back'],
    todo: ['nothing: the leader takes it back with its next write'],
  },
  NODE_ORPHAN: {
    meaning: "A node's head is not the committed block.",
    causes: ['an earlier leader wrote there and did not reach a quorum'],
    todo: ['nothing while a leader runs', 'seq stream inspect', 'seq repair plan'],
  },
  PENDING_BLOCK: {
    meaning: 'A block at the head has fewer than a quorum of copies under one epoch: neither committed nor refuted.',
    causes: ['the leader died in the middle of a write', 'a write is under way'],
    todo: ['nothing: the next leader settles it', 'seq stream inspect'],
  },
  SAME_ADDRESS: {
    meaning: 'Several sequencers announce one address. What is forwarded to one of them may not reach it.',
    causes: ['--advertise was copied from another host', '--advertise names a balancer'],
    todo: ['seq status -o wide', 'start each with --advertise http://HOST:PORT, an address of its own'],
  },
  LEADER_UNREACHED: {
    meaning: 'A follower has never reached the leader at the address that it announces. It cannot forward submissions.',
    causes: [
      'the leader has no --http',
      'a wrong --advertise',
      'a firewall',
      'another token',
      'a certificate that --http-ca does not cover',
    ],
    todo: ['seq status -o wide', 'read the log of that follower: it has the cause'],
  },
  CONFIG_DRIFT: {
    meaning: 'Sequencers of one cluster run with different node lists or limits.',
    causes: ['a configuration was changed on some of them only'],
    todo: ['seq status -o wide', 'restart the sequencers with the same settings, one after the other'],
  },
  NODE_ADDRESS: {
    meaning:
      'Two addresses are known for a node, and the server at one of them is not the node. The message says which of ' +
      'them is asked, and why.',
    causes: [
      'the list names a replica, another server, a replaced one, or an address where nobody answers',
      'the address in the configuration is not reached from here',
    ],
    todo: ['seq node list', 'list the address that the message names'],
  },
  CLOCK_OFF: {
    meaning:
      "The clock of a node or sequencer is more than 2 s off the median of the nodes' clocks. Block " +
      'times follow the median, so nothing is lost and no key is forgotten early.',
    causes: ['no time synchronisation on that host', 'a clock that was set by hand', 'a paused virtual machine'],
    todo: ['chronyc tracking (on that host)', 'seq doctor'],
  },
  RETENTION_NARROWED: {
    meaning:
      'The leader keeps fewer blocks on the nodes than configured, because their memory runs ' +
      "short. Nothing is lost: the sequencers' stores have every block.",
    causes: ['maxmemory below the size of the retained blocks', 'other data in the same servers'],
    todo: ['seq doctor', 'raise maxmemory of every node, or lower --retain-blocks or --retain-bytes'],
  },
  RETENTION_CLOSING: {
    meaning: 'A follower is so far behind that the nodes will soon have trimmed the blocks it needs next.',
    causes: ['its disk or network is too slow for the load', 'it was paused', 'few blocks are retained'],
    todo: [
      'seq status -o wide',
      'check its disk and its log',
      'raise --retain-blocks and --retain-bytes of every sequencer',
    ],
  },
  STORE_ABSENT: {
    meaning:
      'A store of the roster does not run, or the roster has none. A power cut would not be recovered by itself.',
    causes: [
      'its sequencer was taken out of service',
      'the store was emptied, copied or restored from a backup',
      'the cluster is used only for locks',
    ],
    todo: [
      'start its sequencer with that store; in a cluster of locks, start any sequencer',
      'only if the store is gone for good: seq store forget STORE',
    ],
  },
  RETENTION_LOST: {
    meaning:
      "A follower's store ends below what the nodes retain. It reads the rest from the feed of another " +
      'sequencer, and cannot lead until then.',
    causes: ['it was away for long', 'it is new', 'it was too slow for the load'],
    todo: [
      'nothing while another sequencer with --http is running and has the blocks',
      '--peer URL names one that does not announce itself',
      'if the peers have trimmed them, too: restart it with the --backup that holds them',
      'without such a backup: save its blocks with seq backup create TARGET --store DIR, then restart it with --keep',
      'if you give it an empty store under automatic recovery, take the old one off the roster: seq store forget',
    ],
  },
  ITEM_FOUND: {
    meaning: 'The item is in a committed block.',
    causes: [],
    todo: ['nothing'],
  },
  ITEM_WAITS: {
    meaning: 'A sequencer has received the item, and no block holds it yet.',
    causes: ['its block is being committed', 'nobody leads, and the item waits for the next leader'],
    todo: ['seq status'],
  },
  ITEM_NOT_SEEN: {
    meaning: 'Every sequencer that was asked answered, one of them as leader. None finds the item in its chain.',
    causes: [
      'it was never submitted',
      'it was refused',
      'a sequencer received it, and ended before it was committed',
      'its key is older than what sequencers remember',
      'a typo',
    ],
    todo: [
      'submit it again under the same key',
      'if it may be older than the de-duplication window, look for it first: seq stream tail --items',
    ],
  },
  ITEM_UNKNOWN: {
    meaning: 'No sequencer that answered has the item in its chain, but some sequencers did not answer.',
    causes: ['a sequencer is down', 'its address or token is wrong', 'its store is damaged there'],
    todo: ['seq status', 'seq trace with --http URL of the sequencer that is missing'],
  },
  EMPTY: {
    meaning: 'The node answers and holds no keys of seq.',
    causes: ['a new server', 'lost data'],
    todo: ['seq cluster init for a new cluster', 'seq node admit --on ID otherwise'],
  },
  COMMITTED: {
    meaning: 'The same block under the same epoch is on a quorum, or a valid block above names it as its parent.',
    causes: [],
    todo: ['nothing'],
  },
  PENDING: {
    meaning: 'Fewer than a quorum of copies at the head: it may still be committed.',
    causes: ['a write under way, or a leader that died'],
    todo: ['nothing: a leader settles it'],
  },
  UNDETERMINED: {
    meaning: 'Too few nodes answered to tell.',
    causes: ['silent nodes'],
    todo: ['make them reachable and run it again'],
  },
  ORPHAN: {
    meaning: 'An entry at a height at which another block is committed. It is superseded and kept as evidence.',
    causes: ['a leader that did not reach a quorum'],
    todo: ['seq stream orphans'],
  },
  DAMAGED: {
    meaning:
      'An entry whose hash, link or fields do not match its content. As the state of a node: its stream and its ' +
      'record disagree.',
    causes: ['changed by hand', 'faulty memory or file', 'evicted keys', 'a partial restore'],
    todo: ['seq stream verify', 'seq node admit --on ID --damaged'],
  },
  MISSING: {
    meaning: 'A hole: the node lacks a height that it should have.',
    causes: ['entries were deleted by hand', 'a partial restore'],
    todo: ['seq stream verify', 'seq repair plan'],
  },
  WIPED: {
    meaning: 'The node has no admission record: its data is gone.',
    causes: ['flushed', 'restarted without persistence'],
    todo: ['seq node admit --on ID'],
  },
  RESTARTED: {
    meaning: "The server's run id is not the one noted at admission: it may have lost its last writes.",
    causes: ['a restart', 'a promoted replica', 'a restored dump'],
    todo: ['nothing while a leader runs: it is re-admitted'],
  },
} satisfies Record<string, Code>;
