// The survey of a snapshot does not remember pairs such as those of `[...map]`, and must still find what they share.
import { expect, test } from 'vitest';
import { fillJsonGaps, surveyJson, visitObjects } from '../../../src/app/json-gaps.js';

const record = { inner: Object.create(null) };
const entry = ['key', record];
const leaf = ['key', 1];

/** For each place that holds an object, the first place that holds the same one. */
function sharingOf(value: unknown): number[] {
  const objects: object[] = [];
  visitObjects(value, (object) => objects.push(object) > 0);
  return objects.map((object) => objects.indexOf(object));
}

test.each([
  ['no sharing', [entry, ['other', {}]]],
  ['one entry three times', [entry, entry, { entry }]],
  ['two entries with one record', [entry, ['other', record]]],
  ['a record, and then its entry twice', [record, entry, entry]],
  ['an entry, and then its record', [entry, record]],
  ['a pair without a record twice', [leaf, leaf]],
])('%s → the same places hold one object after loading', (_, saved) => {
  const { gaps = {} } = surveyJson(saved, 'state');
  const loaded = fillJsonGaps(JSON.parse(JSON.stringify(saved)), gaps);
  expect(sharingOf(loaded)).toEqual(sharingOf(saved));
});

test('a table below an entry → its number counts the entry', () => {
  expect(surveyJson([entry], 'state').tables).toEqual([3]);
});

test('a cycle through an entry → an error', () => {
  const value: Record<string, unknown> = {};
  value['back'] = ['key', value];
  expect(() => surveyJson(value['back'], 'state')).toThrow('is a cycle');
});
