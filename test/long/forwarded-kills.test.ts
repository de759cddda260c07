// Callers send items without keys to a follower while its leader is killed again and again, and a firewall drops the
// idle connections between them. The firewall sees which bodies have left, so it knows which outcomes may be unknown.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { freePort } from '../../src/lab/free-port.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../support/live-sequencers.js';
import { linesOf } from '../support/network/http-callers.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const KILLS = scaled(200, 20);
const KILLS_PER_DROP = 4;
const CALLERS = 8;
const TIMING = ['--ttl', '1s', '--block-time', '300ms', '--node-timeout', '300ms', '--eager'];

const textOf = (item: number): string => `<${item}>`;
const itemIn = (text: string): number => Number(/<(\d+)>/.exec(text)?.[1]);

/** An item is in doubt from when its body follows the leader's `100 Continue` until the leader sends its receipt. */
function trackDoubts(follower: Socket, leader: Socket, inDoubt: Set<number>): void {
  let isConfirmed = false;
  let item = NaN;
  leader.on('data', (chunk: Buffer) => {
    isConfirmed = chunk.includes('HTTP/1.1 100 ');
    if (chunk.includes('HTTP/1.1 200 ')) inDoubt.delete(item);
  });
  follower.on('data', (chunk: Buffer) => {
    item = itemIn(chunk.toString());
    if (isConfirmed) inDoubt.add(item);
    isConfirmed = false;
  });
}

/** The advertised address of one sequencer process. Unlike a proxy, it refuses connections once it is closed. */
async function startFirewall(port: number, targetPort: number, inDoubt: Set<number>) {
  const links = new Map<Socket, Socket>();
  const server = createServer({ noDelay: true }, (outer) => {
    const inner = connect({ port: targetPort, host: '127.0.0.1', noDelay: true });
    links.set(outer, inner);
    trackDoubts(outer, inner, inDoubt);
    outer.on('error', () => undefined).on('close', () => inner.destroy());
    // It keeps reading, because a body may be on its way when the leader dies.
    inner.on('error', () => undefined).on('close', () => links.has(outer) && outer.unpipe().resume().end());
    outer.pipe(inner).pipe(outer);
  });
  afterTest(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    close: () => void server.close(),
    /** The open connections swallow everything from now on. Returns their number. */
    drop() {
      const dropped = [...links].filter(([outer]) => !outer.destroyed);
      links.clear();
      for (const [outer, inner] of dropped) {
        outer.unpipe().resume();
        inner.unpipe().destroy();
      }
      return dropped.length;
    },
  };
}

async function killLeaders() {
  const home = newHome();
  const servers = await Promise.all([redis(), redis(), redis()]);
  const nodes = flagsOf(Object.fromEntries(servers.map(({ url }, at) => [`r${at + 1}`, { url }])));
  expect((await runSeq(home, ['cluster', 'init', ...nodes, '--node-timeout', '2s'])).code).toBe(0);
  const inDoubt = new Set<number>();
  const start = async (id: string) => {
    const port = await freePort();
    const outerPort = await freePort();
    const firewall = await startFirewall(outerPort, port, inDoubt);
    const addresses = ['--http', `127.0.0.1:${port}`, '--advertise', `http://127.0.0.1:${outerPort}`];
    const process = startSequencer(home, [...nodes, '--id', id, '--store', id, ...addresses, ...TIMING]);
    afterTest(() => process.child.kill('SIGKILL'));
    const url = `http://127.0.0.1:${port}`;
    const isOk = async (path: string) => (await fetch(url + path, { method: 'HEAD' }).catch(() => undefined))?.ok;
    await until(`${id} is ready`, () => {
      expect(process.child.exitCode, process.stderr()).toBeNull();
      return isOk('/readyz');
    });
    return { id, url, firewall, process, leads: () => isOk('/leader') };
  };
  let pair = [await start('a'), await start('b')];

  /** By item. */
  const statuses: number[] = [];
  const submit = async (url: string) => {
    const item = statuses.push(0) - 1;
    const response = await fetch(`${url}/v1/submit`, { method: 'POST', body: textOf(item) });
    await response.text();
    statuses[item] = response.status;
  };
  const together = (call: () => Promise<void>) => Promise.all(Array.from({ length: CALLERS }, call));
  const findLeader = () =>
    until('a leader', async () => {
      for (const one of pair) if (await one.leads()) return one;
      return undefined;
    });
  let dropped = 0;
  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await findLeader();
    const follower = pair.find((one) => one !== leader)!;
    await together(() => submit(follower.url));
    if (kill % KILLS_PER_DROP === 0) dropped += leader.firewall.drop();
    // The kill follows a varying number of responses, so it meets the other requests at every step.
    let responsesLeft = 2 * CALLERS + (kill % 23);
    await together(async () => {
      while (responsesLeft > 0) {
        await submit(follower.url);
        if (--responsesLeft !== 0) continue;
        leader.firewall.close();
        leader.process.child.kill('SIGKILL');
      }
    });
    await leader.process.ended;
    pair = [follower, await start(leader.id)];
  }

  const { url } = await findLeader();
  const { height } = await until('the head', async () => {
    const response = await fetch(`${url}/v1/sync`);
    return response.ok ? ((await response.json()) as { height: number }) : undefined;
  });
  const copies = statuses.map(() => 0);
  for (const { data } of linesOf(await (await fetch(`${url}/v1/items?from=1&to=${height}`)).text()))
    copies[itemIn(data)]! += 1;
  const count = (matches: (status: number, copies: number, item: number) => boolean) =>
    statuses.filter((status, item) => matches(status, copies[item]!, item)).length;
  return {
    dropped,
    receipts: count((status) => status === 200),
    refused: count((status) => status === 503),
    unknown: count((status) => status === 504),
    needlesslyUnknown: count((status, _, item) => status === 504 && !inDoubt.has(item)),
    otherStatus: count((status) => ![200, 503, 504].includes(status)),
    doubled: count((_, found) => found > 1),
    lost: count((status, found) => status === 200 && found === 0),
    committedButRefused: count((status, found) => status === 503 && found > 0),
  };
}

test(`${KILLS} leader kills under forwarded load → no item is doubled, and only one that the leader asked for is unknown`, async () => {
  const counts = await killLeaders();
  console.log({ kills: KILLS, ...counts });
  expect(counts).toMatchObject({ doubled: 0, lost: 0, committedButRefused: 0, needlesslyUnknown: 0, otherStatus: 0 });
  expect(counts.dropped).toBeGreaterThan(KILLS / KILLS_PER_DROP);
}, 3_600_000);
