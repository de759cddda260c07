// What does a program in another language get from GET /v1/items? Its speed beside the client library, what readers
// that stall cost the leader, and whether an EventSource behind a default nginx gets every item once across failovers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { EventSource } from 'eventsource';
import { SequencerClient } from '../src/index.js';
import { freePort } from '../src/lab/free-port.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { startSeq, type Seq } from './client/seq.js';
import { timed } from './harness/rounds.js';
import { median, spread } from './harness/statistics.js';
import { atLeast, atMost, type Bench, type Measuring } from './harness/words.js';
import { findProgram } from './support/peer.js';
import { usage } from './support/process.js';

/** All places for feeds but a few. */
const STALLED = 60;

async function readByHttp(url: string, items: number): Promise<void> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(`${url}/v1/items`, resolve).on('error', reject),
  );
  let left = items;
  const lines = createInterface({ input: response }).on('line', (line) => {
    if (line !== '' && (JSON.parse(line) as { data?: string }).data !== undefined && --left === 0) lines.close();
  });
  await once(lines, 'close');
  response.destroy();
  if (left > 0) throw new Error(`the feed ended ${left} items early`);
}

async function readByLibrary(seq: Seq, items: number): Promise<void> {
  let left = items;
  await (
    await seq.read('start', () => --left === 0)
  ).done;
}

async function commitMs(seq: Seq): Promise<number> {
  const times: number[] = [];
  for (let at = 0; at < 300; at++) times.push(await timed(seq.caller(1)));
  return median(times);
}

async function reading(on: Measuring): Promise<void> {
  const items = on.pick(1_000_000, 200_000);
  const seq = await startSeq('none');
  try {
    await seq.fill(items);
    const leader = await seq.cluster.waitForLeader();
    const ratios: number[] = [];
    const rates: number[] = [];
    for (let round = 0; round < 3; round++) {
      const libraryMs = await timed(() => readByLibrary(seq, items));
      const httpMs = await timed(() => readByHttp(seq.cluster.url(leader), items));
      ratios.push(libraryMs / httpMs);
      rates.push((1000 * items) / httpMs);
    }
    const what = `${items.toLocaleString('en')} items of 200 B, each line parsed`;
    on.ratio({ id: 'items.reading', what: `${what}: items/s over followItems`, ...spread(ratios), goal: atLeast(0.5) });
    on.figure({ what, value: median(rates), unit: 'items/s' });

    const quietMs = await commitMs(seq);
    const before = usage(seq.cluster.pid(leader)).rssMb;
    const sockets = Array.from({ length: STALLED }, () => connect(seq.cluster.port(leader), '127.0.0.1'));
    for (const socket of sockets) socket.write('GET /v1/items HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await delay(10_000);
    const grown = usage(seq.cluster.pid(leader)).rssMb - before;
    on.figure({ what: `${STALLED} stalled readers: growth of the leader's resident memory`, value: grown, unit: 'MB' });
    on.figure({
      what: `${STALLED} stalled readers: p50 of a submission over that without them`,
      value: (await commitMs(seq)) / quietMs,
      unit: '×',
    });
    for (const socket of sockets) socket.destroy();
  } finally {
    await seq.stop();
  }
}

/** Only what nginx needs to run from a directory. The upstream's name is the Host that the sequencers see. */
function nginxConfiguration(cluster: PrivateCluster, port: number): string {
  const servers = cluster.sequencers.map(({ name }) => `server 127.0.0.1:${cluster.port(name)};`);
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  return `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${folders.join(' ')} upstream localhost { ${servers.join(' ')} }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://localhost; } } }`;
}

async function failovers(on: Measuring): Promise<void> {
  const found = findProgram('nginx', 'nginx');
  if (found.path === null) return on.skip(found.why);
  const count = on.pick(50, 5);
  const cluster = await PrivateCluster.start({ nodes: 3, sequencers: 3, ttlMs: 3000, eager: true });
  const port = await freePort();
  writeFileSync(join(cluster.directory, 'nginx.conf'), nginxConfiguration(cluster, port));
  const nginx = spawn(found.path, ['-p', cluster.directory, '-c', 'nginx.conf', '-e', 'nginx.log'], {
    stdio: 'ignore',
  });
  process.once('exit', () => nginx.kill('SIGKILL'));
  const client = new SequencerClient({ urls: cluster.sequencers.map(({ name }) => cluster.url(name)) });
  /** The sequencer behind the newest connection. The bench only looks at it, to know which one to kill. */
  let serving: string | undefined;
  const source = new EventSource(`http://127.0.0.1:${port}/v1/items?from=1`, {
    async fetch(url, init) {
      const response = await fetch(url, init);
      serving = response.headers.get('seq-id') ?? undefined;
      return response;
    },
  });
  try {
    const got: number[] = [];
    let connections = 0;
    source.addEventListener('message', ({ data }) => got.push(Number((JSON.parse(data) as { data: string }).data)));
    source.addEventListener('open', () => connections++);
    let sent = 0;
    let done = 0;
    const submitting = (async () => {
      for (; done < count; await delay(10)) await client.submit({ key: `item-${sent}`, data: String(sent++) });
    })();
    for (; done < count; done++) {
      const before = got.length;
      for (let waits = 0; waits < 300 && (serving === undefined || got.length === before); waits++) await delay(100);
      const leader = serving;
      if (leader === undefined) throw new Error(`the EventSource did not connect again after failover ${done}`);
      if ((await cluster.waitForLeader()) !== leader)
        await cluster.ask(['stepdown', '--to', leader, '--yes', '--reason', 'measured']);
      serving = undefined;
      await cluster.kill(leader);
      await cluster.waitForLeader(undefined, [leader]);
      await cluster.startProcess(leader);
      on.say(`failover ${done + 1} of ${count}`);
    }
    await submitting;
    for (let waits = 0; waits < 300 && got.at(-1) !== sent - 1; waits++) await delay(100);
    const wrong = got.filter((item, at) => item !== at).length + Math.max(0, sent - got.length);
    on.figure({
      what: `EventSource through nginx, ${count} × kill -9 of the leader that serves it: items lost, repeated or out of order`,
      value: wrong,
      unit: '',
      goal: atMost(0),
    });
    on.note(`The EventSource got ${got.length} of ${sent} items over ${connections} connections.`);
    on.note('Before each kill, `seq stepdown --to` makes the sequencer that serves the EventSource the leader.');
  } finally {
    source.close();
    client.close();
    nginx.kill('SIGKILL');
    await cluster.close();
  }
}

export const bench: Bench = {
  title: 'GET /v1/items against followItems, with readers that stall, and through nginx across failovers',
  limitS: 180,
  fullLimitS: 900,
  async run(on) {
    if (on.wants('reading')) await reading(on);
    if (on.wants('failovers')) await failovers(on);
  },
};
