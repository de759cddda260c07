// A command line that does not fit: what was meant is shown, as a line that can be run.
import { describe, expect, test } from 'vitest';
import { explainRefusal } from '../../../../src/cli/command/parse-failure.js';
import { commandFirst } from '../../../../src/cli/support/flags/meant.js';
import { parseDuration } from '../../../../src/cli/support/flags/units.js';
import { lineProblem } from '../../../support/manual/command-lines.js';

const FLAGS = {
  context: { char: 'c', type: 'option' },
  lane: { type: 'option' },
  quiet: { char: 'q', type: 'boolean' },
  for: { type: 'option', required: true },
  secret: { type: 'option', hidden: true },
};
const IDS = ['status', 'lab:status', 'lab:up', 'repair', 'repair:plan', 'stream:tail'];

describe('meant: the words of a command that are not together', () => {
  test.each([
    ['repair', '-c lab plan', 'repair plan -c lab'],
    ['repair', '-q plan', 'repair plan -q'],
    ['stream', '-c lab tail --from 3', 'stream tail -c lab --from 3'],
    ['', '-c lab status', 'status -c lab'],
    ['', '-c=lab lab status', 'lab status -c=lab'],
    ['', '--lane a;b lab up', "lab up --lane 'a;b'"],
    ['repair', '-c plan', null],
    ['repair', '-- plan', null],
    ['stream', '-c lab tial', null],
    ['', '--context lab', null],
  ])('%s | %s → %s', (id, rest, line) => {
    expect(commandFirst(id, rest.split(' '), IDS, FLAGS)).toBe(line);
  });
});

class NonExistentFlagsError extends Error {
  constructor(readonly flags: string[]) {
    super();
  }
}
class UnexpectedArgsError extends Error {
  constructor(readonly args: string[]) {
    super();
  }
}
class RequiredArgsError extends Error {
  constructor(readonly args: { name: string; description?: string }[]) {
    super();
  }
}

describe('meant: what the parser refused', () => {
  test.each([
    ['wait', '--quiett --for leader', new NonExistentFlagsError(['--quiett']), 'seq wait --quiet --for leader'],
    ['wait', 'leader -c lab', new UnexpectedArgsError(['leader']), 'seq wait --for leader -c lab'],
    ['wait', '-c lab leader', new UnexpectedArgsError(['leader']), 'seq wait -c lab --for leader'],
    ['lab kill', '', new RequiredArgsError([{ name: 'name' }]), 'seq lab kill r1'],
  ])('seq %s %s → next: %3$s', async (command, line, thrown, next) => {
    const argv = line.split(' ').filter(Boolean);
    const error = await explainRefusal(thrown, { command, flags: FLAGS, argv, known: async () => ['r1'] });
    expect([error?.exit, error?.next[0]]).toEqual([64, next]);
    expect(lineProblem(next)).toBe(null);
  });

  test.each([
    ['--contxt SEKRET --for leader', ['--contxt'], 'seq wait --context VALUE --for leader'],
    ['--contxt=SEKRET --lan SEKRET', ['--contxt=SEKRET', '--lan'], 'seq wait --context VALUE --lane VALUE'],
    ['--contxt --SEKRET', ['--contxt', '--SEKRET'], 'seq wait --context VALUE'],
    ['--quiett=SEKRET', ['--quiett=SEKRET'], 'seq wait --quiet'],
    ['-zSEKRET', ['-zSEKRET'], 'seq wait --help'],
  ])('seq wait %s → the value is not repeated', async (line, unknown, suggestion) => {
    const refused = { command: 'wait', flags: FLAGS, argv: line.split(' '), known: async () => [] };
    const error = await explainRefusal(new NonExistentFlagsError(unknown), refused);
    expect(error?.next[0]).toBe(suggestion);
    expect(JSON.stringify([error?.message, error?.next])).not.toContain('SEKRET');
  });

  test.each([
    ['a flag like none', new NonExistentFlagsError(['--zzz'])],
    ['a hidden flag is not offered', new NonExistentFlagsError(['--secre'])],
    ['one of two flags is like none', new NonExistentFlagsError(['--contxt', '--zzz'])],
  ])('%s → nothing is guessed', async (_, thrown) => {
    const error = await explainRefusal(thrown, { command: 'wait', flags: FLAGS, argv: [], known: async () => [] });
    expect(error?.next.filter((line) => line.startsWith('seq '))).toEqual(['seq wait --help']);
  });

  test.each([
    ['5', '--timeout 5s'],
    ['1.5', '--timeout 1.5s'],
  ])('--timeout %s → next: %s', (text, next) => {
    let thrown: unknown;
    try {
      parseDuration(text, '--timeout');
    } catch (error) {
      thrown = error;
    }
    expect(thrown).toMatchObject({ next: [next], message: expect.stringContaining('did you mean') as string });
  });
});
