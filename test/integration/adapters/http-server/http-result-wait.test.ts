// A relay, a follower and their leader share one deadline for the results of a submission.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { StateMachine } from '../../../../src/core/ports/state-machine.js';
import { laneNamed, serveLanes } from '../../../support/network/http-callers.js';

test.each<[string, Record<string, string>, number[]]>([
  ['leader', {}, [24]],
  ['leader', { 'seq-result-timeout': '999999' }, [24]],
  ['leader', { 'seq-result-timeout': 'soon' }, [24]],
  ['follower', {}, [24, 4]],
  ['follower', { 'seq-result-timeout': '21000' }, [21, 1]],
])('a request to the %s with %j, and children that take 20 s → they get %j s', async (to, headers, seconds) => {
  const realNow = performance.now.bind(performance);
  let waitedMs = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + waitedMs);
  onTestFinished(() => now.mockRestore());
  const granted: number[] = [];
  const results: StateMachine['results'] = async (_places, _timeoutMs, maxMs) => {
    if (maxMs !== undefined) granted.push(Math.ceil(maxMs / 1000));
    if (maxMs !== undefined) waitedMs += 20_000;
    return [{ unknown: 'not applied yet', code: 'RESULT_PENDING' }];
  };
  const [leader, follower] = ['a', 'b'].map((id) => Object.assign(laneNamed('', id), { machine: { results } }));
  const leading = await serveLanes(leader!);
  follower!.state = { role: 'follower', leader: { id: 'a', epoch: 7, url: leading.url } };
  const { url } = to === 'leader' ? leading : await serveLanes(follower!);
  const response = await fetch(`${url}/v1/submit?wait=result`, { method: 'POST', body: 'x', headers });
  expect([await response.json(), granted]).toMatchObject([{ height: 1, resultCode: 'RESULT_PENDING' }, seconds]);
});
