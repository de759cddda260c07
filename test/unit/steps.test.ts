// `next` holds commands that run as they stand. Every other step is `advice`, in text and in documents.
import { expect, test } from 'vitest';
import { envelope } from '../../src/cli/present/envelope.js';
import { renderError } from '../../src/cli/present/error-text.js';
import type { Meta } from '../../src/cli/present/result.js';
import { renderText } from '../../src/cli/present/text.js';
import { usageError } from '../../src/cli/support/failure.js';
import { labelOf } from '../../src/core/steps.js';

test.each([
  ['seq status -c PROD --node r1=redis://127.0.0.1:1', 'next'],
  ['seq explain HEIGHT', 'next'],
  ["seq hold --for 1m --reason 'disk: full, again (r1)'", 'next'],
  ['REDISCLI_AUTH="$(pass show "a b")" redis-cli -u redis://h:1 ping', 'next'],
  ['openssl s_client -connect h:1 </dev/null', 'next'],
  ['seq run --id ID --store DIR', 'advice'],
  ['seq cluster resize --add ID=URL --dry-run', 'advice'],
  ['seq run --adopt-nodes, for one lane at a time', 'advice'],
  ['redis-cli -u redis://h:1 --user ADMIN --askpass ACL SETUSER seq +info', 'advice'],
  ['--timeout 5s', 'advice'],
  ['stop r1: nobody asks it any more', 'advice'],
])('steps: %s → %s', (step, label) => {
  expect(labelOf(step)).toBe(label);
});

test('steps: an error keeps their order in text, and always names a command', () => {
  const error = usageError('x', ['stop it', 'start it']);
  expect(renderError(error, false).split('\n').slice(3)).toEqual([
    '  advice:  stop it',
    '           start it',
    '  next:    seq explain USAGE',
    '',
  ]);
  expect(envelope('k', {} as Meta, { error }).error).toMatchObject({
    next: ['seq explain USAGE'],
    advice: ['stop it', 'start it'],
  });
});

test('steps: a result, at any depth of its data', () => {
  const next = ['stop it', 'seq status'];
  const result = { data: { findings: [{ next }], next: ['seq status'] }, next };
  expect(envelope('k', {} as Meta, { result }).data).toEqual({
    findings: [{ next: ['seq status'], advice: ['stop it'] }],
    next: ['seq status'],
  });
  const style = { width: 80, colour: false, quiet: false, fields: [] };
  expect(renderText(result, { ...style, format: 'plain' })).toBe('advice\tstop it\nnext\tseq status\n');
  expect(renderText(result, { ...style, format: 'table' })).toBe('advice: stop it\nnext: seq status\n');
});
