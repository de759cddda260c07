// The limits on the requests of lanes that share a pool, in virtual time.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Borrower, Lender } from '../../../../src/core/net/http-pool.js';
import { endpointOf, type Endpoint } from '../../../../src/core/net/http-request.js';
import { SharedConnections } from '../../../../src/core/net/shared-connections.js';

test('one lane is stalled → another lane waits only a moment, and the stalled one keeps to its own limit', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const served: unknown[] = [];
  const pool: Lender = { lend: (_endpoint, borrower) => void served.push(names.get(borrower)), dropIdle: vi.fn() };
  const names = new Map<Borrower, string>();
  const shared = new SharedConnections(() => pool, 2);
  const request = (lane: Lender, name: string): (() => void) => {
    let finish!: () => void;
    const borrower = { isSettled: false, answer: new Promise<void>((resolve) => (finish = resolve)) } as Borrower;
    names.set(borrower, name);
    lane.lend(endpointOf('http://127.0.0.1:1') as Endpoint, borrower);
    return finish;
  };
  const stalled = shared.forLane();
  const [finishFirst] = ['a1', 'a2', 'a3'].map((name) => request(stalled, name));
  request(shared.forLane(), 'b1');
  expect(served).toEqual(['a1', 'a2']);
  await vi.advanceTimersByTimeAsync(50);
  expect(served).toEqual(['a1', 'a2', 'b1']);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(served).toHaveLength(3);
  finishFirst!();
  await vi.advanceTimersByTimeAsync(0);
  expect(served).toEqual(['a1', 'a2', 'b1', 'a3']);
});
