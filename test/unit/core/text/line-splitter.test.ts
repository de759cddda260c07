import { expect, test } from 'vitest';
import { LineSplitter } from '../../../../src/core/text/line-splitter.js';

test.each(['', '\n', 'a', 'a\n\nbc\n', 'é€\r\n\u2028x\nrest'])('%j has the same lines wherever it is cut', (text) => {
  const bytes = Buffer.from(text);
  const expected = text.split('\n');
  const rest = expected.pop()!;
  for (let first = 0; first <= bytes.length; first++) {
    for (let second = first; second <= bytes.length; second++) {
      const splitter = new LineSplitter();
      const chunks = [bytes.subarray(0, first), bytes.subarray(first, second), bytes.subarray(second)];
      expect(chunks.flatMap((chunk) => [...splitter.split(chunk)]).map(String)).toEqual(expected);
      expect(splitter.pendingBytes).toBe(Buffer.byteLength(rest));
      expect(String(splitter.takePending())).toBe(rest);
      expect(splitter.pendingBytes).toBe(0);
    }
  }
});
