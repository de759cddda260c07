// The values of `resultCode`: why a receipt has no result. The item is in the chain all the same.
import type { ResultCode } from '../../core/base/state-machine.js';
import type { Code } from './code.js';

const ASK_AGAIN = 'submit the same key again: the item is not sequenced twice';
const QUERY = 'ask the state with seq query';

export const RESULTS = {
  RESULT_PENDING: {
    meaning: "The child has not applied the item's block within 10 s.",
    causes: ['the child is slow, starting or down'],
    todo: [ASK_AGAIN, 'seq status says what the child is doing'],
  },
  RESULT_CUT_OFF: {
    meaning: 'The answer had no room for this result: it holds at most 8 MiB of them.',
    causes: ['a batch with many large results'],
    todo: [ASK_AGAIN],
  },
  RESULT_IN_DOUBT: {
    meaning: "This replica's state differs from that of another, or from the recorded history.",
    causes: ['see STATE_DIVERGED'],
    todo: [ASK_AGAIN, 'seq status names the replicas that differ'],
  },
  RESULT_REWRITTEN: {
    meaning: "The child has replayed the item's block to something else than was recorded.",
    causes: ['a new build whose logic also applies to old items', 'a child that is not deterministic'],
    todo: ['start the earlier build again, or accept the change with seq run --trust-state'],
  },
  RESULT_NOT_KEPT: {
    meaning: 'This sequencer does not have the result any more, or never had it.',
    causes: ['its child began from a later snapshot', 'a process keeps only the newest 128 MiB of results'],
    todo: [QUERY],
  },
  RESULT_NO_CHILD: {
    meaning: 'The sequencer runs no child, so nothing gives results.',
    causes: ['it was started without --apply'],
    todo: ['start the sequencers with --apply and the command of the application'],
  },
  RESULT_NOT_GIVEN: {
    meaning: "The child has acknowledged the item's block without results.",
    causes: ['its ack has no field "results"'],
    todo: ['let the child give one result for each item (docs/EXEC.md)'],
  },
  RESULT_MALFORMED: {
    meaning: "The child's results of this block are no list, are too few or too many, or are not JSON.",
    causes: ['a bug of the child', "Python's NaN"],
    todo: ['fix the child: the log of the sequencer names the block'],
  },
  RESULT_TOO_LARGE: {
    meaning: 'A result has more than 64 KiB, or the results of its block have more than 16 MiB together.',
    causes: ['the child gives a part of its state as a result', 'many large results in one block'],
    todo: [QUERY, 'let the child give smaller results, or submit fewer such items at once'],
  },
} satisfies Record<ResultCode, Code>;
