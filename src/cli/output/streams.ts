// The outputs of `seq stream`.
import * as z from 'zod';
import {
  adviceField,
  base64,
  boolean,
  code,
  decimal,
  dictionary,
  fields,
  integer,
  list,
  number,
  oneOf,
  optionalFields,
  sha256,
  steps,
  text,
  texts,
  uint64,
  words,
  type Outputs,
} from './declare.js';
import { heightComparison } from './comparison.js';
import { otherLanesField } from './lanes.js';
import { committedHead, heightRange, verifiedNode } from './parts.js';
import { codedResultVerdict, verdict } from './verdicts.js';

const matrixCell = fields({
  node: text,
  mark: text.describe(
    'A, B, …: a block (lower case: on a node that does not count). `.` not there, `-` trimmed, `_` hole, ' +
      '`!` damaged, `?` no answer.',
  ),
  hash: sha256.nullable(),
  epoch: uint64.nullable(),
}).describe('What one node holds at a height.');

const blockItem = optionalFields({ base64: text, data: text, key: text, height: decimal, index: number }).describe(
  'An item of a block. It has `data` if it is printable text, and `base64` otherwise.',
);

const matrixRow = fields(
  {
    height: uint64,
    class: oneOf(
      'committed',
      'pending',
      'undetermined',
      'orphan',
      'conflict',
      'damaged',
      'missing',
      'trimmed',
      'empty',
    ),
    copies: integer,
    n: integer,
    hash: sha256.nullable(),
    epoch: uint64,
    writer: text.describe('The sequencer that wrote the copy. Empty when no copy was read.'),
    timestamp: integer.nullable(),
    ageMs: integer.nullable(),
    bytes: integer.nullable(),
    same: boolean.describe('Every node that counts holds the block under one hash, or has trimmed it.'),
    note: text.describe('The verdict in words.'),
    cells: list(matrixCell),
  },
  { items: z.union([list(blockItem), text]) },
).describe('What the nodes hold at one height.');

const strayEntry = fields({
  node: text,
  id: text,
  writer: text.describe('The sequencer that its owner field names. Empty when it has none.'),
  why: text.describe('Its position and its content.'),
}).describe('A stream entry that is not a block of the chain.');

const streamDifference = fields({
  height: uint64,
  kind: oneOf('lacks', 'hole', 'other', 'damaged', 'unknown').describe(
    "lacks: the height is above the node's head. hole: the entry is missing in between. other: the node " +
      'has another block. damaged: the entry is damaged. unknown: nobody can tell.',
  ),
  node: text.describe('The node that differs.'),
  has: sha256.nullable(),
  wanted: sha256.nullable().describe('The committed block. Null if none is proven.'),
}).describe('A height at which two streams differ.');

const streamViolation = fields({
  node: text.describe('Empty when the violation is between nodes.'),
  height: uint64.nullable(),
  code: oneOf(
    'NOT_ADMITTED',
    'DAMAGED',
    'HOLE',
    'DOUBLE',
    'LINK',
    'FLOOR_LINK',
    'TIME',
    'HEAD',
    'EPOCH_ABOVE_FENCE',
    'CONFLICT',
    'STRAY',
  ),
  witness: text.describe('The evidence, with the ids and hashes that prove it.'),
}).describe('A rule that a stream breaks.');

const orphan = fields({
  node: text,
  entry: text,
  height: uint64.nullable(),
  epoch: uint64.nullable(),
  hash: text,
  parent: text,
  owner: text,
  writer: text,
  timestamp: integer.nullable(),
  size: integer,
  supersededBy: text.describe('The block that is now at this height.'),
  at: integer.nullable().describe("When it was superseded, in ms by the node's clock."),
  damage: text.describe('Empty when its hash matches its content. Otherwise what is wrong with it.'),
}).describe('An entry that was superseded or set aside.');

const exportedNode = fields({ id: text, answered: boolean, copies: integer, damaged: integer }).describe(
  'What the bundle holds of one node.',
);

