// Comparing the release in a heartbeat.
import { expect, test } from 'vitest';
import { isOlderRelease, refuseOlderSequencers } from '../../../../../src/core/format/versions/older-sequencers.js';

test.each<[version: string, isOlder: boolean]>([
  ['0.1.0', true],
  ['0.9.0', true],
  ['0.10.0', true],
  ['1.0.0-rc.1', false],
  ['1.0.0', false],
  ['10.0.0', false],
  ['', false],
])('release %j → older: %s', (version, isOlder) => {
  expect(isOlderRelease({ version })).toBe(isOlder);
});

test.each<[inLanes: string[], processes: string[], named: string | undefined]>([
  [['1.0.0', ''], ['1.0.0'], undefined],
  [['0.9.0', '0.9.0'], [], '0.9.0 (a)'],
  [[], [''], 'an unknown release (a)'],
  [['0.9.0'], [''], '0.9.0 (a)'],
])('a start beside %j in lanes and the processes %j → refused for %s', (inLanes, processes, named) => {
  const toRelease = (version: string) => ({ id: 'a', version, level: 5 });
  const start = () => refuseOlderSequencers(inLanes.map(toRelease), processes.map(toRelease));
  if (named === undefined) expect(start).not.toThrow();
  else expect(start).toThrow(`an older release is running: ${named}`);
});
