// The check of JSON's syntax agrees with JSON.parse, and a child's large answer never reaches JSON.parse.
import '../support/fuzz-seed.js';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { UnparsedAnswer, parseLine } from '../../src/core/child/child-line.js';
import { runToCompletion } from '../../src/core/ports/interruptible.js';
import { syntaxFaultOf } from '../../src/core/format/json/json-syntax.js';

function parses(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const piece = fc.constantFrom(
  ...'[]{}:,"\\ \n\t\r\f\0-+.eE019u/\u00a0\u2028\ufeff',
  '',
  '"a"',
  '"a":',
  'true',
  'false',
  'null',
  'nul',
  'NaN',
  '\\u00e9',
  '\\u00g9',
  '\\x',
  '[]',
  '{}',
);
const damaged = fc
  .tuple(fc.jsonValue(), fc.nat(2), fc.nat(), fc.nat(2), piece)
  .map(([value, indent, place, removed, added]) => {
    const text = JSON.stringify(value, null, indent);
    const at = place % (text.length + 1);
    return text.slice(0, at) + added + text.slice(at + removed);
  });

test('json syntax: any text → a fault exactly where JSON.parse refuses it', async () => {
  const texts = fc.oneof(fc.json(), damaged, fc.string({ unit: piece, maxLength: 8 }));
  await fc.assert(
    fc.property(texts, (text) => (syntaxFaultOf(text) === undefined) === parses(text)),
    { numRuns: 20_000 },
  );
});

test.each([
  ['', 0],
  ['[1,]', 3],
  ['{"a"}', 4],
  ['{"a":}', 5],
  ['[1}', 2],
  ['01', 1],
  ['1,2', 1],
  ['[[]', 3],
])('json syntax: %j → a fault at %i', (text, at) => {
  expect(syntaxFaultOf(text)).toBe(at);
});

test('child: an answer of 200,000 objects → it is checked without being parsed', () => {
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  const lineEndingIn = (last: string) => `{"type":"answer","id":1,"answer":[${'{},'.repeat(200_000)}${last}]}`;
  expect(runToCompletion(parseLine(lineEndingIn('0')))).toEqual({
    type: 'answer',
    id: 1,
    answer: expect.any(UnparsedAnswer),
  });
  expect(() => runToCompletion(parseLine(lineEndingIn('NaN')))).toThrow(SyntaxError);
  expect(parse.mock.calls.filter(([text]) => text.length > 100)).toEqual([]);
});
