// Why a promotion failed, a term ended or a process stopped: the codes in logs, history and status.
import type { AlarmCode } from '../../core/ports/events.js';
import { RAISE_BLOCK_LIMIT } from '../../core/errors/remedies.js';
import type { TermEndCode } from '../../core/protocol/term-codes.js';
import type { Code } from './code.js';

export const TERMS = {
  PROMOTION_LOST: {
    meaning: 'The sequencer lost an election, because it acquired the leader lock on fewer than a quorum of nodes.',
    causes: ['another sequencer acquired the locks first', 'some nodes did not respond'],
    todo: ['no action is needed: the sequencer retries'],
  },
  RECONFIGURED: {
    meaning:
      'The term ended because a node has a newer cluster membership. The sequencer adopts that membership and ' +
      'retries.',
    causes: ['another leader re-admitted a node in the meantime', 'another leader carried out `seq node replace`'],
    todo: [
      "no action is needed now; if a node was replaced, update that node's address before you next " +
        'start the sequencer',
    ],
  },
  CLAIM_LOST: {
    meaning:
      'The sequencer acquired the lease but lost the election, because fewer than a quorum of nodes accepted ' +
      'its new epoch.',
    causes: [
      'another sequencer raised the nodes to a higher epoch first',
      'the newest block is damaged on too many nodes',
    ],
    todo: [
      'if it happens once, no action is needed',
      'if it repeats, run `seq stream verify` to look for damaged blocks',
    ],
  },
  FENCED: {
    meaning:
      'The leader stepped down because so many nodes rejected its writes (FENCING_ERROR) that it had no quorum. ' +
      'Usually another sequencer has taken over.',
    causes: ['the process was paused for longer than its lease', 'an operator raised the epoch'],
    todo: ['no action is needed: the sequencer continues as a follower', 'run `seq history` to see who took over'],
  },
  LEASE_EXPIRED: {
    meaning: 'The leader stepped down because it could not renew its lease on a quorum of nodes in time.',
    causes: [
      'nodes were slow or unreachable',
      'the process was paused',
      'the block producer was slow to build a block',
    ],
    todo: ['run `seq check nodes` to find slow or unreachable nodes', 'if it repeats, raise --ttl'],
  },
  BEHIND: {
    meaning: 'The sequencer cannot lead yet, because its store lacks committed blocks. It must catch up first.',
    causes: [
      'the nodes trimmed the blocks that the sequencer needs while it was offline',
      'the nodes hold two conflicting newest blocks, and the store has neither',
    ],
    todo: [
      'if the nodes conflict and no other sequencer leads, stop the sequencers and run `seq repair plan`',
      'if the sequencer does not catch up, restart it with --peer URL, giving the address of another ' +
        'sequencer that has the blocks',
    ],
  },
  CHOICE_OVERTAKEN: {
    meaning:
      'The repair wrote nothing, because a leader wrote another block after you chose which one to keep. That block ' +
      'has a later epoch, and may be committed.',
    causes: ['a paused leader resumed after the repair was planned and before it was applied'],
    todo: ['run `seq repair plan` to make a new plan'],
  },
  CHAIN_MISMATCH: {
    meaning:
      'Two copies of the chain disagree: a block does not link to the blocks already known. A sequencer that ' +
      'finds this exits rather than choosing one of them.',
    causes: [
      'the store is from before the cluster was initialised again',
      'the store was recovered on other servers, as in a restore drill, and the node list is wrong',
      'the data in the store or on the nodes was modified',
    ],
    todo: [
      'run `seq stream verify` to check the nodes',
      'keep the store as evidence; once you know the cause, start the sequencer with an empty store',
    ],
  },
  BAD_PROPOSAL: {
    meaning: 'The term ended because the proposed block does not follow directly after the newest committed block.',
    causes: ['the block producer returned the block after the chain had already moved on', 'a bug in seq'],
    todo: ["read the sequencer's log", 'run `seq history` to see whether it repeats'],
  },
  RENEW: {
    meaning: 'The leader started a new term under a higher epoch, without giving up the lease.',
    causes: [
      "a node's epoch was higher than the leader's, so that node rejected its writes",
      'the leader changed the membership or the cluster-wide settings',
    ],
    todo: ['no action is needed'],
  },
  STORE_AHEAD: {
    meaning:
      "A sequencer's store has committed blocks that a quorum of nodes no longer has. The nodes lost data that " +
      'they had acknowledged.',
    causes: ['the nodes lost data', 'the nodes were restored from an old dump'],
    todo: [
      'no repair is needed: as leader, this sequencer writes the blocks back to the nodes',
      'find out why the nodes lost data',
    ],
  },
  STORE_HOLE: {
    meaning: 'The sequencer cannot lead, because its store lacks a block that it must write back to the nodes.',
    causes: ["blocks were removed from this sequencer's store"],
    todo: ['let another sequencer lead', 'restart this sequencer with an empty store'],
  },
  LINK_TOO_SLOW: {
    meaning:
      'A follower is falling behind and cannot take over, because its network link to the nodes is slower than ' +
      "the cluster's write rate. The message gives the measured and the required rate.",
    causes: ['the link is slow or shared', 'a proxy or tunnel limits the bandwidth'],
    todo: [
      "run `seq status -o wide` to see the follower's lag",
      'give this sequencer a faster link to the nodes',
      'or submit less data',
    ],
  },
  READS_CUT: {
    meaning:
      'The connection to a node was closed in the middle of a reply. The sequencer retries with fewer ' +
      'blocks per read. If even a reply with a single block is too large, that block cannot be read ' +
      'from this node.',
    causes: ['client-output-buffer-limit is too low on the Redis server', 'a proxy limits the size of replies'],
    todo: [
      'run `seq doctor`, which shows how far to raise client-output-buffer-limit',
      'check the limits of any proxy in front of the node',
    ],
  },
  STORE_STALLED: {
    meaning:
      "The sequencer's disk did not sync a block within one lease period (at least 1 s). Receipts wait for that " +
      'sync, so the sequencer does not lead until the disk is fast enough again.',
    causes: ['a local or network disk is hanging', 'another program is saturating the disk'],
    todo: [
      'run `seq status -o wide` to check that another sequencer has taken over',
      'check the disk with dmesg and iostat -x',
    ],
  },
  DAMAGED_HEADS: {
    meaning:
      'The sequencer won the election but cannot lead, because the newest block is damaged on too many nodes. ' +
      'It cannot determine which block to continue from.',
    causes: ['the newest stream entry was edited or corrupted on so many nodes that no quorum of valid copies is left'],
    todo: [
      'run `seq stream verify` to find the damaged entries',
      'start a sequencer whose store has the newest block, because that sequencer does not need the ' + "nodes' copies",
      'otherwise run `seq cluster recover --dry-run`',
    ],
  },
  NOT_CONFIGURED: {
    meaning:
      'No sequencer can lead, because the nodes have no record of the cluster membership. Without it, two ' +
      'sequencers with different node lists could both become leader.',
    causes: ['the cluster was created by the first release, which did not store the membership (docs/UPGRADING.md)'],
    todo: [
      'while all nodes are reachable, run `seq cluster upgrade` with the full node list and --adopt-nodes',
      'run `seq status` to check the result',
    ],
  },
  RETRY_BACKOFF: {
    meaning:
      'The sequencer failed to lead three or more times in a row for the same persistent reason. It now waits ' +
      'longer between attempts, up to 5 s or two lease periods.',
    causes: ['the block producer fails immediately', 'the newest block is damaged on too many nodes'],
    todo: [
      'run `seq status -o wide` to see the reason',
      'fix the problem that the reason describes; the sequencer retries at once when something changes ' +
        'on the nodes',
    ],
  },
  DAMAGED_ENTRY: {
    meaning:
      'A stream entry on a node is damaged. It is never used as a block or counted as a vote, and the leader ' +
      'does not overwrite it in place.',
    causes: ['the entry was edited by hand', "the server's memory or data file is corrupt"],
    todo: [
      'run `seq stream verify` to find all damaged entries',
      "run `seq node admit --on ID --damaged` to rebuild the node's stream",
    ],
  },
  EPOCH_ABOVE_FENCE: {
    meaning: 'A stream entry has a higher epoch than the node that holds it. No normal write can cause this.',
    causes: ["the node's data was edited by hand", "the node's data was only partly restored"],
    todo: [
      'run `seq stream verify` to check all nodes',
      "run `seq node admit --on ID` to wait for the node's re-admission",
    ],
  },
  FLOOR_MISMATCH: {
    meaning:
      'The hash that a node recorded for its last trimmed block does not match the committed block at ' +
      'that height.',
    causes: ["the node's data was edited by hand", "the node's data was only partly restored"],
    todo: [
      'run `seq stream verify` to check all nodes',
      "run `seq node admit --on ID` to wait for the node's re-admission",
    ],
  },
  AHEAD_OF_LEADER: {
    meaning: 'A node holds a block at a higher height than the leader has committed.',
    causes: ['an earlier leader left an uncommitted block on that node'],
    todo: ['no action is needed: the leader replaces the block'],
  },
  PRODUCER_FAILED: {
    meaning:
      'The child process exited, stopped responding or sent invalid output. If its sequencer is the ' +
      'leader, that sequencer steps down so that another one can take over.',
    causes: ['the child process crashed', 'the child process does not follow the exec protocol (docs/EXEC.md)'],
    todo: [
      "read the child process's stderr in the sequencer's log",
      'fix the child process, then restart the sequencer',
    ],
  },
  NO_SUCCESSOR: {
    meaning: 'No other sequencer can take over as leader.',
    causes: ['only one sequencer is running', 'the other sequencers are not ready'],
    todo: ['run `seq status -o wide` to see why a sequencer is not ready', 'start another sequencer'],
  },
  NOT_CONFIRMED: {
    meaning:
      'A linearizable read failed, because no leader could confirm the newest committed block with a quorum of ' +
      'nodes.',
    causes: ['the leader is changing', 'some nodes did not respond'],
    todo: ['retry the request'],
  },
  BLOCK_TOO_LARGE: {
    meaning:
      "The leader stepped down because its block producer built a block larger than the lane's maximum " +
      'block size.',
    causes: ['the block producer (the child process that builds blocks) ignores the size limit'],
    todo: ['fix the producer', RAISE_BLOCK_LIMIT],
  },
  RENEWAL_FAILED: {
    meaning: 'The leader stepped down because it could not renew its term under a higher epoch.',
    causes: ['another sequencer raised the epoch first', 'some nodes did not respond'],
    todo: ['no action is needed: the sequencer continues as a follower', 'run `seq history` to see who took over'],
  },
  CATCH_UP_FAILED: {
    meaning: 'The sequencer could not fetch its missing blocks from another sequencer.',
    causes: ['the other sequencer stopped', 'the connection is slow or broken'],
    todo: [
      'if it happens once, no action is needed: the sequencer retries',
      'run `seq status -o wide` to see which sequencers are running',
      'check the addresses given with --peer',
    ],
  },
  SIGTERM: {
    meaning: 'The sequencer received SIGTERM. It stepped down, released its lease and exited.',
    causes: ['it was stopped by systemctl, kill or a container runtime'],
    todo: ['no action is needed'],
  },
  SIGINT: {
    meaning: 'The sequencer received SIGINT. It stepped down, released its lease and exited.',
    causes: ['Ctrl-C was pressed'],
    todo: ['no action is needed'],
  },
  SIGHUP: {
    meaning: 'The sequencer received SIGHUP and had lost its terminal. It stepped down, released its lease and exited.',
    causes: ["the sequencer's terminal was closed"],
    todo: ['run the sequencer under a service manager, or with nohup'],
  },
  STOPPED: {
    meaning: 'The sequencer was stopped, and released its lease.',
    causes: ['the `seq run` process stopped sequencing this lane, for example during a shutdown or before a recovery'],
    todo: ['no action is needed'],
  },
  REQUESTED: {
    meaning: "The leader stepped down at an operator's request.",
    causes: ['an operator ran `seq stepdown`'],
    todo: ['no action is needed', 'run `seq history` to see who requested it'],
  },
  REPAIRED: {
    meaning: 'A repair that had taken the lease finished its plan and released the lease.',
    causes: ['an operator ran `seq repair` while there was no leader'],
    todo: ['no action is needed', 'run `seq repair verify` to confirm the result'],
  },
  PRODUCER_UNAVAILABLE: {
    meaning:
      'The child process has reported that it is unavailable, with a reason. It keeps running and no item is ' +
      'blamed, but its sequencer does not lead until the child process reports that it is available again.',
    causes: ['a service that the child process needs, such as a signer, is down or unreachable'],
    todo: ['run `seq status` to see the reason, and restore that service; no restart is needed'],
  },
  PRODUCER_REVOKED: {
    meaning:
      'A block that the sequencer requested from its block producer is no longer needed, because the ' +
      'term has ended.',
    causes: ['the sequencer lost the lease while the block was being built'],
    todo: ['no action is needed'],
  },
} satisfies Partial<Record<TermEndCode | AlarmCode, Code>>;
