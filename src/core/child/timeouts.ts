// The time that a child has for each request, and the message when it runs out (docs/EXEC.md, "Scheduling and
// timeouts"). A sequencer and `seq replay` share these, so a child that is too slow for one is too slow for the other.
import type { SeqMessage } from './child-messages.js';
import type { Request } from './pending-requests.js';

export interface Timeouts {
  /** For `hello`, and for `opened` without a snapshot. */
  helloMs: number;
  /** For a small block, at the first attempt. */
  ackMs: number;
  /** `--max-apply-time`. */
  maxAckMs?: number | undefined;
  answerMs: number;
  snapshotMs: number;
}

export const DEFAULT_TIMEOUTS: Timeouts = { helloMs: 10_000, ackMs: 10_000, answerMs: 5000, snapshotMs: 600_000 };
const DIGEST_MS = 60_000;
/** A block gets one more second for this many items. */
const ITEMS_PER_SECOND = 100;
/** Without `--max-apply-time`. Each attempt at a block that really hangs also stops the child's other lanes. */
const MAX_ACK_GROWTH = 8;
/** A child gets one more millisecond to open a lane for this many bytes of its snapshot. */
const LOAD_BYTES_PER_MS = 1000;
/** A `produce` that had to wait gets at least this long, because the wait has used up the lease. */
const MIN_DELAYED_PRODUCE_MS = 1000;

export const FLUSH_HINT =
  'if the child process did write its reply, it must flush its output after each line (Python: flush=True)';

/** The timeout of a committed block. It doubles with each earlier timeout, because the block cannot be skipped. */
export function applyTimeoutMs(items: number, earlierTimeouts: number, timeouts: Partial<Timeouts>): number {
  const firstMs = (timeouts.ackMs ?? DEFAULT_TIMEOUTS.ackMs) + 1000 * Math.floor(items / ITEMS_PER_SECOND);
  return Math.min(firstMs * 2 ** earlierTimeouts, timeouts.maxAckMs ?? MAX_ACK_GROWTH * firstMs);
}

/** Undefined for a message that needs no reply. `isDelayed`: the child has other work, or has just had some. */
export function requestOf(
  message: SeqMessage,
  timeouts: Partial<Timeouts>,
  isDelayed: boolean,
): Pick<Request, 'kind' | 'id' | 'bytes' | 'timeoutMs'> | undefined {
  switch (message.type) {
    case 'open': {
      const { bytes = 0 } = message;
      const timeoutMs = (timeouts.helloMs ?? DEFAULT_TIMEOUTS.helloMs) + Math.floor(bytes / LOAD_BYTES_PER_MS);
      return { kind: 'open', bytes, timeoutMs };
    }
    case 'committed':
      return { kind: 'committed', id: message.block.height, timeoutMs: message.timeoutMs ?? DEFAULT_TIMEOUTS.ackMs };
    case 'produce': {
      const { height, deadlineMs } = message.request;
      const timeoutMs = Math.max(Math.floor(deadlineMs), isDelayed ? MIN_DELAYED_PRODUCE_MS : 0);
      return { kind: 'produce', id: height, timeoutMs };
    }
    case 'query':
      return { kind: 'query', id: message.id, timeoutMs: timeouts.answerMs ?? DEFAULT_TIMEOUTS.answerMs };
    case 'snapshot':
      return { kind: 'snapshot', timeoutMs: timeouts.snapshotMs ?? DEFAULT_TIMEOUTS.snapshotMs };
    case 'digest':
      return { kind: 'digest', timeoutMs: DIGEST_MS };
    default:
      return undefined;
  }
}

/** `hasReplied`: the child has written a line after its hello, so it does flush its output. */
export function describeTimeout({ kind, id, bytes = 0, timeoutMs }: Request, hasReplied: boolean): string {
  const within = `within ${timeoutMs} ms`;
  const hint = hasReplied ? '' : `; ${FLUSH_HINT}`;
  switch (kind) {
    case 'open': {
      if (bytes === 0) return `the child process did not answer the "open" message ${within}${hint}`;
      const baseMs = timeoutMs - Math.floor(bytes / LOAD_BYTES_PER_MS);
      const rule = `${baseMs / 1000} s plus 1 s per MB, and the snapshot has ${bytes} bytes`;
      return `the child process did not load the snapshot ${within} (the timeout is ${rule})`;
    }
    case 'committed': {
      const limit = timeoutMs > DEFAULT_TIMEOUTS.ackMs ? ' (--max-apply-time sets the longest timeout)' : '';
      return `the child process did not acknowledge block ${id} ${within}${limit}${hint}`;
    }
    case 'produce':
      return `the child process did not answer the request to build block ${id} ${within}`;
    case 'query':
      return `the child process did not answer a query ${within}`;
    case 'snapshot':
      return `the child process did not finish the snapshot ${within}`;
    case 'digest':
      return `the child process did not send the state digest ${within}`;
  }
}
