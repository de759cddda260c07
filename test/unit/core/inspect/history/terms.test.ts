// Who led under which epoch, as a table (docs/PROTOCOL.md sections 2 and 8). A node's word: `r1: 5@1a 6@2b` holds
// height 5 under epoch 1 with a's token, and height 6 under epoch 2 with b's. `claimed 3c` behind it: the node's
// claimant.
import { expect, test } from 'vitest';
import { historyResult } from '../../../../../src/cli/present/cluster/history.js';
import type { Term } from '../../../../../src/core/inspect/history/term-timeline.js';
import { recordedTerms } from '../../../../../src/core/format/node-records/recorded-terms.js';
import {
  readTermRecords,
  writeTermRecord,
  type Stamp,
  type TermRecord,
} from '../../../../../src/core/format/node-records/term-record.js';
import { addStoredTerms, TermTimeline, type Span } from '../../../../../src/core/inspect/history/term-timeline.js';
import { TermOwners } from '../../../../../src/core/inspect/history/terms.js';
import type { Entry } from '../../../../../src/core/protocol/types.js';
import type { ClusterView } from '../../../../../src/core/inspect/view/cluster-view.js';
import type { NodeProbe } from '../../../../../src/core/nodes/node-probe.js';

function owners(lines: readonly string[]): TermOwners {
  const held = new Map<string, Entry[]>();
  const probes = lines.map((line): NodeProbe => {
    const [, id = '', words = '', epoch = '0', claimant = ''] =
      /^(\w+): (.*?)(?: claimed (\d+)(\w+))?$/.exec(line) ?? [];
    held.set(
      id,
      words.split(' ').map((word) => {
        const [, height, at, owner = ''] = /^(\d+)@(\d+)(\w+)$/.exec(word) ?? [];
        return { height: Number(height), epoch: Number(at), owner: `seq-${owner[0]}/${owner}`, hash: `h${height}`, parent: '', timestamp: 1, size: 0 }; // prettier-ignore
      }),
    );
    const value = { admission: 'admitted', claimant: claimant === '' ? '' : `seq-${claimant[0]}/${claimant}`, epoch: Number(epoch) }; // prettier-ignore
    return { id, url: '', rttMs: 1, reply: { outcome: 'accepted', incarnation: '', value } } as unknown as NodeProbe;
  });
  const terms = new TermOwners(probes, lines.length);
  terms.take(held);
  return terms;
}

// prettier-ignore
test.each([
  ['everybody holds the originals', ['r1: 5@1a 6@2b', 'r2: 5@1a 6@2b', 'r3: 5@1a 6@2b'], 'seq-a seq-b'],
  // r3 was wiped, and b filled it: its copies bear b's token under a's epoch
  ['one node was filled by the next leader', ['r1: 5@1a 6@2b', 'r2: 5@1a 6@2b', 'r3: 5@1b 6@2b'], 'seq-a seq-b'],
  ['the copier left nothing of its own yet', ['r1: 5@1a 6@1a', 'r2: 5@1a 6@1a', 'r3: 5@1b 6@1b'], 'seq-a ?'],
  // a recovery under epoch 4 filled two of three nodes
  ['most copies are the recovery\'s', ['r1: 5@1a 6@2b', 'r2: 5@1c 6@2c claimed 4c', 'r3: 5@1c 6@2c claimed 4c'], 'seq-a seq-b'],
  ['all copies are the recovery\'s', ['r1: 5@1c 6@2c claimed 4c', 'r2: 5@1c 6@2c', 'r3: 5@1c 6@2c'], '? ?'],
  ['two single copies that contradict each other', ['r1: 5@1a', 'r2: 5@1b', 'r3: 6@2b'], 'seq-a seq-b'],
  ['two single copies, and nothing that decides', ['r1: 5@1a', 'r2: 5@1b', 'r3: 5@1c'], '? ?'],
  // the same sequencer, two terms: two tokens
  ['one sequencer, two terms', ['r1: 5@1a 6@2aa', 'r2: 5@1a 6@2aa', 'r3: 5@1aa 6@2aa'], 'seq-a seq-a'],
])('history: %s → the leaders of epochs 1 and 2', (_what, lines, expected) => {
  const terms = owners(lines);
  expect(`${terms.leader(1)} ${terms.leader(2)}`).toBe(expected);
});

test.each([
  [1, '1-5', '5', '2026-01-01 12:00:00.000Z', '4.0s'],
  [100, '100-104', '≥ 5', '≤ 2026-01-01 12:00:00.000Z', '≥ 4.0s'],
])(
  'history: the nodes retain from height %i on → what was trimmed is told as a bound',
  (from, heights, blocks, began, lasted) => {
    const at = Date.UTC(2026, 0, 1, 12);
    const to = from + 4;
    const term: Term = {
      epoch: 3,
      leader: 'seq-a',
      copied: false,
      trimmed: from > 1,
      heightFrom: from,
      heightTo: to,
      blocks: 5,
      firstAt: at,
      lastAt: at + 4000,
      gapBeforeMs: null,
      recorded: false,
      truncated: false,
      endCause: null,
      endCode: '',
      endDetail: '',
      endedAt: null,
      current: true,
      ended: '',
    };
    const view = { cluster: 'c.1', configured: 3, answered: 3, quorum: 2 } as ClusterView;
    const [row] = historyResult({ view, range: { from, to }, terms: [term], changes: [], timeline: [], ongoing: [] })
      .tables![0]!.rows;
    expect([row!['heights'], String(row!['blocks']), row!['began'], row!['lasted']]).toEqual([
      heights,
      blocks,
      began,
      lasted,
    ]);
  },
);

