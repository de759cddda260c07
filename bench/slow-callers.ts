// What does a slow line cost a caller, against curl? 1 MB of items goes to a real sequencer: by curl in one request, by
// the client library, and by `seq submit`. The three run at once, each on a line of its own with the same shape.
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { SequencerClient } from '../src/index.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { SlowLine, type LineShape } from '../test/support/network/slow-line.js';
import { timed } from './harness/rounds.js';
import { atMost, type Bench } from './harness/words.js';

const RATES = { '30 kB/s': 30_000, '1 Mbit/s': 125_000, '10 Mbit/s': 1_250_000 };
const ROUND_TRIPS_MS = [20, 600];
const QUEUE_MS = 1500;
const ITEMS = 10_000;
const DATA = 'x'.repeat(100);

type Side = (url: string, prefix: string) => Promise<unknown>;

function run(program: string, args: string[], input: string): Promise<void> {
  return new Promise((done, fail) => {
    execFile(program, args, { maxBuffer: 2 ** 24 }, (error) => (error ? fail(error) : done())).stdin!.end(input);
  });
}

const itemsOf = (prefix: string) => Array.from({ length: ITEMS }, (_, at) => ({ key: `${prefix}:${at}`, data: DATA }));

const curl: Side = (url, prefix) => {
  const body = itemsOf(prefix).map((item) => `${JSON.stringify(item)}\n`);
  // Without Expect, curl saves itself a round trip.
  const headers = ['-H', 'content-type: application/x-ndjson', '-H', 'expect:'];
  return run('curl', ['-fsS', ...headers, '--data-binary', '@-', `${url}/v1/submit`], body.join(''));
};

const library: Side = async (url, prefix) => {
  const client = new SequencerClient({ urls: [url] });
  await client.submit(itemsOf(prefix)).finally(() => client.close());
};

const command: Side = (url, prefix) => {
  const args = [resolve('bin/run.js'), 'submit', '--http', url, '--key-prefix', prefix];
  return run(process.execPath, args, `${DATA}\n`.repeat(ITEMS));
};

async function over(shape: LineShape, server: string, side: Side, prefix: string): Promise<number> {
  const line = new SlowLine(shape);
  const url = await line.to(server);
  return timed(() => side(url, prefix)).finally(() => line.close());
}

export const bench: Bench = {
  title: '1 MB of items over a slow line: the client and seq submit, against curl',
  limitS: 600,
  async run(on) {
    const cluster = await PrivateCluster.start({ nodes: 1, sequencers: 1, ttlMs: 10_000, eager: true });
    try {
      const server = cluster.url(await cluster.waitForLeader());
      let runs = 0;
      for (const [rate, bytesPerSecond] of Object.entries(RATES))
        for (const roundTripMs of ROUND_TRIPS_MS) {
          const name = `${rate}, ${roundTripMs} ms`;
          if (!on.wants(name)) continue;
          on.say(name);
          const shape = { bytesPerSecond, roundTripMs, queueMs: QUEUE_MS };
          const time = (side: Side) => over(shape, server, side, `k${(runs += 1)}`);
          const [curlMs, libraryMs, commandMs] = await Promise.all([time(curl), time(library), time(command)]);
          on.figure({ what: `${name}: curl`, value: curlMs / 1000, unit: 's' });
          on.figure({ what: `${name}: the client over curl`, value: libraryMs / curlMs, unit: '×', goal: atMost(2) });
          on.figure({ what: `${name}: seq submit over curl`, value: commandMs / curlMs, unit: '×', goal: atMost(2) });
        }
    } finally {
      await cluster.close();
    }
    on.note('10,000 items of 100 bytes, once. The line is a proxy with a queue of 1.5 s, without loss or slow start.');
    on.note('The time of seq submit includes the start of its process.');
  },
};
