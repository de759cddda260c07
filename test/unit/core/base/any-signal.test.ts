// A combined signal must keep its timeout alive.
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { anySignal } from '../../../../src/core/base/any-signal.js';

test('a timeout that only a combined signal refers to → it fires after a garbage collection', async () => {
  setFlagsFromString('--expose-gc');
  const signal = anySignal(AbortSignal.timeout(300), undefined, new AbortController().signal);
  await setImmediate();
  (runInNewContext('gc') as () => void)();
  if (!signal.aborted) await once(signal, 'abort');
  expect(signal.reason).toMatchObject({ name: 'TimeoutError' });
});