test.each<[string, Partial<Term>, string]>([
  ['leads now', { current: true, ledUntil: 26_000 }, '25.0s'],
  ['has a recorded end', { endedAt: 7_201_000, ledUntil: 7_201_000 }, '2h'],
  ['has crashed', { endedAt: 90_000 }, '≥ 0.0s'],
])('history: a term with one block that %s → its length, or a bound', (_what, facts, lasted) => {
  const term = { firstAt: 1000, lastAt: 1000, gapBeforeMs: null, trimmed: false, current: false, ...facts } as Term;
  const history = { view: {} as ClusterView, range: null, terms: [term], changes: [], timeline: [], ongoing: [] };
  expect(historyResult(history).tables![0]!.rows[0]!['lasted']).toBe(lasted);
});

const rangesOf = (spans: readonly Pick<Span, 'leader' | 'heightFrom' | 'heightTo'>[]) =>
  spans.map(({ leader, heightFrom, heightTo }) => `${leader} ${heightFrom}-${heightTo}`).join(', ');

test('history: blocks without records, one backfilled under an older epoch → terms in order, with their gaps', () => {
  const timeline = new TermTimeline([], 'c.1', 8);
  // Block 6 was proposed again under epoch 6, and kept its timestamp.
  const blocks = [[1, 0], [1, 100], [4, 350], [1, 400], [5, 500], [6, 600], [6, 6200], [6, 6300]]; // prettier-ignore
  blocks.forEach(([epoch, timestamp], i) =>
    timeline.add({ height: i + 1, epoch: epoch!, timestamp: timestamp!, copied: false }),
  );
  expect(timeline.spans(() => '?').map((t) => [t.epoch, t.heightFrom, t.heightTo, t.gapBeforeMs])).toEqual([
    [1, 1, 2, null],
    [4, 3, 4, 250],
    [5, 5, 5, null],
    [6, 6, 8, 5600],
  ]);
});

const start = (leader: string, epoch: number, height: number, stamps: Stamp[] = [], cluster = 'c.1'): TermRecord => ({
  kind: 'start',
  cluster,
  epoch,
  leader,
  height,
  timestamp: height,
  parentTimestamp: height - 1,
  stamps,
});
const end = (leader: string, epoch: number, height: number): TermRecord => ({
  kind: 'end',
  cluster: 'c.1',
  epoch,
  leader,
  height,
  timestamp: height,
  code: 'SIGTERM',
  reason: '',
});

test.each([
  ['the next epoch follows', [start('a', 1, 1), start('b', 2, 50)], 'a 1-49, b 50-50'],
  ['an unrecorded term may lie between', [start('a', 1, 1), start('b', 3, 50, [[2, 49, 49]])], 'a 1-1, b 50-50'],
  ['a stamp shows its last block', [start('a', 1, 1), start('b', 5, 50, [[1, 49, 49]])], 'a 1-49, b 50-50'],
  ['it recorded its end', [start('a', 1, 1), end('a', 1, 20), start('b', 5, 50)], 'a 1-20, b 50-50'],
  [
    'a recovery discarded blocks and reused an epoch',
    [start('a', 1, 1), start('b', 2, 50), end('b', 2, 90), start('c', 2, 30, [], 'c.2')],
    'a 1-29, c 30-30',
  ],
  ['another cluster left a record', [start('a', 1, 1), start('x', 2, 5, [], 'other.1')], 'a 1-1'],
])('term log: %s → %#', (_what, records, expected) => {
  const texts = ['junk', '0000000001.000000000000009.0 {"kind":"start"}', ...records.map(writeTermRecord).reverse()];
  expect(rangesOf(recordedTerms(readTermRecords(texts, 'c.2')))).toBe(expected);
});

test('history: the stores know heights between two recorded terms → they fill only those heights', () => {
  const records = recordedTerms([start('a', 1, 1), start('c', 9, 50)]);
  const spans = new TermTimeline(records, 'c.1', 50).spans(() => '?');
  const stored = [['c', 9, 45, 50], ['b', 4, 21, 44], ['a', 1, 1, 20]] as const; // prettier-ignore
  addStoredTerms(
    spans,
    stored.map(([leader, epoch, heightFrom, heightTo]) => ({
      leader,
      epoch,
      heightFrom,
      heightTo,
      firstAt: 0,
      lastAt: 0,
      trimmed: false,
      gapBeforeMs: null,
    })),
  );
  expect(rangesOf(spans)).toBe('a 1-20, b 21-44, c 50-50');
});
