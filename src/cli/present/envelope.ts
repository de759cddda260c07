// Builds the JSON envelope `seq/v1`. Invariant: `ok` is false exactly when `error` is not null.
import type { SeqError } from '../../core/errors/errors.js';
import { stepFields, type Aim } from '../../core/errors/step-lines.js';
import { orExplain } from '../../core/errors/steps.js';
import type { Envelope, ErrorBody, Meta } from '../output/envelope.js';
import type { Kind } from '../output/outputs.js';
import type { AnyResult } from './result.js';
import { wireData } from './wire.js';

export interface Outcome {
  result?: AnyResult;
  error?: SeqError;
  warnings?: string[];
  aim?: Aim;
}

function errorBody(error: SeqError, aim: Aim): ErrorBody {
  return {
    code: error.code,
    exit: error.exit as ErrorBody['exit'],
    message: error.message,
    why: error.why,
    changed: error.changed,
    changedNodes: error.changedNodes,
    ...stepFields(orExplain(error.code, error.steps), aim),
    retryable: error.retryable,
  };
}

/** A field of the data takes precedence. */
function withVerdict({ data, verdict: judged, next }: AnyResult): unknown {
  if (judged === undefined || data === null) return data;
  const { verdict, reason, reasonCode } = judged;
  return { verdict, reason, reasonCode, ...(next && { next }), ...(data as object) };
}

export function envelope(kind: Kind, meta: Meta, outcome: Outcome): Envelope {
  const { result, error, aim = {} } = outcome;
  return {
    apiVersion: 'seq/v1',
    kind,
    ok: error === undefined,
    data: result ? wireData(kind, withVerdict(result), aim) : null,
    warnings: [...(outcome.warnings ?? []), ...(result?.warnings ?? [])],
    error: error ? errorBody(error, aim) : null,
    meta: { ...meta, ...result?.meta },
  };
}
