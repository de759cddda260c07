// A `next` line names the cluster and the lane of the command that shows it.
import { describe, expect, test } from 'vitest';
import { aimAsGiven } from '../../../../src/cli/cluster/aim.js';
import { stepLine } from '../../../../src/core/errors/step-lines.js';
import { advice, inLane, redis, seq, type NextStep } from '../../../../src/core/errors/steps.js';
import { commands } from '../../../support/manual/command-lines.js';
import { nextLines } from '../../../support/manual/next-lines.js';

const LAB = { context: 'lab', lane: 'ledger' };
const NODES = { node: ['r1=redis://127.0.0.1:1', 'redis://:secret@127.0.0.1:2'] };

describe('next: completed with how the present command named its cluster', () => {
  test.each<[string, NextStep, Record<string, unknown>]>([
    ['seq status -c lab --lane ledger', seq('status'), LAB],
    ['seq status', seq('status'), {}],
    ['seq stream tail --items --from 7 -c lab', seq('stream tail', { items: true, from: 7 }), { context: 'lab' }],
    ['seq status -c prod --lane ledger', seq('status', { c: 'prod' }), LAB],
    ['seq status --lane a --context prod', seq('status', { lane: 'a', context: 'prod' }), LAB],
    ["seq status --lanes '*' -c lab", seq('status', { lanes: '*' }), LAB],
    ['seq status -c lab --lane t-1', inLane('t-1', [seq('status')])[0]!, LAB],
    ['seq status -c lab', inLane('', [seq('status')])[0]!, LAB],
    ["seq status --node r1=redis://127.0.0.1:1 --node 'redis://:***@127.0.0.1:2'", seq('status'), NODES],
    [
      'seq run --id a -c lab -- cat -c x',
      { ...seq('run', { id: 'a' }), child: ['cat', '-c', 'x'] },
      { context: 'lab' },
    ],
    ["seq status -c 'my lab'", seq('status'), { context: 'my lab' }],
    ['seq status -c lab --node h:1,h:2', seq('status'), { context: 'lab', node: ['h:1,h:2'] }],
    ['seq lane ls -c lab', seq('lane ls'), LAB],
    ['seq lab start r1', seq('lab start', 'r1'), LAB],
    ['seq context ls', seq('context ls'), LAB],
    ['seq explain NODE_DOWN', seq('explain', 'NODE_DOWN'), LAB],
    ['seq run --help', seq('run', { help: true }), LAB],
    ['seq status --from-bundle x', seq('status', { 'from-bundle': 'x' }), LAB],
    ['look at the log', advice('look at the log'), LAB],
    ['redis-cli -u redis://h:1 ping', redis('redis://h:1', 'ping'), LAB],
  ])('%s', (line, step, flags) => {
    expect(stepLine(step, aimAsGiven(flags, null)).text).toBe(line);
  });
});

describe('next: after a command with --lanes', () => {
  const aim = { cluster: { c: 'lab' }, lanes: { pattern: 't-*', command: 'doctor' } };

  test.each<[string, NextStep]>([
    ["seq status --lanes 't-*' -c lab", seq('status')],
    ["seq check lag --lanes 't-*' -c lab", seq('check lag')],
    ['seq status -c lab --lane t-1', inLane('t-1', [seq('status')])[0]!],
    ['seq status -c lab', inLane('', [seq('status')])[0]!],
    ['seq status --on r1 -c lab', seq('status', { on: 'r1' })],
    ['seq doctor -c lab', seq('doctor')],
    ['seq cluster recover -c lab', seq('cluster recover')],
  ])('%s', (line, step) => {
    expect(stepLine(step, aim).text).toBe(line);
  });

  test('only commands that have the flag and change nothing get it', () => {
    const given = commands.filter(({ id }) => stepLine(seq(id.replaceAll(':', ' ')), aim).text.includes('--lanes'));
    expect(given.length).toBeGreaterThan(10);
    expect(given.filter(({ flags }) => !flags['lanes'] || flags['dry-run']).map(({ id }) => id)).toEqual([]);
  });
});

describe('next: the check that every run in a test goes through', () => {
  test('the lines of an answer in each format', () => {
    expect(nextLines('{\n"data": {"next": ["seq status"]},\n"error": null}', '')).toEqual(['seq status']);
    expect(nextLines('{"error":{"next":["seq status -c a","wait"]}}\n{"next":["seq watch"]}\n', '')).toEqual([
      'seq status -c a',
      'seq watch',
    ]);
    expect(nextLines('OK  all well\n\nnext: seq status\n', '')).toEqual(['seq status']);
    expect(nextLines('verdict\tOK\nnext\tseq status\n', '')).toEqual(['seq status']);
    expect(nextLines('', 'X: y\n  why:     z\n  next:    seq status\n           seq doctor\n  x: seq watch\n')).toEqual(
      ['seq status', 'seq doctor'],
    );
  });
});
