// The words of the tables, for `seq explain TERM` and docs/CONCEPTS.md: states, roles, column headings and marks.
import { term, type Term } from './code.js';

/** By topic. */
export const WORDS: Record<string, Term[]> = {
  'Node states': [
    term(
      'state',
      'The condition of a node is OK (it votes and is up to date), WARN (it is admitted, but has a problem such ' +
        'as lag), DOWN, OUT, EMPTY, REFUSED, FOREIGN or STRANGER.',
      'seq status -o wide',
    ),
    term(
      'DOWN, unreachable, silent',
      'The node did not respond within the node timeout, even on a retry. Its data is unknown, not necessarily ' +
        'lost.',
      'seq status',
      'seq explain NODE_DOWN',
    ),
    term(
      'OUT, not admitted',
      'The node responds but has no vote, because it restarted or may have lost data. A leader normally ' +
        're-admits it automatically.',
      'seq node admit',
    ),
    term(
      'EMPTY, pristine',
      'The node responds but holds no data of this lane. Either it is new or it has lost its data.',
      'seq status',
      'seq node admit',
    ),
    term(
      'REFUSED',
      'The Redis server responds but rejects commands, for example because of a wrong password, a missing ACL ' +
        'permission, or because it is still loading its data.',
      'seq status -o wide',
      'seq explain NOAUTH',
    ),
    term(
      'FOREIGN',
      'The server at this address belongs to another cluster, generation or node id. It has no vote, and a ' +
        'leader never overwrites its blocks.',
      'seq status -o wide',
    ),
    term(
      'STRANGER',
      'The server is listed in --node or the context, but it is not a member of the cluster. It has no vote.',
      'seq node list',
    ),
    term(
      'admitted',
      'The node is known not to have lost data, so it may vote. Only admitted nodes count towards a quorum.',
      'seq status',
    ),
  ],
  'Sequencer roles': [
    term('role', 'The role of a sequencer is leader, follower, promoting, stopping, waiting or gone.', 'seq status'),
    term(
      'leader, primary, master',
      'The one sequencer that holds the lease of a lane and may write blocks.',
      'seq check leader',
    ),
    term(
      'leader?',
      'The sequencer last reported itself as leader, but the locks on the nodes do not confirm it. It has ' +
        'probably died or lost its lease.',
      'seq status',
    ),
    term(
      'follower, standby, ready',
      'A sequencer that copies committed blocks to its store and forwards submitted items to the leader. It is ' +
        'a standby when it is ready to take over.',
      'seq status',
    ),
    term(
      'promoting',
      'The sequencer is trying to become leader by acquiring the lease on a quorum of nodes.',
      'seq status',
    ),
    term('stopping', 'The sequencer is shutting down and will not become leader.', 'seq status'),
    term(
      'waiting',
      'The sequencer is running but cannot join the cluster yet, for example because the nodes need a recovery.',
      'seq status',
    ),
    term(
      'gone, absent',
      'The sequencer no longer sends heartbeats, because it stopped, crashed or cannot reach the nodes. Start ' +
        'it again, or ignore it: it drops off the list after a day.',
      'seq status -o wide',
    ),
  ],
  'Columns and fields': [
    term(
      'verdict, finding, severity, code, check',
      'A finding is one detected problem, with a code that `seq explain` describes. The verdict is the overall ' +
        'result: OK, WARN (needs attention), CRIT (cannot commit, or data is in danger) or UNKNOWN (too few nodes ' +
        'responded).',
      'seq check all',
    ),
    term(
      'margin, can fail, may lose, fault tolerance',
      'The number of additional nodes that can fail before the cluster loses its quorum.',
      'seq check quorum',
    ),
    term(
      'restart, restart-safe, rolling restart',
      'Whether it is safe to restart one Redis node now. A restarted node has no vote until it is re-admitted, ' +
        'so restart nodes one at a time.',
      'seq wait --for restart-safe',
    ),
    term(
      'holder, owner',
      'The sequencer that holds the leader lock on this node. In the table of locks, the `seq lock` process ' +
        'that holds the lock.',
      'seq check leader',
    ),
    term(
      'TTL',
      'The time until the leader lock on this node expires, unless it is renewed. The flag --ttl sets the full ' +
        'length of a lease.',
      'seq status',
    ),
    term(
      'lag, lagging',
      'The number of committed blocks that a node or a sequencer does not have yet.',
      'seq check lag',
    ),
    term(
      'RTT, latency, p50, p95, p99, p50/p99, max',
      'The round-trip time of a request to the node. P50 is the median of several measurements, P95 and P99 are ' +
        'percentiles, and MAX is the slowest.',
      'seq doctor',
    ),
    term('seen', "The time since a sequencer's last heartbeat, or since a node's last response.", 'seq status'),
    term(
      'config',
      'A hash of the settings that all sequencers should share. Different values mean that the sequencers are ' +
        'configured differently.',
      'seq doctor',
    ),
    term(
      'claimant, raised by',
      'The sequencer that last raised the epoch of this node, for a term as leader.',
      'seq epoch show',
    ),
    term(
      'standing, epoch is',
      'How the epoch of this node compares with the leader\'s epoch: "same", "below", "above", ' +
        '"unknown" or "left out". Without a leader, the node\'s epoch is compared with the epoch that the ' +
        'other nodes have reached.',
      'seq epoch show',
    ),
    term(
      'writer',
      'The leader that wrote the block to the nodes. If only later copies are left, it is the leader that wrote ' +
        'those, or `repair.HOST` for a repair.',
      'seq stream inspect',
    ),
    term('copies', 'The number of admitted nodes that hold this block, out of all member nodes.', 'seq stream inspect'),
    term(
      'class',
      'In `seq stream inspect`, the status of one height across all nodes: committed, pending, undetermined, ' +
        'orphan, conflict, damaged, missing, trimmed or empty. In a repair plan, the kind of problem that a node ' +
        'has.',
      'seq stream inspect',
      'seq repair plan',
    ),
    term('age', 'The time since the block was created.', 'seq stream inspect'),
    term(
      'A@7, notation, legend, marks, agreement, @, ?, !, _, ., -',
      'In a table of blocks by node, each letter stands for one block, so different letters in a row ' +
        'are different blocks. A@7 is block A as written in epoch 7; the @7 is shown only if it differs ' +
        'from the epoch of the row. A lower-case letter marks a block on a node that has no vote. The ' +
        'other marks are `.` (no block), `-` (trimmed), `_` (a hole in the stream), `!` (damaged) and ' +
        '`?` (no response).',
      'seq stream inspect',
    ),
    term(
      'witness, violation',
      'A violation is data on a node that breaks a rule of the protocol. Its witness is the evidence: the node, ' +
        'the height and what is stored there.',
      'seq stream verify',
    ),
    term(
      'gap',
      "In `seq history`, the time without commits at a leader change, from the previous term's last " +
        "block to this term's first block. In a recovery, the blocks that the nodes have trimmed and that no " +
        'remaining store has.',
      'seq history',
    ),
    term(
      'ended, began, lasted, ≤, ≥',
      'In `seq history`, BEGAN is the time of the first block of a term, LASTED is the time from its ' +
        'first block to its end or to the present, and ENDED says why the term ended. If a term has no complete ' +
        'record, ≤ and ≥ mark values that are only upper or lower bounds.',
      'seq history',
    ),
    term(
      'location, first',
      'In `seq verify`, a location holds a copy of a lane: the nodes, a store or a backup. Its RESULT is intact, ' +
        'damaged or unchecked. FIRST is its lowest block.',
      'docs/VERIFY.md',
    ),
    term(
      'by, at, before, after',
      'In the changes that `seq history` lists, AT is the time of a change, BY is who made it, and OUTCOME is its ' +
        'result. BEFORE and AFTER show the old and the new state.',
      'seq history -o wide',
    ),
    term(
      'timeline',
      'The timeline lists terms, findings, re-admissions and changes by time. EVENT says what happened, SEVERITY ' +
        'is its verdict, and BY is the sequencer that saw it or the operator who caused it.',
      'seq history --since 8h',
    ),
    term(
      'voting',
      'In `seq watch`, "2/3 voting" means that 2 of the 3 member nodes are reachable and admitted, so that they ' +
        'count toward the quorum.',
      'seq check quorum',
    ),
    term(
      'clock, up, used, limit, expected use, retention full, mem, persist',
      'Facts about a Redis server. CLOCK is its clock offset, UP its uptime, PERSIST its persistence mode, USED ' +
        'or MEM its memory use, and LIMIT its memory limit. EXPECTED USE (RETENTION FULL in -o plain) is its ' +
        'expected memory use once it holds all retained blocks.',
      'seq doctor',
    ),
    term(
      'items/s, requests/s, errors/s, wait, free',
      'The load in `seq watch`. WAIT is the receipt time (p99) or the age of the oldest waiting item, whichever is ' +
        "longer. FREE is the free space on a store's disk.",
      'seq watch',
    ),
    term(
      'led, rate',
      'For `seq run --lanes` processes, LED is the number of lanes that a process leads, and STANDBY ' +
        'the number of lanes that it could take over. RATE is the number of blocks that a lane commits ' +
        'per second.',
      'seq lane ls',
    ),
    term(
      'has, wanted, lacks, kind',
      'In `seq stream diff`, HAS is the block that the node holds, and WANTED is the block that it is compared ' +
        'with. KIND is the type of difference, such as lacks (the node has no block there) or other (it has a ' +
        'different block).',
      'seq stream diff',
    ),
    term(
      'entries, verified, indexed',
      'ENTRIES is the number of stream entries on a node, and VERIFIED says whether the node could be checked. ' +
        'With --dialect fuel, INDEXED is the number of heights in the height index.',
      'seq stream verify',
    ),
    term(
      'kept for',
      'In `seq backup prune`, the reason why the oldest remaining block of a lane cannot be deleted.',
      'docs/BACKUP.md',
    ),
    term(
      'run id, run',
      'The random id that a Redis server gets at each start. A changed run id shows that the node has restarted.',
      'seq explain NOT_ADMITTED',
    ),
    term('since, until', 'In `seq lane freeze`, when the freeze began and when it expires.', 'seq explain LANE_FROZEN'),
    term(
      'origin',
      'In `seq config show`, where a value comes from: a flag, an environment variable, the context, the config ' +
        'file or the default.',
      'seq config show --origin',
    ),
    term(
      'note, why, what, detail, reason, fix',
      'NOTE, WHY, WHAT, DETAIL and REASON describe the row in words. FIX is the step that resolves a finding. ' +
        'Some of these columns appear only with -o wide.',
      'seq status -o wide',
    ),
    term(
      'version, url, pid, host, id',
      'The release that a node or sequencer runs, its address, its process id, its host name and its id.',
      'seq status -o wide',
    ),
    term(
      'next, advice, changed',
      'A `next` line is a suggested step. In JSON, `next` holds commands that run as printed, and `advice` ' +
        'holds steps that need your judgement or a value from you. In an error, `changed` says whether the ' +
        'command changed nothing, some things, or an unknown amount.',
      'docs/SCRIPTING.md',
    ),
  ],
  'Repair steps': [
    term(
      'step',
      'One action of a repair plan on one node. The steps are backfill (copy missing blocks), rebase ' +
        '(rebuild a stream that is far behind), settle (commit the newest block), supersede (replace an ' +
        'orphan block), replace (rebuild a damaged stream) and readmit (give the node its vote back).',
      'seq repair plan',
    ),
    term(
      'settle',
      'To commit the newest block while it is still uncommitted, by writing it to a quorum under a new epoch.',
      'seq repair plan',
    ),
    term(
      'rebase',
      'To set aside (rename and keep) the stream of a node that is too far behind for a backfill, and ' +
        'copy the retained blocks to that node.',
      'seq repair plan',
    ),
    term(
      'replace',
      'To set aside a stream that has a damaged, missing or wrong block, copy the committed blocks to the node, ' +
        'and re-admit it. By contrast, `seq node replace` moves a node to another server.',
      'seq repair plan',
    ),
    term('fill', 'To copy committed blocks to a node that lacks them, in a repair or a recovery.', 'seq repair plan'),
    term(
      'writes, removes, removed',
      'In a repair plan, WRITES says which blocks a step copies to the node. REMOVES says which blocks ' +
        "the step removes from the node's stream, and where they are kept.",
      'seq repair plan -o wide',
    ),
    term('forgotten', 'The node has lost its data, or may have, so it must be re-admitted.', 'seq repair plan'),
    term(
      'outnumbered',
      "The node's stream is damaged, but the repair cannot replace the stream, because fewer than a " +
        'quorum of the other nodes have data that can be trusted.',
      'seq stream verify',
    ),
    term(
      'by-hand',
      'The node has an epoch or a membership that cannot have come from a leader (it was probably ' +
        'edited by hand), so the repair skips the node. `seq status` prints the command that deletes the ' +
        'invalid value.',
      'seq status',
    ),
    term(
      'action, keep, left-out',
      'In a recovery plan, what happens to a node: keep (it has the whole chain), fill (it gets the blocks that ' +
        'it lacks), refill (its stream is set aside and rebuilt) or left-out (it is not part of this recovery).',
      'seq cluster recover --dry-run',
    ),
  ],
};
