// The commands for what somebody wrote by hand name the keys of the lane that the command was run for.
import { expect, test } from 'vitest';
import { stepLine } from '../../../../../src/core/errors/step-lines.js';
import { keysOf } from '../../../../../src/adapters/redis/keys.js';
import { deleteConfiguration, deleteEpoch } from '../../../../../src/core/inspect/view/nodes/epochs.js';

test.each(['', 'orders', 'a.b-c'])('delete by hand: lane %j → the keys of this lane', (lane) => {
  const { epoch, admission } = keysOf(lane);
  expect(stepLine(deleteEpoch('redis://h:1', lane)).text).toBe(`redis-cli -u redis://h:1 del ${epoch}`);
  expect(stepLine(deleteConfiguration('redis://h:1', lane)).text).toBe(
    `redis-cli -u redis://h:1 hdel ${admission} config`,
  );
});
