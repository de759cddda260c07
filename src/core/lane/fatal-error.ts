// Builds the error with which a sequencer ends when it cannot continue by itself.
import { advice, seq } from '../errors/steps.js';
import type { ErrorCode } from '../errors/error-codes.js';
import { EXIT, SeqError } from '../errors/errors.js';
import type { EmitEvent } from '../ports/events.js';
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
    if (isAnnounced(code)) this.record(error, error === cause ? undefined : error.message);
    this.settle(error);
  }

  /** The message of a store's error says what failed, and its `why` says what the disk answered. */
  record({ code, message, why }: SeqError, reason: string = `${why} (${message})`): void {
    this.announced ??= { code, reason, epoch: this.epoch() };
  }

  /** As `fail`, with an error that is worded already. */
  end(error: SeqError): void {
    const { code, message: reason } = error;
    this.emit({ type: 'fatal-error', code, reason });
    this.record(error, reason);
    this.settle(error);
  }
}

export function fatalError(code: ErrorCode, detail: string, cause: unknown): SeqError {
  if (code === 'CLUSTER_RECOVERED') {
    return new SeqError({
      code,
      exit: EXIT.precondition,
      message: detail,
      why: 'a sequencer that was started before the recovery must not write to the recovered nodes',
      changed: 'nothing',
      next: [advice('restart this sequencer; its store is unchanged')],
    });
  }
  if (code === 'LANE_REMOVED') {
    return new SeqError({
      code,
      exit: EXIT.precondition,
      message: detail,
      why: 'seq lane rm has removed the lane from the nodes, so it cannot have a leader any more',
      changed: 'nothing',
      next: [advice('choose another --lane; seq lane ls lists them'), advice('the store is unchanged')],
    });
  }
  if (code === 'DUPLICATE_ID') {
    return new SeqError({
      code,
      exit: EXIT.config,
      message: detail,
      why: "two sequencers with one id overwrite each other's heartbeat, and submissions may go to the wrong one",
      changed: 'nothing',
      next: [advice('give this sequencer a unique --id, or stop the other process'), seq('status', { o: 'wide' })],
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
            ? 'this store and the nodes hold different chains'
            : 'the process cannot continue safely',
        changed: 'nothing',
        next: [
          seq('status'),
          advice('keep the store directory for analysis, and start with an empty one to rejoin the cluster'),
        ],
        cause,
      });
}

/** `flags`: those that give the lane the sequencer's values. */
export function otherSettings(message: string, flags = '--help'): SeqError {
  return new SeqError({
    code: 'SETTINGS_DIFFER',
    message,
    why: 'all sequencers of a lane must use the same value, or they would treat the same item differently',
    changed: 'nothing',
    next: [
      advice("omit the setting, so that the sequencer uses the cluster's value"),
      advice(`or change the cluster's value while another sequencer leads: seq cluster set ${flags}`),
      seq('config show', { origin: true }),
    ],
  });
}

export function otherProducer(message: string): SeqError {
  return new SeqError({
    code: 'SETTINGS_DIFFER',
    message,
    why: 'a lane has a single kind of block producer, because readers expect all its blocks to have the same format',
    changed: 'nothing',
    next: [
      advice(
        "start the sequencer with the lane's kind of block producer (--producer batch, or --producer " +
          'exec -- CMD …), or choose another --lane',
      ),
      advice(
        "to change the lane's block producer: seq cluster set --producer NAME, or seq run " +
          '--adopt-producer if there is no leader',
      ),
    ],
  });
}

/** False where the record under this id is another process's, or the nodes are no longer this sequencer's. */
function isAnnounced(code: ErrorCode): boolean {
  return code !== 'DUPLICATE_ID' && code !== 'CLUSTER_RECOVERED' && code !== 'LANE_REMOVED';
}
