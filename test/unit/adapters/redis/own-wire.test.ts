// A connection that lanes share may always have a call in flight, so its queue may never become empty.
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { OwnWire } from '../../../../src/adapters/redis/own-resp/own-wire.js';
import { collectGarbage } from '../../../support/held-memory.js';

test('a call is answered while a later one waits → the connection does not keep its reply in memory', async () => {
  const socket = Object.assign(new PassThrough(), { write: () => true });
  const wire = new OwnWire({ stream: socket } as unknown as Redis);
  const first = wire.send('GET', ['a']).then((reply) => new WeakRef(reply as Buffer));
  const second = wire.send('GET', ['b']);
  socket.emit('data', Buffer.from('$1\r\nA\r\n'));
  const reply = await first;
  await nextTurn();
  collectGarbage();
  expect(reply.deref()).toBeUndefined();
  socket.emit('data', Buffer.from('$1\r\nB\r\n'));
  expect(await second).toEqual(Buffer.from('B'));
});
