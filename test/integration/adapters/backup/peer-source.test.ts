// The requests that a backup sends to a sequencer.
import { afterEach, expect, test, vi } from 'vitest';
import { peerSource } from '../../../../src/adapters/backup/peer-source.js';
import { startHttpServer } from '../../../../src/adapters/http-server/server.js';
import * as sequencerClient from '../../../../src/core/sequencer-api/sequencer-client.js';
import { HttpStream } from '../../../../src/core/net/http-stream.js';
import { FakeSequencer } from '../../../support/memory/fake-sequencer.js';
import { directoryOf } from '../../../support/network/http-server.js';

const { signal } = new AbortController();
const closers: (() => unknown)[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  for (const close of closers.splice(0)) await close();
});

async function fleet(count: number) {
  const apis = Array.from({ length: count }, (_, at) => {
    const api = new FakeSequencer();
    api.state = { lane: `t-${at}` };
    for (const text of ['one', 'two', 'three']) api.push(Buffer.from(text));
    return api;
  });
  const listen = { host: '127.0.0.1', port: 0 };
  const server = await startHttpServer({ lanes: directoryOf(apis), listen, bounds: { closeMs: 50 } });
  closers.push(() => server.close());
  return { apis, url: server.url };
}

test('40 lanes → 16 are asked for their status at a time, and the chains keep their order', async () => {
  const { apis, url } = await fleet(40);
  const { askStoreStatus } = sequencerClient;
  let running = 0;
  let maxRunning = 0;
  vi.spyOn(sequencerClient, 'askStoreStatus').mockImplementation((...call) => {
    maxRunning = Math.max(maxRunning, ++running);
    return askStoreStatus(...call).finally(() => running--);
  });
  const { chains } = await peerSource(url, {}, signal);
  expect(chains.map(({ note }) => note.lane)).toEqual(apis.map(({ state }) => state.lane));
  expect(maxRunning).toBe(16);
});

test.each([
  { from: 2, to: 2, feeds: 0 },
  { from: 1, to: 3, feeds: 1 },
])('blocks $from to $to → $feeds feeds', async ({ from, to, feeds }) => {
  const { apis, url } = await fleet(1);
  const { chains } = await peerSource(`${url}/lanes/t-0`, {}, signal);
  const open = vi.spyOn(HttpStream.prototype, 'open');
  const hashes: string[] = [];
  for await (const { hash } of chains[0]!.read(from, to)) hashes.push(hash);
  expect(hashes).toEqual(apis[0]!.blocks.slice(from - 1, to).map(({ hash }) => hash));
  expect(open).toHaveBeenCalledTimes(feeds);
});

test('a single block that does not match its hash → it is not returned', async () => {
  const { apis, url } = await fleet(1);
  apis[0]!.blocks[1]!.data[0]! ^= 1;
  const { chains } = await peerSource(`${url}/lanes/t-0`, {}, signal);
  const read = async (): Promise<unknown> => {
    for await (const block of chains[0]!.read(2, 2)) return block;
    return undefined;
  };
  await expect(read()).rejects.toMatchObject({ code: 'NO_SEQUENCER' });
});
