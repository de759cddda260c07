// Callers send items without keys to a follower while its leader is killed again and again, and a firewall drops the
// idle connections between them. This build and the previous release run side by side, under the same conditions.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { PREVIOUS, releasedBin } from '../../scripts/releases.mjs';
import { freePort } from '../../src/lab/free-port.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../support/live-sequencers.js';
import { linesOf } from '../support/network/http-callers.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';
import { startSequencer } from '../support/sequencer-process.js';
import { bin as currentBin, newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const KILLS = scaled(200, 20);
const KILLS_PER_DROP = 4;
const CALLERS = 8;
const TIMING = ['--ttl', '1s', '--block-time', '300ms', '--node-timeout', '300ms', '--eager'];

/** The advertised address of one sequencer process. Unlike a proxy, it refuses connections once it is closed. */
async function startFirewall(port: number, targetPort: number) {
  const links = new Map<Socket, Socket>();
  const server = createServer({ noDelay: true }, (outer) => {
    const inner = connect({ port: targetPort, host: '127.0.0.1', noDelay: true });
    links.set(outer, inner);
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ] as const)
      from
        .on('error', () => undefined)
        .on('close', () => links.has(outer) && to.destroy())
        .pipe(to);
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

async function killLeaders(bin: string) {
  const home = newHome();
  const servers = await Promise.all([redis(), redis(), redis()]);
  const nodes = flagsOf(Object.fromEntries(servers.map(({ url }, at) => [`r${at + 1}`, { url }])));
  expect((await runSeq(home, ['cluster', 'init', ...nodes, '--node-timeout', '2s'], { bin })).code).toBe(0);
  const start = async (id: string) => {
    const port = await freePort();
    const outerPort = await freePort();
    const firewall = await startFirewall(outerPort, port);
    const addresses = ['--http', `127.0.0.1:${port}`, '--advertise', `http://127.0.0.1:${outerPort}`];
    const process = startSequencer(home, [...nodes, '--id', id, '--store', id, ...addresses, ...TIMING], { bin });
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

  /** By the text of the item, which is its index. */
  const statuses: number[] = [];
  const submit = async (url: string) => {
    const item = statuses.push(0) - 1;
    const response = await fetch(`${url}/v1/submit`, { method: 'POST', body: String(item) });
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
  for (const { data } of linesOf(await (await fetch(`${url}/v1/items?from=1&to=${height}`)).text())) copies[data]! += 1;
  const count = (matches: (status: number, copies: number) => boolean) =>
    statuses.filter((status, item) => matches(status, copies[item]!)).length;
  return {
    dropped,
    receipts: count((status) => status === 200),
    refused: count((status) => status === 503),
    unknown: count((status) => status === 504),
    otherStatus: count((status) => ![200, 503, 504].includes(status)),
    doubled: count((_, found) => found > 1),
    lost: count((status, found) => status === 200 && found === 0),
    committedButRefused: count((status, found) => status === 503 && found > 0),
  };
}

test(`${KILLS} leader kills under forwarded load → no item is doubled, and no more are unknown than with the previous release`, async () => {
  const [current, released] = await Promise.all([killLeaders(currentBin), killLeaders(releasedBin(PREVIOUS))]);
  console.log({ kills: KILLS, current, released });
  expect(current).toMatchObject({ doubled: 0, lost: 0, committedButRefused: 0, otherStatus: 0 });
  expect(current.dropped).toBeGreaterThan(KILLS / KILLS_PER_DROP);
  expect(current.unknown).toBeLessThanOrEqual(released.unknown);
}, 3_600_000);
