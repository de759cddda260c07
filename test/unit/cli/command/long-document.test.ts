import { afterEach, expect, test, vi } from 'vitest';
import { showResult, type Showing } from '../../../../src/cli/command/rendering.js';

afterEach(() => vi.restoreAllMocks());

test.each(['json', 'ndjson'] as const)(
  '%s: a long document → written in parts that read as the whole',
  async (format) => {
    const parts: Buffer[] = [];
    vi.spyOn(process.stdout, 'write').mockImplementation(((text: string, done: () => void) => {
      parts.push(Buffer.from(text));
      done();
      return true;
    }) as typeof process.stdout.write);
    const data = { answer: Array.from({ length: 5000 }, (_, at) => `${'😀'.repeat(at % 199)}\u009b`) };
    const showing = { kind: 'query', meta: {}, aim: {}, warnings: [], fields: [] } as unknown as Showing;
    await showResult({ data }, format, showing);
    const written = Buffer.concat(parts).toString();
    expect(parts.length).toBeGreaterThan(3);
    expect(written.includes('\u009b')).toBe(false);
    expect(written.endsWith('}\n')).toBe(true);
    expect(JSON.parse(written).data).toEqual(data);
  },
);
