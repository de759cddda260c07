// Builds the error with which a sequencer ends when it cannot continue by itself.
import { advice, seq } from '../base/steps.js';
import type { ErrorCode } from '../base/error-codes.js';
import { EXIT, SeqError } from '../base/errors.js';
import type { EmitEvent } from '../base/events.js';
import type { OwnFailure } from './presence.js';

export class Failure {
  /** Resolves with the first failure. */
  readonly error: Promise<SeqError>;
  /** The failure as the final presence record announces it. */
  announced: OwnFailure | null = null;
  private settle!: (error: SeqError) => void;

  /** `epoch`: of the term under way, or 0. */
  constructor(
    private readonly emit: EmitEvent,
    private readonly epoch: () => number,
  ) {
    this.error = new Promise((resolve) => (this.settle = resolve));
  }

  fail(code: ErrorCode, reason: string, cause?: unknown): void {
    const detail = cause instanceof Error ? `${reason}: ${cause.message}` : reason;
    this.emit({ type: 'fatal-error', code, reason: detail });
    const error = fatalError(code, detail, cause);
    if (isAnnounced(code)) {
      // The message of a store's error says what failed, its `why` says what the disk answered.
      const said = error === cause ? `${error.why} (${error.message})` : error.message;
      this.announced ??= { code: error.code, reason: said, epoch: this.epoch() };
    }
    this.settle(error);
  }

  /** As `fail`, with an error that is worded already. */
  end(error: SeqError): void {
    const { code, message: reason } = error;
    this.emit({ type: 'fatal-error', code, reason });
    this.announced ??= { code, reason, epoch: this.epoch() };
    this.settle(error);
  }
}

export function fatalError(code: ErrorCode, detail: string, cause: unknown): SeqError {
  if (code === 'CLUSTER_RECOVERED') {
    return new SeqError({
      code,
      exit: EXIT.precondition,
      message: detail,
      why: 'no term of the old generation may act any more, so that nothing of it can reach the recovered nodes',
      changed: 'nothing',
      next: [advice('start this sequencer again: its store is as it was')],
    });
  }
  if (code === 'LANE_REMOVED') {
    return new SeqError({
      code,
      exit: EXIT.precondition,
      message: detail,
      why: 'seq lane rm has retired its data on the nodes, so that nobody can lead it any more',
      changed: 'nothing',
      next: [advice('name another lane (--lane): seq lane ls lists them'), advice('its store is as it was')],
    });
  }
  if (code === 'DUPLICATE_ID') {
    return new SeqError({
      code,
      exit: EXIT.config,
      message: detail,
      why: 'each hides the other from the cluster, and submissions are forwarded to the wrong one',
      changed: 'nothing',
      next: [advice('give this sequencer an --id of its own, or stop the other process'), seq('status', { o: 'wide' })],
      cause,
    });
  }
  return cause instanceof SeqError
    ? cause
    : new SeqError({
        code,
        exit: code === 'CHAIN_MISMATCH' ? EXIT.precondition : EXIT.bug,
        message: detail,
        why:
          code === 'CHAIN_MISMATCH'
            ? "this store and the cluster hold different chains; one of them is not this cluster's history"
            : 'the process cannot go on safely',
        changed: 'nothing',
        next: [seq('status'), advice('keep the store directory; start with an empty one to follow the cluster')],
        cause,
      });
}

/** `flags`: those that give the lane the sequencer's values. */
export function otherSettings(message: string, flags = '--help'): SeqError {
  return new SeqError({
    code: 'SETTINGS_DIFFER',
    message,
    why: 'sequencers that differ in an agreed setting would judge one item in two ways',
    changed: 'nothing',
    next: [
      advice("leave the setting out: a sequencer takes the cluster's"),
      advice(`or, while another sequencer leads, give the cluster your value: seq cluster set ${flags}`),
      seq('config show', { origin: true }),
    ],
  });
}

export function otherProducer(message: string): SeqError {
  return new SeqError({
    code: 'SETTINGS_DIFFER',
    message,
    why: 'a lane has one producer: who reads its blocks, and a child that applies them, knows one format',
    changed: 'nothing',
    next: [
      advice(
        'start it with the producer of the lane (--producer batch, or --producer exec -- CMD …), or ' +
          'name another --lane',
      ),
      advice('to change the producer: seq cluster set --producer NAME, or seq run --adopt-producer where nobody leads'),
    ],
  });
}

/** False where the record under this id is another process's, or the nodes are no longer this sequencer's. */
function isAnnounced(code: ErrorCode): boolean {
  return code !== 'DUPLICATE_ID' && code !== 'CLUSTER_RECOVERED' && code !== 'LANE_REMOVED';
}
