// The requests of a round: three writers, as `seq run --backup` starts them, on one store whose lanes all grow.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { LaneStores } from '../../src/adapters/store/lane-stores.js';
import { waitUntil } from '../../src/lab/processes.js';
import { configurationAt } from '../../test/support/states/backups.js';
import { ChainMaker, keyed } from '../../test/support/states/blocks.js';
import { BUCKET, bucketVariables } from '../../test/support/servers/s3-server.js';
import { atMost, type Measuring } from '../harness/words.js';
import { SEQ, runSeq } from '../support/program.js';
import { laneNames } from './made.js';

const WRITERS = 3;
const ROUND_MS = 4000;

/** It keeps the header `host`, which the signature covers. */
async function countingProxy(port: number) {
  const methods: string[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming;
    methods.push(method!);
    const onward = request({ host: '127.0.0.1', port, method, path, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(onward.on('error', () => outgoing.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { methods, port: (server.address() as AddressInfo).port, close: () => server.close().closeAllConnections() };
}

/** Each lane gets a block a second, until the function that it resolves with is called. */
async function growingStore(dir: string, count: number): Promise<() => Promise<void>> {
  const stores = await LaneStores.open(dir);
  const lanes = await Promise.all(
    laneNames(count).map(async (lane) => {
      const store = await stores.lane({ cluster: 'c1', lane });
      store.keepSettings(configurationAt(3));
      return { store, maker: new ChainMaker('c1', lane) };
    }),
  );
  const grow = () => Promise.all(lanes.map(({ store, maker }) => store.append(maker.block(keyed(`k${maker.height}`)))));
  await grow();
  const over = new AbortController();
  const growing = (async () => {
    while (!over.signal.aborted) await Promise.all([grow(), delay(1000)]);
  })();
  return async () => {
    over.abort();
    await growing;
    await stores.close();
  };
}

export async function requestsOfRound(on: Measuring, dir: string, s3Port: number, lanes: number): Promise<void> {
  const target = `s3://${BUCKET}/round-${lanes}`;
  const proxy = await countingProxy(s3Port);
  const stopGrowing = await growingStore(dir, lanes);
  const words = ['backup', 'create', target, '--store', dir, '--in-turns', '--watch', `--interval=${ROUND_MS}ms`];
  const env = { PATH: process.env['PATH'], ...bucketVariables(proxy.port) };
  let answers = 0;
  const errors: unknown[] = [];
  const writers = Array.from({ length: WRITERS }, () => {
    const child = spawn(process.execPath, [SEQ, ...words, '-o', 'ndjson', '-q'], { env, stdio: ['ignore', 'pipe', 2] });
    createInterface({ input: child.stdout! }).on('line', (line) => {
      const { error } = JSON.parse(line) as { error?: unknown };
      if (error) errors.push(error);
      answers++;
    });
    return child;
  });
  const rounds = async (count: number): Promise<void> => {
    const goal = answers + WRITERS * count;
    await waitUntil({ what: `${count} rounds`, timeoutMs: 900_000, everyMs: 10 }, () => answers >= goal || undefined);
    if (errors.length > 0) throw new Error(`a round has failed: ${JSON.stringify(errors[0])}`);
  };
  const measure = async (state: string): Promise<void> => {
    await rounds(3);
    const count = on.pick(10, 4);
    proxy.methods.length = 0;
    await rounds(count);
    const what = `a round of ${lanes} busy ${lanes === 1 ? 'lane' : 'lanes'} and three writers, ${state}`;
    const puts = proxy.methods.filter((method) => method === 'PUT').length;
    on.figure({ what, value: proxy.methods.length / count, unit: 'requests', goal: atMost(15) });
    on.figure({ what: `${what}: PUTs among them`, value: puts / count, unit: 'requests' });
  };
  try {
    await measure('before a prune');
    await runSeq(['backup', 'prune', target], { env: bucketVariables(s3Port), limitMs: 900_000 });
    await measure('after a prune');
  } finally {
    for (const child of writers) child.kill('SIGKILL');
    proxy.close();
    await stopGrowing();
  }
}
