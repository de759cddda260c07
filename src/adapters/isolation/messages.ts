// The messages between a sequencer and its I/O processes.
import type { NextStep } from '../../core/errors/steps.js';
import type { SeqError } from '../../core/errors/errors.js';

/** The tables of calls that an I/O process can load. */
export type Service = 'system' | 'snapshots' | 'backup';

export interface Request {
  id: number;
  service: Service;
  method: string;
  args: unknown[];
}

/** A structured clone drops the fields of an error, so they are sent as data. */
export interface Failure {
  message: string;
  code?: string | undefined;
  /** Present for a SeqError. */
  details?: Pick<SeqError, 'code' | 'exit' | 'why' | 'changed' | 'retryable'> & { next: NextStep[] };
}

export interface Reply {
  id: number;
  value?: unknown;
  failure?: Failure;
}