const tailBlock = fields(
  {
    height: uint64,
    epoch: uint64,
    hash: sha256,
    parent: sha256,
    timestamp: integer,
    items: integer,
    bytes: integer,
    data: base64,
  },
  { lane: text.describe('With --lanes, or if --fields names it.') },
).describe('A committed block.');

const tailItem = fields(
  { height: uint64, index: integer },
  {
    key: text,
    data: text,
    cursor: text,
    base64: text,
    lane: text.describe('Empty for the default lane.'),
    timestamp: integer.describe('The time of its block, in ms since 1970.'),
  },
).meta({
  description: 'An item of a committed block. It has `data` if it is printable text, and `base64` otherwise.',
  oneOf: [{ required: ['data'] }, { required: ['base64'] }],
});

export const STREAMS_OUTPUTS = {
  'stream.inspect': {
    draft: 7,
    title: 'data of `seq stream inspect`; a line of -o ndjson is one of its heights',
    data: fields(
      {
        ...codedResultVerdict,
        cluster: text,
        committed: committedHead.nullable(),
        range: heightRange.nullable(),
        classes: dictionary(integer),
        heights: list(matrixRow),
        next: steps,
        nodes: list(
          fields({
            id: text,
            state: text,
            admitted: boolean,
            epoch: uint64.nullable(),
            floor: uint64.nullable(),
            head: uint64.nullable(),
            note: text,
          }),
        ),
        strays: list(strayEntry),
      },
      {
        firstDivergence: optionalFields({
          rows: list(matrixRow.partial()),
          height: decimal,
          nodes: texts,
          kind: words('different-block', 'damaged-block', 'missing-block').describe(
            'At that height the nodes hold a different block, a corrupt block or a hole, or their streams end ' +
              'below it.',
          ),
        }).nullable(),
        comparison: heightComparison,
        ...otherLanesField,
      },
    ),
    line: matrixRow.extend({ comparison: heightComparison.optional() }),
  },
  'stream.diff': {
    draft: 7,
    title: 'data of `seq stream diff`; a line of -o ndjson is one of its differences',
    data: fields(
      {
        ...codedResultVerdict,
        cluster: text,
        on: texts,
        against: text,
        range: heightRange.nullable(),
        compared: integer,
        total: integer,
        next: steps,
        differences: list(streamDifference),
        strays: list(strayEntry),
      },
      otherLanesField,
    ),
    line: streamDifference,
  },
  'stream.verify': {
    draft: 7,
    title: 'data of `seq stream verify`; a line of -o ndjson is one of its violations',
    data: fields(
      {
        ...codedResultVerdict,
        cluster: text,
        range: heightRange.nullable(),
        total: integer,
        next: steps,
        violations: list(streamViolation),
        nodes: list(verifiedNode),
      },
      otherLanesField,
    ),
    line: streamViolation,
  },
  'stream.orphans': {
    draft: 7,
    title: 'data of `seq stream orphans`; a line of -o ndjson is one of its orphans',
    data: fields(
      {
        nodes: list(
          fields({
            id: text,
            answered: boolean,
            superseded: integer.nullable(),
            setAside: fields({
              nonce: text,
              entries: integer,
              heightFrom: uint64.nullable(),
              heightTo: uint64.nullable(),
              expiresMs: integer.nullable(),
            }).nullable(),
            note: text,
          }),
        ),
        orphans: list(orphan),
      },
      { ...adviceField, ...otherLanesField },
    ),
    line: orphan,
  },
  'stream.export': {
    draft: 7,
    title: 'data of `seq stream export`; a line of -o ndjson is one of its nodes',
    data: fields({
      path: text,
      bytes: integer,
      sha256,
      payloads: boolean,
      cluster: text,
      range: heightRange.nullable(),
      nodes: list(exportedNode),
      then: fields({ verdict, reason: text, reasonCode: code }),
      next: steps,
    }),
    line: exportedNode,
  },
  'stream.tail': {
    draft: 7,
    title: 'data of `seq stream tail`; a line of -o ndjson is one element of its list',
    data: z.union([fields({ blocks: list(tailBlock) }), fields({ items: list(tailItem) })]),
    line: z.union([tailBlock, tailItem]),
  },
} satisfies Outputs;
