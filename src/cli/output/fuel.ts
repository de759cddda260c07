// The outputs of `--dialect fuel`.
import * as z from 'zod';
import {
  boolean,
  code,
  dictionary,
  fields,
  integer,
  list,
  number,
  oneOf,
  shortDigest,
  steps,
  text,
  texts,
  uint64,
  type Outputs,
} from './declare.js';
import { heightComparison } from './comparison.js';
import { heightRange, verifiedNode } from './parts.js';
import { codedResultVerdict, problemVerdict } from './verdicts.js';

const fuelNode = fields({
  id: text,
  url: text,
  state: oneOf('OK', 'WARN', 'EMPTY', 'REFUSED', 'DOWN'),
  holder: text.nullable().describe("The lock's owner. Null when the lock is free or unknown (see `state`)."),
  ttlMs: integer.nullable(),
  epoch: uint64.nullable(),
  entries: integer.nullable(),
  indexed: integer.nullable(),
  head: uint64.nullable().describe('The highest height among its newest entries.'),
  lag: integer.nullable().describe('Heights below the newest committed height. Holes do not count.'),
  rttMs: number.nullable(),
  error: fields({ code: text, message: text }).nullable(),
  note: text,
  noteCode: text.describe('The topic of `note`.'),
  runId: text,
  redisVersion: text,
}).describe('One Redis server.');

const fuelRow = fields({
  height: uint64,
  class: oneOf(
    'committed',
    'repairable',
    'winnable-conflict',
    'unwinnable-conflict',
    'shadowed',
    'duplicate',
    'index-mismatch',
    'trimmed',
    'unknown',
  ),
  also: list(
    oneOf(
      'committed',
      'repairable',
      'winnable-conflict',
      'unwinnable-conflict',
      'shadowed',
      'duplicate',
      'index-mismatch',
      'trimmed',
      'unknown',
    ),
  ),
  committed: boolean.nullable(),
  copies: integer,
  n: integer,
  digest: shortDigest.nullable(),
  epoch: uint64.nullable(),
  timestamp: integer
    .nullable()
    .describe('The earliest timestamp among the copies, because each server stamps its own copy.'),
  ageMs: integer.nullable(),
  bytes: integer.nullable(),
  cells: list(
    fields({
      node: text,
      mark: text.describe(
        'A, B, … for each entry; `.` missing, `-` trimmed, `?` no answer. `*` behind a mark: stream and ' +
          'index disagree.',
      ),
      entries: list(fields({ digest: shortDigest, epoch: uint64 })).describe('In the order of the stream.'),
    }),
  ),
  duplicates: list(fields({ node: text, entries: integer, same: boolean })),
  index: list(fields({ node: text, is: oneOf('only in the stream', 'only in the index') })),
  note: text,
  same: boolean.describe(
    'The block is committed, on every node that can have it, once each, and no other block is there.',
  ),
}).describe('What the nodes hold at one height.');

const fuelViolation = fields({
  node: text.describe('Empty when the finding concerns several nodes.'),
  height: uint64.nullable(),
  code,
  witness: text,
}).describe('A rule that a stream breaks.');

const fuelDifference = fields({
  height: uint64,
  kind: oneOf('lacks', 'other', 'duplicate', 'unknown').describe(
    'lacks: it has no entry there. other: its bytes differ. duplicate: it has the bytes twice, or beside ' +
      'other bytes. unknown: cannot be determined.',
  ),
  node: text,
  has: list(shortDigest),
  wanted: list(shortDigest),
}).describe('A height at which two streams differ.');

export const FUEL_OUTPUTS = {
  'fuel.status': {
    draft: 7,
    title: 'data of `seq status --dialect fuel`',
    data: fields({
      ...codedResultVerdict,
      dialect: z.literal('fuel'),
      leaseKey: text,
      quorum: integer,
      quorumBudget: integer,
      margin: integer,
      leader: fields({ owner: text, epoch: uint64.nullable(), ttlMs: integer, nodes: texts }).nullable(),
      leaderKnown: boolean,
      committed: fields({ height: uint64, digest: shortDigest, epoch: uint64, nodes: texts }).nullable(),
      open: list(
        fields({
          height: uint64,
          class: oneOf(
            'committed',
            'repairable',
            'winnable-conflict',
            'unwinnable-conflict',
            'shadowed',
            'duplicate',
            'index-mismatch',
            'trimmed',
            'unknown',
          ),
          blocks: list(
            fields({
              digest: shortDigest,
              nodes: texts,
              epoch: uint64.describe('The highest epoch among the copies.'),
              canWin: boolean.describe(
                'True when a quorum holds it, or when the empty nodes that answered can complete a quorum.',
              ),
            }),
          ),
        }),
      ),
      findings: list(fields({ verdict: problemVerdict, code: text, reason: text, nodes: texts, next: steps })),
      next: steps,
      nodes: list(fuelNode),
    }),
  },
  'fuel.inspect': {
    draft: 7,
    title: 'data of `seq stream inspect --dialect fuel`; a line of -o ndjson is one of its heights',
    data: fields(
      {
        ...codedResultVerdict,
        dialect: z.literal('fuel'),
        leaseKey: text,
        range: heightRange.nullable(),
        classes: dictionary(integer),
        heights: list(fuelRow),
        next: steps,
        nodes: list(
          fields({
            id: text,
            state: text,
            read: boolean,
            entries: integer.nullable(),
            indexed: integer.nullable(),
            epoch: uint64.nullable(),
            note: text,
          }),
        ),
      },
      { comparison: heightComparison },
    ),
    line: fuelRow.extend({ comparison: heightComparison.optional() }),
  },
  'fuel.verify': {
    draft: 7,
    title: 'data of `seq stream verify --dialect fuel`; a line of -o ndjson is one of its violations',
    data: fields({
      ...codedResultVerdict,
      dialect: z.literal('fuel'),
      leaseKey: text,
      range: heightRange.nullable(),
      compared: integer,
      total: integer,
      violations: list(fuelViolation),
      undetermined: integer,
      normal: fields({ duplicates: integer, unindexed: integer, orphans: integer, leftBehind: integer }),
      nodes: list(verifiedNode),
      next: steps,
    }),
    line: fuelViolation,
  },
  'fuel.diff': {
    draft: 7,
    title: 'data of `seq stream diff --dialect fuel`; a line of -o ndjson is one of its differences',
    data: fields({
      ...codedResultVerdict,
      dialect: z.literal('fuel'),
      leaseKey: text,
      on: texts,
      against: text,
      range: heightRange.nullable(),
      compared: integer,
      total: integer,
      differences: list(fuelDifference),
      next: steps,
    }),
    line: fuelDifference,
  },
} satisfies Outputs;
