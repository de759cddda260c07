// What the submit route adds to the inbox's refusals. test/scenarios/lane/overload.test.ts has the refusals themselves.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Item } from '../../../../src/core/ports/ports.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { startHttpServer } from '../../../support/network/http-server.js';

const BATCH = { method: 'POST', headers: { 'content-type': 'application/x-ndjson' }, body: '{"data":"x"}\n'.repeat(2) };

async function serve(api: FakeSequencer): Promise<string> {
  const server = await startHttpServer({ api, listen: { host: '127.0.0.1', port: 0 }, maxBlockBytes: 1024 });
  onTestFinished(() => server.close());
  return server.url;
}

test.each([
  [0, '9'],
  [4000, '5'],
  [9600, '1'],
])('BUSY for 9 s, and the receipt of another item takes %i ms → Retry-After %s', async (waitMs, expected) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(1000);
  onTestFinished(() => now.mockRestore());
  const api = new FakeSequencer();
  api.intercept = () => {
    now.mockReturnValue(1000 + waitMs);
    return [
      { outcome: 'committed', receipt: { height: 3, index: 1, epoch: 7 }, duplicate: true },
      { outcome: 'refused', reason: 'busy', why: 'overload', retryAfterMs: 9000 },
    ];
  };
  const { status, headers } = await fetch(`${await serve(api)}/v1/submit`, BATCH);
  expect([status, headers.get('retry-after')]).toEqual([207, expected]);
});

test('?stop=set-aside at a follower → the leader gets the condition', async () => {
  const leader = new FakeSequencer('a');
  const submitInOrder = vi.fn((items: Item[]) => leader.submit(items));
  const url = await serve(Object.assign(leader, { submitInOrder }));
  const follower = new FakeSequencer('b');
  follower.state = { role: 'follower', leader: { id: 'a', epoch: 7, url } };
  const { status } = await fetch(`${await serve(follower)}/v1/submit?batch=1&stop=set-aside`, BATCH);
  expect([status, submitInOrder.mock.calls]).toEqual([
    200,
    [[leader.calls[0], { stopsAtSetAside: true, isForwarded: true }]],
  ]);
});
