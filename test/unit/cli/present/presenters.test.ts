// The declaration decides what is printed, so that an internal field can change without changing any output. The lines
// with @ts-expect-error are checked by `npm run check:types`.
import { describe, expect, test } from 'vitest';
import type { Data } from '../../../../src/cli/output/outputs.js';
import type { Presented } from '../../../../src/core/format/schema/presented.js';
import { allKeys } from '../../../../src/cli/present/all-keys.js';
import { envelope } from '../../../../src/cli/present/envelope.js';
import { KindedResult, type ResultOf } from '../../../../src/cli/present/result.js';
import { wireData, wireLine } from '../../../../src/cli/present/wire.js';
import { advice, seq } from '../../../../src/core/errors/steps.js';

const META = { context: null, at: '', durationMs: 0, nodesAsked: 0, nodesAnswered: 0, quorum: 0 };

describe('what is printed', () => {
  test.for<[what: string, kind: Parameters<typeof wireData>[0], supplied: unknown, printed: unknown]>([
    [
      'an undeclared field is left out, at any depth',
      'cordon',
      { id: 'a', added: 1, lanes: [{ lane: '', added: 1 }] },
      { id: 'a', lanes: [{ lane: '' }] },
    ],
    [
      'the declaration decides which numbers are strings',
      'node.list',
      { quorum: 2, nodes: [{ head: 9, epoch: 5n, floor: null, lag: 1, rttMs: Infinity, note: undefined }] },
      { quorum: 2, nodes: [{ head: '9', epoch: '5', floor: null, lag: 1, rttMs: null }] },
    ],
    ['a date', 'backup.create', { asOf: new Date(0) }, { asOf: '1970-01-01T00:00:00.000Z' }],
    [
      'bytes',
      'watch.snapshot',
      { nodes: [{ entries: [{ data: new Uint8Array([1]) }] }] },
      { nodes: [{ entries: [{ data: 'AQ==' }] }] },
    ],
    [
      "an application's value stays as it is",
      'query',
      { height: 1, answer: { height: 1, next: [{}] } },
      { height: '1', answer: { height: 1, next: [{}] } },
    ],
    [
      'keys that are data are all kept',
      'context.set',
      { context: { settings: { head: 1, next: 'x' } } },
      { context: { settings: { head: 1, next: 'x' } } },
    ],
    [
      'keys that are declared are not',
      'status',
      { load: { latency: { disk: { p50Ms: 1 }, added: { p50Ms: 1 } } } },
      { load: { latency: { disk: { p50Ms: 1 } } } },
    ],
    ['steps', 'wait', { next: [advice('wait'), seq('status')] }, { next: ['seq status'], advice: ['wait'] }],
  ])('%s', ([, kind, supplied, printed]) => {
    expect(wireData(kind, supplied)).toStrictEqual(printed);
  });

  test('a line has a declaration of its own', () => {
    expect(wireLine('doctor', { fix: 'x', added: 1 })).toStrictEqual({ fix: 'x' });
  });

  test('the envelope takes only three fields from the verdict', () => {
    const view = { verdict: 'OK', reason: 'fine', reasonCode: 'OK', margin: 1 } as const;
    const { data } = envelope('status', META, { result: { data: {}, verdict: view } });
    expect(data).toStrictEqual({ verdict: 'OK', reason: 'fine', reasonCode: 'OK' });
  });
});

test('a presenter compiles only while the engine has every declared field', () => {
  type Lanes = Data<'lane.add'>['lanes'];
  const lane = { name: 'a', how: 'made' } as const;
  const today: { name: string; how: 'made'; group?: string; added?: number }[] = [lane];
  const renamedOptional: { name: string; how: 'made'; pool?: string }[] = [lane];
  const renamedRequired: { id: string; how: 'made'; group?: string }[] = [];

  const lanes: Lanes = allKeys(today);
  // @ts-expect-error An optional field must be named, so that its renaming cannot go unnoticed.
  today satisfies Lanes;
  // @ts-expect-error `group` is missing.
  allKeys(renamedOptional) satisfies Lanes;
  // @ts-expect-error `name` is missing, also through a spread.
  allKeys(renamedRequired).map((one) => ({ ...one })) satisfies Lanes;

  const result: ResultOf<'lane.add'> = { data: { lanes, dryRun: false } };
  // @ts-expect-error The data is of another kind.
  KindedResult.of('lane.rm', result);
  expect(KindedResult.of('lane.add', result).result.data).toEqual({ lanes: [lane], dryRun: false });
});

test('the same holds for a field at the fourth level', () => {
  interface Stage<Name extends string> {
    disk?: Record<'p50Ms' | Name, number>;
  }
  interface Summary<Name extends string> {
    latency: Stage<Name>;
  }
  interface Row<Name extends string> {
    load?: Summary<Name>;
  }
  type Declared = Presented<{ load?: { latency?: { disk?: { p50Ms?: number; p99Ms?: number } } } }>;
  const today: Row<'p99Ms'> = {};
  const renamed: Row<'worstMs'> = {};

  // @ts-expect-error `p99Ms` is missing.
  allKeys(renamed) satisfies Declared;
  expect(allKeys(today) satisfies Declared).toBe(today);
});
