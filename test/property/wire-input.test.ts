// Arbitrary bytes on a connection to Redis: every call that waits on it settles.
import '../support/fuzz-seed.js';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { once } from 'node:events';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Connection } from '../../src/adapters/redis/connection.js';
import { parseNodeUrl } from '../../src/adapters/redis/url.js';

type Value = Buffer | number | null | { error: string } | Value[];
const value = fc.letrec<{ any: Value }>((tie) => ({
  any: fc.oneof(
    { maxDepth: 5, withCrossShrink: true },
    fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes)),
    fc.maxSafeInteger(),
    fc.constant(null),
    fc.string({ maxLength: 20, unit: fc.constantFrom('E', 'r', ' ', ':', '$', '*', 'é') }).map((error) => ({ error })),
    fc.array(tie('any'), { maxLength: 5 }),
  ),
})).any;

function encoded(one: Value): Buffer {
  if (one === null) return Buffer.from('$-1\r\n');
  if (Buffer.isBuffer(one)) return Buffer.concat([Buffer.from(`$${one.length}\r\n`), one, Buffer.from('\r\n')]);
  if (typeof one === 'number') return Buffer.from(`:${Object.is(one, -0) ? 0 : one}\r\n`);
  return Array.isArray(one)
    ? Buffer.concat([Buffer.from(`*${one.length}\r\n`), ...one.map(encoded)])
    : Buffer.from(`-${one.error}\r\n`);
}

describe('fuzz: a connection', () => {
  let server: Server;
  let chunks: readonly Buffer[] = [];
  beforeAll(async () => {
    server = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => {
        for (const chunk of chunks) socket.write(chunk);
        socket.end();
      });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterAll(() => server.close());

  test(
    'fuzz: any bytes as answers, then the end → every call that waits is answered or rejected, and ' +
      'nothing is thrown beside them',
    async () => {
      const chunk = fc.oneof(
        value.map(encoded),
        fc.uint8Array({ maxLength: 30 }).map((bytes) => Buffer.from(bytes)),
        fc
          .constantFrom(
            '*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n',
            '+OK\r\n',
            '*1\r\n',
            '*0\r\n',
            '*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n',
            '*99999999999999999999\r\n',
            '$-7\r\n',
          )
          .map((text) => Buffer.from(text)),
      );
      await fc.assert(
        fc.property(
          fc.array(chunk, { maxLength: 6 }),
          fc.constantFrom('ping', 'subscribe'),
          fc.integer({ min: 1, max: 4 }),
          async (answers, command, calls) => {
            chunks = answers;
            const address = parseNodeUrl(`redis://127.0.0.1:${(server.address() as AddressInfo).port}`);
            const connection = new Connection({ address });
            const call = () => connection.run(60_000, (wire) => wire.send(command, ['c']));
            const results = await Promise.all(Array.from({ length: calls }, call));
            expect(results.map(({ answered }) => typeof answered)).toEqual(Array(calls).fill('boolean'));
            connection.close();
          },
        ),
        { numRuns: 150 },
      );
    },
  );
});
