// Text from outside stays text: one hostile string in every place of a result, through every format.
import { openSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { nagiosText, prometheusText } from '../../../../src/cli/present/cluster/check.js';
import { renderError } from '../../../../src/cli/present/error-text.js';
import type { AnyResult } from '../../../../src/cli/present/result.js';
import { isoTime } from '../../../../src/cli/present/text.js';
import { renderText } from '../../../support/terminal/render-text.js';
import { csvCell, printableDocument } from '../../../../src/core/text/printable.js';
import { stepLine } from '../../../../src/core/errors/step-lines.js';
import { seq } from '../../../../src/core/errors/steps.js';
import { EXIT, SeqError } from '../../../../src/core/errors/errors.js';
import { openLog } from '../../../../src/adapters/log/log.js';
import { drawTable } from '../../../../src/cli/present/draw-table.js';

const HOSTILE = 'a\u001b[2J\u009b1m\u0007\u007f\r\u202e|b\nnext: forged';
// eslint-disable-next-line no-control-regex
const OBEYED = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u202e]/;

function resultWith(text: string): AnyResult {
  return {
    data: null,
    verdict: { verdict: 'WARN', reason: text, reasonCode: 'HELD' },
    facts: [[text, text]],
    tables: [{ title: text, columns: [{ key: 'id', label: text }], rows: [{ id: text }] }],
    next: [seq('stepdown', { to: text })],
  };
}

const answerWith = (text: string): Parameters<typeof nagiosText>[1] => [
  {
    check: 'lag',
    verdict: 'WARN',
    reason: text,
    reasonCode: 'HELD',
    next: [],
    metrics: [{ name: 'lag', of: text, value: 1, unit: '', warn: null, crit: null }],
  },
];
const style = { width: 500, colour: false, quiet: false, fields: [], drawTable };

const FORMATS: Record<string, (text: string) => string> = {
  table: (text) => renderText(resultWith(text), { ...style, format: 'table' }),
  plain: (text) => renderText(resultWith(text), { ...style, format: 'plain' }),
  nagios: (text) => nagiosText('lag', answerWith(text)),
  prometheus: (text) => prometheusText(text, answerWith(text)),
  error: (text) => {
    const parts = { message: text, why: text, changedNodes: [text], next: [seq('status'), seq('run', { id: text })] };
    return renderError(new SeqError({ code: 'BUG', exit: EXIT.bug, changed: 'some', ...parts }), false);
  },
};

describe('text from outside', () => {
  test.each(Object.entries(FORMATS))('%s → no control character, and no line more than for a plain word', (_, show) => {
    expect(show(HOSTILE)).not.toMatch(OBEYED);
    expect(show(HOSTILE)).toContain('forged');
    expect(show(HOSTILE).split('\n')).toHaveLength(show('word').split('\n').length);
  });

  test('nagios → one bar, before the performance data', () => {
    expect(FORMATS['nagios']!(HOSTILE).split('|')).toHaveLength(2);
  });

  test.each([
    ['=HYPERLINK("x")', `"'=HYPERLINK(""x"")"`],
    ['@a', "'@a"],
    ['-1+cmd', "'-1+cmd"],
    ['-12.5', '-12.5'],
    ['+3 ms', '+3 ms'],
    ['-', '-'],
    ['-1.5e-3', '-1.5e-3'],
    ['  =1+1', "'  =1+1"],
    ['\uff1d1+1', "'\uff1d1+1"],
    ['a;=1+1', '"a;=1+1"'],
    ['a\u001b\r\nb', '"a\ufffd\ufffd\nb"'],
  ])('csv: %j → %j', (text, cell) => {
    expect(csvCell(text)).toBe(cell);
    expect(renderText(resultWith(text), { ...style, format: 'csv' })).toBe(`id\n${cell}\n`);
  });

  test.each([JSON.stringify, stringify])('a document → the same value, and nothing that a terminal obeys', (write) => {
    const text = HOSTILE.replace('\u202e', '');
    const document = printableDocument(write({ text }));
    expect(document).not.toMatch(OBEYED);
    expect(parse(document)).toEqual({ text });
  });

  test('a command that cannot be shown as it would run → advice', () => {
    expect(stepLine(seq('stepdown', { to: 'a\nb' }))).toEqual({ label: 'advice', text: "seq stepdown --to 'a\\nb'" });
  });

  test.each([true, false])('the log (readable: %s) → one line, with its time zone', async (pretty) => {
    const path = join(tmpdir(), `log-${pretty}`);
    const log = await openLog({ id: 'a', fd: openSync(path, 'w'), pretty, colour: false });
    log.line('warn', HOSTILE.replace('\u202e', ''), { child: HOSTILE.replace('\u202e', '') });
    await log.close({ code: 'SIGTERM', reason: 'done' });
    const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
    expect(lines).toEqual([expect.stringMatching(/\d\d\.\d{3}Z.*forged/), expect.stringContaining('stopped')]);
    expect(lines[0]).not.toMatch(OBEYED);
  });
});

test('a time → UTC, and says so', () => {
  expect(isoTime(1500)).toBe('1970-01-01 00:00:01.500Z');
});
