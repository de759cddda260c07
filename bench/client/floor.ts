// What is the least that a lone call can take? Its steps follow one another: HTTP, a quorum of nodes, the store. Each is
// measured bare, without engine and client, in turns with the whole call of seq and of its peer. A bare leader does all
// three in one process, and is the floor for the engine's overhead.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { makeBlock } from '../../src/core/format/chain/block.js';
import { encodeItems } from '../../src/core/format/chain/items.js';
import { openStore } from '../../test/support/store/open-store.js';
import { interleave } from '../harness/rounds.js';
import { atMost, type Measuring } from '../harness/words.js';
import { Servers } from '../support/servers.js';
import { DATA, nextKey, type Product } from './product.js';
import { warmAll } from './rows.js';

const SERVER = `require('node:http')
  .createServer((request, response) => request.resume().on('end', () => response.end('{}')))
  .listen(0, '127.0.0.1', function () { console.log(this.address().port); });
process.stdin.resume().on('end', () => process.exit());`;
const PAGE = Buffer.alloc(4096, 1);

/** A program that prints its HTTP port, and exits when its stdin ends. */
async function startServer(
  args: string[],
): Promise<{ child: ChildProcessByStdio<Writable, Readable, null>; port: number }> {
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  return { child, port: Number(String((await once(child.stdout, 'data'))[0])) };
}

export async function floor(on: Measuring, seq: Product, peer: Product): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'seq-floor-'));
  const server = await startServer(['-e', SERVER]);
  const agent = new Agent({ keepAlive: true });
  const nodes = await Servers.start(3, 'none');
  const ports = nodes.all.map(({ port }) => String(port));
  const leader = await startServer(['bench/client/bare-leader.mjs', join(dir, 'journal'), ...ports]);
  const store = await openStore({ dir: join(dir, 'store'), cluster: 'bench', lane: '' });
  const file = openSync(join(dir, 'page'), 'w');
  const post = (port: number) =>
    new Promise<void>((resolve, reject) => {
      const options = { host: '127.0.0.1', port, method: 'POST', agent };
      request(options, (response) => response.resume().on('end', resolve))
        .on('error', reject)
        .end(DATA);
    });
  const append = () => {
    const { height, hash: parent } = store.head();
    const data = encodeItems([{ key: nextKey(), data: DATA }]);
    return store.append({ ...makeBlock({ height: height + 1, parent, timestamp: 1, data }), epoch: 1 });
  };
  const syncPage = async () => {
    writeSync(file, PAGE, 0, PAGE.length, 0);
    fdatasyncSync(file);
  };
  const whole = (product: Product) => {
    const call = product.caller(1);
    return { name: `${product.name}, the whole call`, work: async () => void (await call()) };
  };
  const bareLeader: Product = {
    name: 'a bare leader over HTTP',
    caller: () => () => post(leader.port),
    stop: async () => void leader.child.kill(),
  };
  const steps = [
    { name: "a POST between Node's own client and server", work: () => post(server.port) },
    { name: 'a SET on two of three servers', work: () => nodes.set('item', DATA) },
    { name: 'a block in the store: one sync', work: append },
  ];
  try {
    await warmAll(on, [seq, peer, bareLeader]);
    const calls = [whole(seq), whole(bareLeader), whole(peer)] as const;
    const sides = [...calls, ...steps, { name: 'one sync of one page', work: syncPage }];
    const { rows, ratio } = await interleave(sides, { rounds: on.pick(8, 4), perRound: 300, warm: 4, say: on.say });
    on.table({ title: 'the steps of a lone call, each bare', unit: 'ms', rows });
    on.ratio({
      id: 'client.floor.p50',
      what: "p50 of a lone call over a bare leader's",
      ...ratio(calls[1].name, calls[0].name),
      goal: atMost(1.5),
    });
    const bare = rows.filter(({ side }) => steps.some(({ name }) => name === side));
    const value = bare.reduce((sum, { p50 }) => sum + p50, 0);
    on.figure({ what: 'the floor of a lone call: POST, SET and store in a row, p50', value, unit: 'ms' });
  } finally {
    closeSync(file);
    agent.destroy();
    server.child.kill();
    await bareLeader.stop();
    await Promise.all([store.close(), nodes.stop()]);
    rmSync(dir, { recursive: true, force: true });
  }
}
