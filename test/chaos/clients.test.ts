// The keyed clients of `seq chaos` submit as the client library does, so that its faults meet the stream.
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../../src/lab/chaos/clients.js';
import { Prng } from '../../src/lab/chaos/prng.js';
import type { Recorder } from '../../src/lab/chaos/recorder.js';
import { FakeSequencer } from '../support/memory/fake-sequencer.js';
import { serveLanes } from '../support/network/http-callers.js';
import { awaitStream, countStreams } from '../support/network/streams.js';

test('a keyed client → its batches use one stream', async () => {
  const { url } = await serveLanes(new FakeSequencer());
  const end = new AbortController();
  onTestFinished(() => end.abort());
  const record = { now: () => 0, add: () => undefined } as unknown as Recorder;
  const signals = { finish: end.signal, giveUp: end.signal };
  const client = new Client({
    name: 'c',
    urls: [url],
    prng: new Prng(1, 'c'),
    record,
    limitMs: 60_000,
    pace: 0,
    ...signals,
  });
  await awaitStream({ submit: () => client.sendBatch().then(() => []) });
  expect(await countStreams(url)).toBe(1);
});
