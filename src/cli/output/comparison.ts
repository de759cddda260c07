// The versions of one block, as `seq stream inspect --height H --data` and the plan of a repair print them.
import { boolean, count, fields, integer, keyed, list, text, uint64, words } from './declare.js';

const contentChange = fields(
  {
    kind: words('json', 'text', 'bytes').describe('Bytes are given as hex.'),
    base: text.nullable().describe('Null if that side has nothing there. A value that was cut ends with `…`.'),
    other: text.nullable(),
  },
  {
    path: text,
    line: count.describe('In the base, counted from 1.'),
    offset: count.describe("The values are parts of longer ones, and begin at this byte or character of the base's."),
    baseLength: count,
    otherLength: count,
    before: text.describe('What precedes the parts.'),
    after: text.describe('What follows them.'),
  },
).describe('One place in which two payloads differ.');

const contentDifference = fields({ changes: list(contentChange), hasMore: boolean });

const itemChange = fields(
  {
    kind: words('removed', 'added', 'changed').describe('removed: only the base has it. added: the base lacks it.'),
    baseIndex: count.nullable(),
    otherIndex: count.nullable(),
  },
  { key: text, preview: text, content: contentDifference },
).describe('An item in which two versions differ.');

const payloadDifference = fields(
  {
    counts: keyed(['removed', 'added', 'changed', 'same'], count),
    isReordered: boolean,
    items: list(itemChange).describe('The first 1,000.'),
    isDataChanged: boolean.describe('Whether the data of a producer differs, or a payload without readable items.'),
  },
  { data: contentDifference, flippedBit: fields({ offset: count, bit: count }) },
);

const itemFate = fields(
  {
    index: count,
    fate: words('committed', 'key-reused', 'absent', 'undecided', 'unknown').describe(
      'key-reused: its key is committed with other bytes. absent: it is not in the chain up to ' +
        '`searched.heightTo`. undecided: it is committed if this version is.',
    ),
  },
  { key: text, position: fields({ height: uint64, index: count }), why: text },
).describe('What became of an item.');

const blockVersion = fields(
  {
    name: text.describe('Its letter, for --raw.'),
    state: words('committed', 'uncommitted', 'undecided', 'damaged'),
    hash: text,
    parent: text,
    timestamp: integer.nullable(),
    writer: text,
    size: count,
    itemCount: count.nullable(),
    holders: list(
      fields({
        name: text,
        place: words('stream', 'superseded', 'set-aside', 'store'),
        epoch: uint64.nullable(),
        note: text,
      }),
    ),
  },
  {
    copyOf: text.describe('The intact version of which this is a damaged copy.'),
    difference: fields({
      base: text.describe('The committed version, or else the first one.'),
      header: list(fields({ field: text, base: text, other: text })),
      payload: payloadDifference.nullable().describe('Null if a payload is not available.'),
    }),
    content: fields({ items: list(fields({ index: count, preview: text }, { key: text })) }, { data: text }).describe(
      'The beginnings of the first 1,000 items, if this is the only version.',
    ),
    acknowledged: fields({ answer: words('yes', 'no', 'unknown'), why: text }),
    fates: fields({
      searched: fields({ heightFrom: uint64, heightTo: uint64 }).nullable(),
      counts: keyed(['committed', 'key-reused', 'absent', 'undecided', 'unknown'], count),
      items: list(itemFate),
    }),
  },
).describe('One version of a block.');

export const heightComparison = fields({
  height: uint64,
  committed: text.nullable().describe('The name of the committed version. Null if none of them is known to be.'),
  versions: list(blockVersion),
  unread: list(fields({ source: text, why: text })).describe('The places that may hold a further version.'),
}).describe('Every version of the block at one height, how they differ, and what became of their items.');
