// Errors of the commands that compare and repair the nodes' streams.
import type { Code } from './code.js';

export const REPAIR = {
  UNDER_REPLICATED: {
    meaning: 'A committed block is missing from one or more nodes.',
    causes: ['a node was unreachable, or is slow'],
    todo: [
      'if there is a leader, no action is needed: it backfills the node',
      'run `seq stream diff --on ID` to see which blocks are missing',
    ],
  },
  NOT_CHECKED: {
    meaning: '`seq verify` could not read a store or a backup, so it is not known whether that copy is intact.',
    causes: [
      'the sequencer does not respond, or runs without --http',
      'the token lacks the read scope for the lane',
      'no sequencer is running, or the context does not name the backup',
    ],
    todo: ["run `seq verify --store DIR` on the sequencer's host", 'run `seq verify --backup TARGET` to add a backup'],
  },
  CHAIN_GAP: {
    meaning:
      'A backup has a hole, or a store or a backup ends below the first block of every newer copy, so the blocks ' +
      'between them are missing.',
    causes: ['the stores were trimmed or lost before the blocks were backed up', 'the store of --store is very old'],
    todo: [
      'run `seq verify --store DIR` with the store of each stopped sequencer, which may have the blocks',
      'fill a hole with `seq backup create` from a store that has the blocks',
    ],
  },
  NOT_COMPARED: {
    meaning:
      'The comparison is incomplete, so it is not known whether the copies match, ' +
      'or whether a build agrees with the recorded history.',
    causes: [
      'a node did not respond, or stopped responding while it was being read',
      'no block is known to be committed at the compared heights, or the backup has no block',
      'in `seq replay`, no replayed item has a recorded state digest or result',
    ],
    todo: [
      'run `seq status` to check the nodes',
      'run the command again with a longer --node-timeout',
      "for an application's first deployment, pass --allow-uncompared to `seq replay`",
    ],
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
    meaning: 'The repair skips a node, because its stream could not be read or cannot be rebuilt safely.',
    causes: [
      'the node did not respond',
      'the server belongs to another cluster or program',
      'too few other nodes can vote',
      'a block has no intact copy, or the node holds the last one',
    ],
    todo: [
      'if the node did not respond, run `seq doctor` to check it, and then `seq repair plan` again',
      'if a block is needed, start a sequencer, or repair with --store',
    ],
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
    causes: ["the block given to --choose-block is not in the leader's chain"],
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
} satisfies Record<string, Code>;
