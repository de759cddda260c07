// The JSON document that every command prints, on success and on failure.
import * as z from 'zod';
import { anyJson, boolean, count, fields, matching, number, oneOf, text, texts } from './declare.js';

const errorBody = fields(
  {
    code: matching(/^[A-Z][A-Z0-9_]*$/).describe('A stable code, which `seq explain` describes.'),
    exit: z.literal([1, 2, 3, 64, 65, 66, 69, 70, 74, 75, 76, 77, 78, 79, 80, 81, 129, 130, 143]),
    message: text.min(1).describe('What happened.'),
    why: text.min(1),
    changed: oneOf('nothing', 'some', 'unknown').describe('What the command changed before it failed.'),
    changedNodes: texts,
    next: texts.describe('Commands that run as printed, best first.'),
    retryable: boolean,
  },
  { advice: texts.min(1).describe('The other steps, which need a decision or a value from the operator.') },
);

const meta = fields({
  context: text.nullable(),
  at: text.meta({ format: 'date-time', description: 'When the answer was complete.' }),
  durationMs: number.min(0),
  nodesAsked: count,
  nodesAnswered: count,
  quorum: count,
});

export const envelope = fields({
  apiVersion: z.literal('seq/v1'),
  kind: matching(/^[a-z][a-z0-9.-]*$/).describe('The name of the schema that describes `data`.'),
  ok: boolean.describe('False exactly when `error` is not null.'),
  data: anyJson,
  warnings: texts,
  error: errorBody.nullable(),
  meta,
}).meta({
  if: { properties: { ok: { const: true } } },
  then: { properties: { error: { type: 'null' } } },
  else: { properties: { error: { type: 'object' } } },
});

export type Envelope = z.input<typeof envelope>;
export type ErrorBody = z.input<typeof errorBody>;
export type Meta = z.input<typeof meta>;
