// NO_PEER says that nobody has the blocks only when every source has said so.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { httpPeers } from '../../../../../src/adapters/peer-client/http-peers.js';
import { BlockTrimmed } from '../../../../../src/core/ports/trimmed.js';
import { catchUpFromPeers, type CatchUpOptions } from '../../../../../src/core/lane/follow/catch-up.js';

async function peerThatAnswers(status: number, code: string, scheme = 'http'): Promise<string> {
  const error = { code, message: `it says ${code}`, why: 'because', next: [], retryable: false };
  const server = createServer((_, response) => response.writeHead(status).end(JSON.stringify({ error })));
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const lacking = () => peerThatAnswers(404, 'BLOCK_NOT_FOUND');
const refusing = () => peerThatAnswers(401, 'TOKEN_NEEDED');
const withoutTls = () => peerThatAnswers(404, 'BLOCK_NOT_FOUND', 'https');
const backup = {
  async *read(from: number) {
    yield await Promise.reject(new BlockTrimmed(from, 7, 'the backup'));
  },
};

test.each([
  ['no peer', [], {}, /no peer is known/],
  ['a peer that lacks them', [lacking], {}, /no peer has these blocks$/],
  ['a refused token', [lacking, refusing], {}, /may have them, but could not be read: .*TOKEN_NEEDED/],
  ['a refused token, at its status', [refusing], { anew: { needed: 5, takes: 'stored' } }, /may have them.*401/],
  ['a refused token, and a trimmed backup', [refusing], { backup }, /may have them.*TOKEN_NEEDED/],
  ['a failed TLS handshake', [withoutTls], {}, /may have them.*SSL/],
  ['only a trimmed backup', [], { backup }, /the oldest available block is 7$/],
])('catch-up: %s', async (_, peers, more, said) => {
  const options = {
    head: () => ({ height: 0, hash: '0'.repeat(64) }),
    to: { height: 9, hash: '1'.repeat(64) },
    peers: await Promise.all(peers.map((start) => start())),
    peerPort: httpPeers(() => ({})),
    signal: new AbortController().signal,
    apply: () => undefined,
    ...more,
  };
  await expect(catchUpFromPeers(options as CatchUpOptions)).rejects.toMatchObject({
    code: 'NO_PEER',
    message: expect.stringMatching(said),
  });
});
