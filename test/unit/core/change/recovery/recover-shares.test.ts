// How an automatic recovery of many lanes divides its work, and which peers it asks in each lane.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { peersToAsk } from '../../../../../src/core/change/recovery/automatic-recovery.js';
import { recovererOf, type Answer } from '../../../../../src/core/protocol/roster.js';
import { laneNames } from '../../../../../src/lab/plan.js';

const LANES = laneNames(100);

test('two of three stores have the highest heads → those two share the lanes, in whatever order they answered', () => {
  const answerAt = (height: number): Answer => ({
    call: 'c',
    joined: true,
    done: false,
    registry: [],
    heads: new Map(LANES.map((lane) => [lane, { cluster: 'c.1', height, hash: '', config: '' }])),
  });
  const answers = Object.entries({ a: answerAt(4), b: answerAt(5), c: answerAt(5) });
  const recoverers = LANES.map((lane) => recovererOf(lane, new Map(answers)));
  expect(LANES.map((lane) => recovererOf(lane, new Map(answers.toReversed())))).toEqual(recoverers);
  expect(recoverers).not.toContain('a');
  for (const id of ['b', 'c']) expect(recoverers.filter((one) => one === id).length).toBeGreaterThan(40);
});

test('peers of a recovery → only one that is silent, or says that it leads nothing, is not asked in each lane', async () => {
  const replies: Record<string, [number, string]> = {
    leads: [200, '{"leader":true}'],
    follows: [503, '{"leader":false}'],
    proxy: [503, 'no backend'],
    denies: [403, '{"error":{"code":"TOKEN_SCOPE"}}'],
  };
  const server = createServer((request, response) => {
    const reply = replies[request.url!.split('/')[1]!];
    if (reply === undefined) request.destroy();
    else response.writeHead(reply[0]).end(reply[1]);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const urlOf = (name: string): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`;
  const peers = [...Object.keys(replies), 'silent'].map(urlOf);
  const asked = await peersToAsk({ peers, lanes: LANES, http: {}, signal: new AbortController().signal });
  expect(asked).toEqual(['leads', 'proxy', 'denies'].map(urlOf));
});
