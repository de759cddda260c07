import { expect, test } from 'vitest';
import { toSeqError } from '../../../../src/cli/support/terminal/failure.js';
import { closing, closingAll } from '../../../../src/core/base/disposable.js';
import { cursorLost } from '../../../../src/core/format/chain/cursor.js';

test('closingAll: a resource that is added later, and one after a failure → closed too', async () => {
  const closed: string[] = [];
  const work = async () => {
    await using all = closingAll([{ close: (): void => expect.fail('cannot close') }]);
    all.push({ close: () => void closed.push('later') });
  };
  await expect(work()).rejects.toThrow('cannot close');
  expect(closed).toEqual(['later']);
});

test('the work fails, and then two resources fail to close → the operator sees the error of the work', async () => {
  const failure = cursorLost({ height: 2, hash: 'ab' }, { head: 1 });
  const close = () => Promise.reject(new Error('cannot close'));
  const work = async () => {
    await using _first = closing({ close });
    await using _second = closing({ close });
    throw failure;
  };
  const thrown = await work().catch((error: unknown) => error);
  expect(thrown).toBeInstanceOf(SuppressedError);
  expect(toSeqError(thrown, { step: '', changed: 'nothing', changedNodes: [], command: 'status' })).toBe(failure);
});
