// `next` holds commands that run as they stand. Every other step is `advice`, in text and in documents.
import { expect, test } from 'vitest';
import { envelope } from '../../../../src/cli/present/envelope.js';
import { renderError } from '../../../../src/cli/present/error-text.js';
import type { Meta } from '../../../../src/cli/output/envelope.js';
import { renderText } from '../../../support/terminal/render-text.js';
import { usageError } from '../../../../src/cli/support/terminal/failure.js';
import { SeqError } from '../../../../src/core/errors/errors.js';
import { stepLine } from '../../../../src/core/errors/step-lines.js';
import { advice, blank, program, seq, type NextStep } from '../../../../src/core/errors/steps.js';

test.each<[NextStep, string, string]>([
  [seq('explain', 'HEIGHT'), 'next', 'seq explain HEIGHT'],
  [seq('hold', { for: '1m', reason: 'disk: full (r1)' }), 'next', "seq hold --for 1m --reason 'disk: full (r1)'"],
  [seq('run', { id: "a'; rm x" }), 'next', "seq run --id 'a'\\''; rm x'"],
  [program('ls', '-l', '/my store'), 'next', "ls -l '/my store'"],
  [seq('run', { id: blank('ID'), store: blank('DIR') }), 'advice', 'seq run --id ID --store DIR'],
  [advice('seq resume ends a hold'), 'advice', 'seq resume ends a hold'],
])('steps: %j → %s: %s', (step, label, text) => {
  expect(stepLine(step)).toEqual({ label, text });
});

test('steps: an error keeps their order in text, and always names a command', () => {
  const error = usageError('x', [advice('stop it'), advice('start it')]);
  expect(renderError(error, false).split('\n').slice(3)).toEqual([
    '  advice:  stop it',
    '           start it',
    '  next:    seq explain USAGE',
    '',
  ]);
  expect(envelope('status', {} as Meta, { error }).error).toMatchObject({
    next: ['seq explain USAGE'],
    advice: ['stop it', 'start it'],
  });
});

test('steps: a result, at any depth of its data', () => {
  const next = [advice('stop it'), seq('status')];
  const result = { data: { findings: [{ next }], next: [seq('status')] }, next };
  expect(envelope('status', {} as Meta, { result }).data).toEqual({
    findings: [{ next: ['seq status'], advice: ['stop it'] }],
    next: ['seq status'],
  });
  const style = { width: 80, colour: false, quiet: false, fields: [] };
  expect(renderText(result, { ...style, format: 'plain' })).toBe('advice\tstop it\nnext\tseq status\n');
  expect(renderText(result, { ...style, format: 'table' })).toBe('advice: stop it\nnext: seq status\n');
});

test('steps: a program makes a SeqError with strings, as the releases let it → they are its next', () => {
  const error = new SeqError({ code: 'USAGE', exit: 64, message: 'x', why: 'y', changed: 'nothing', next: ['wait'] });
  expect(error.next).toEqual(['wait']);
});
