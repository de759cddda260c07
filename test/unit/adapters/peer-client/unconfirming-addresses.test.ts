import { expect, onTestFinished, test, vi } from 'vitest';
import { UnconfirmingAddresses } from '../../../../src/adapters/peer-client/unconfirming-addresses.js';

test('an address that does not confirm → all its lanes avoid it, and one request tries again after a while', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const addresses = new UnconfirmingAddresses();
  const admitted = () => ['a/lanes/1', 'a/lanes/2', 'b'].map((url) => addresses.admit(`http://${url}`));
  addresses.add('http://a/lanes/1');
  expect(admitted()).toEqual([false, false, true]);
  vi.advanceTimersByTime(600_000);
  expect(admitted()).toEqual([true, false, true]);
  addresses.remove('http://a/lanes/1');
  expect(admitted()).toEqual([true, true, true]);
});
