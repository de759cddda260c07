// What a terminal shows of a status: the verdict, one step, the warnings, and then the rest.
import { expect, test } from 'vitest';
import { asSummary, bestStep } from '../../../../src/cli/present/best-step.js';
import { firstRows } from '../../../../src/cli/present/cluster/each-lane.js';
import type { AnyResult } from '../../../../src/cli/present/result.js';
import { renderParts, type TextStyle } from '../../../../src/cli/present/text.js';
import { advice, essential, orExplain, seq, type NextStep } from '../../../../src/core/errors/steps.js';
import { IF_IT_RUNS } from '../../../../src/core/inspect/view/sequencers/why-unable.js';
import { restart } from '../../../../src/core/inspect/view/findings/intents.js';
import { plannedSteps } from '../../../support/planned-steps.js';

const resumeIn = (lanes: string): NextStep[] => [...lanes].map((lane) => ({ ...seq('resume'), lane }));

test.each<[string, NextStep[], unknown[], number]>([
  ['two commands', [seq('repair'), seq('resume')], ['seq repair'], 1],
  ['a command behind its condition', [advice('only if it is new'), seq('cluster init')], ['only if it is new'], 1],
  ['only advice', [advice('fix it')], ['fix it', 'seq explain X'], 0],
  [
    'a silent sequencer',
    [...plannedSteps([restart(['a'])]), IF_IT_RUNS],
    ['seq run --id a --store DIR', expect.stringContaining('flags'), expect.stringContaining('still runs')],
    0,
  ],
  [
    'two restarts',
    plannedSteps([restart(['a', 'b'])]),
    ['seq run --id a --store DIR', 'seq run --id b --store DIR', expect.stringContaining('flags')],
    0,
  ],
  ['an explanation', [seq('explain', 'Y'), seq('repair'), seq('status')], ['seq explain Y', 'seq repair'], 1],
  ['an alternative', [advice('fix it'), seq('status'), essential(advice('or not'))], ['fix it', 'or not'], 1],
  ['the caution of a later step', [seq('resume'), seq('run'), IF_IT_RUNS], ['seq resume'], 2],
  ['two lanes', resumeIn('ab'), ['seq resume --lane a', 'seq resume --lane b'], 0],
  ['many lanes', resumeIn('abcd'), ['for lane in a b c d; do seq resume --lane $lane; done'], 0],
])('best step: %s', (_, steps, texts, omitted) => {
  const best = bestStep(orExplain('X', steps));
  expect([best.lines.map(({ text }) => text), best.omitted]).toEqual([texts, omitted]);
});

const STYLE: TextStyle = { format: 'table', width: 80, colour: false, quiet: false, fields: [] };
const WARNINGS = ['a', 'b', 'c', 'd', 'e'];
const HEAD = 'CRIT  bad\nnext: seq repair\n      (-o wide shows 1 more step)\n';
const status = (reasonCode: string): AnyResult => ({
  data: {},
  verdict: { verdict: 'CRIT', reasonCode, reason: 'bad' },
  facts: [['leader', 'none']],
  next: [seq('repair'), seq('resume')],
});

test.each([
  [10, WARNINGS, 'leader: none\n'],
  [8, ['a', 'b', '3 more (-o wide shows all)'], 'leader: none\n'],
  [7, WARNINGS, `leader: none\n\n${HEAD}`],
])('a summary on %i rows keeps the verdict and its step on the screen', (height, warnings, body) => {
  expect(renderParts(asSummary(status('NO_LEADER')), { ...STYLE, height }, WARNINGS)).toEqual({
    head: HEAD,
    warnings,
    body,
  });
});

test.each([
  [24, true],
  [10, false],
])('a summary on %i rows → whether a routine table is shown', (height, isShown) => {
  const tables = [{ isRoutine: true, columns: [{ key: 'node' }], rows: [{ node: 'r1' }] }];
  const { body, warnings } = renderParts(asSummary({ ...status('NO_LEADER'), tables }), { ...STYLE, height }, WARNINGS);
  expect([body.includes('r1'), warnings]).toEqual([isShown, WARNINGS]);
});

test.each([
  ['wide', status('NO_LEADER')],
  ['plain', status('NO_LEADER')],
  ['table', asSummary(status('FORKED'))],
] as const)('every step is shown: %s', (format, result) => {
  expect(renderParts(result, { ...STYLE, format }, []).body.match(/seq \w+/g)).toEqual(['seq repair', 'seq resume']);
});

test.each([
  [12, 4, true],
  [11, 3, true],
  [10, 2, true],
  [9, 2, false],
])('a summary on %i rows has %i lanes → whether it shows the recent incident', (height, lanes, isShown) => {
  const rows = [...'abcdef'].map((name) => ({ lane: `lane-${name}` }));
  const facts: AnyResult['facts'] = [['recent', 'a failover']];
  const tables = [firstRows({ columns: [{ key: 'lane' }], rows })];
  const { body } = renderParts(asSummary({ ...status('OK'), facts, tables }), { ...STYLE, height }, []);
  expect([body.match(/lane-/g)!.length, body.includes('recent')]).toEqual([lanes, isShown]);
});

test.each([
  ['CRIT', 17, 'load margin one two three r1 seq-a'],
  ['CRIT', 14, 'margin one two three r1 seq-a'],
  ['CRIT', 13, 'margin one 2 more r1 seq-a'],
  ['CRIT', 12, 'margin one two three r1 all tables'],
  ['CRIT', 10, 'margin one r1 all tables 2 more'],
  ['OK', 13, 'load margin one two three r1 all tables'],
  ['OK', 10, 'load margin one two three all tables'],
] as const)('a summary of %s on %i rows → %s', (terminalVerdict, height, shown) => {
  const result = asSummary({
    ...status('NO_LEADER'),
    terminalVerdict,
    facts: [
      ['load', 1],
      ['margin', 0],
    ],
    routineFacts: ['load'],
    findings: ['one', 'two', 'three'].map((text) => ({ verdict: 'NOTICE' as const, code: 'X', text, next: [] })),
    tables: ['r1', 'seq-a'].map((name) => ({ columns: [{ key: 'name' }], rows: [{ name }] })),
  });
  const { head, body } = renderParts(result, { ...STYLE, height }, []);
  const words = `${head}${body}`.match(/load|margin|one|two|three|r1|seq-a|all tables|\d more(?= notice)/g)!;
  expect(words.toSorted()).toEqual(shown.match(/all tables|\d more|\S+/g)!.toSorted());
});
