// Clients stream their calls to three lanes through faulty proxies, while the process that leads is killed again and
// again. Every call must end with a receipt that names the only place of its item, in the order of the calls.
import { expect, test } from 'vitest';
import { SequencerClient, type ItemReceipt } from '../../src/index.js';
import { freePort } from '../../src/lab/free-port.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../support/live-sequencers.js';
import { countStreams } from '../support/network/streams.js';
import { startTcpProxy, type TcpProxy } from '../support/network/tcp-proxy.js';
import { until } from '../support/patience.js';
import { scaled, scaledTimeout } from '../support/scale.js';
import { startSequencer } from '../support/sequencer-process.js';
import { newHome, runSeq } from '../support/spawn-seq.js';

endAllAfterEach();

const LANES = ['s-1', 's-2', 's-3'];
const CLIENTS = 2;
/** For each client and lane. */
const CALLERS = 4;
const TIMING = ['--ttl', '1s', '--block-time', '300ms', '--node-timeout', '300ms', '--eager'];

/** Each lasts until the next kill is over. */
const FAULTS: ((proxy: TcpProxy) => unknown)[] = [
  () => undefined,
  (proxy) => proxy.cut(),
  // A slow answer makes the client send further batches behind it.
  (proxy) => proxy.set('down', { delayMs: 60 }),
  (proxy) => proxy.halfOpen(),
  (proxy) => proxy.set('up', { delayMs: 60 }),
  (proxy) => proxy.dropReplies(),
  (proxy) => proxy.set('down', { garbage: true }),
];
const KILLS = scaled(200, FAULTS.length);

test(
  `${KILLS} kills and faulty proxies under streamed load → no item is lost, doubled or reordered`,
  async () => {
    const home = newHome();
    const servers = await Promise.all([redis(), redis(), redis()]);
    const nodes = flagsOf(Object.fromEntries(servers.map(({ url }, at) => [`r${at + 1}`, { url }])));
    for (const command of [
      ['cluster', 'init'],
      ['lane', 'add', ...LANES],
    ])
      expect((await runSeq(home, [...command, ...nodes, '--node-timeout', '2s'])).code).toBe(0);
    const openSite = async (id: string) => {
      const port = await freePort();
      const proxy = await startTcpProxy(port);
      afterTest(() => proxy.close());
      const url = `http://127.0.0.1:${port}`;
      const isOk = async (path: string) => (await fetch(url + path, { method: 'HEAD' }).catch(() => undefined))?.ok;
      const start = async () => {
        const own = ['--id', id, '--store', id, '--http', `127.0.0.1:${port}`, '--lanes', 's-*'];
        const process = startSequencer(home, [...nodes, ...own, ...TIMING]);
        afterTest(() => process.child.kill('SIGKILL'));
        await until(`${id} is ready`, () => {
          expect(process.child.exitCode, process.stderr()).toBeNull();
          return isOk('/readyz');
        });
        return process;
      };
      return { url, proxy, start, process: await start(), leads: () => isOk('/leader') };
    };
    const sites = [await openSite('a'), await openSite('b')];

    const urls = sites.map(({ proxy }) => `http://127.0.0.1:${proxy.port}`);
    const clients = Array.from({ length: CLIENTS }, () => new SequencerClient({ urls, giveUpMs: Infinity }));
    afterTest(() => clients.forEach((client) => client.close()));
    let isOver = false;
    /** One for each client and lane, with the receipts in the order of its calls. */
    const sessions = clients.flatMap((client, at) =>
      LANES.map((lane) => ({
        prefix: `c${at}:`,
        handle: client.lane(lane),
        receipts: [] as (ItemReceipt | undefined)[],
      })),
    );
    const load = Promise.all(
      sessions.flatMap(({ prefix, handle, receipts }) =>
        Array.from({ length: CALLERS }, async (_, caller) => {
          while (!isOver) {
            const at = receipts.push(undefined) - 1;
            [receipts[at]] = await handle.submit({ key: prefix + at, data: 'x' });
            // Callers that are out of step have several batches in flight.
            await new Promise((resolve) => setTimeout(resolve, 7 * caller));
          }
        }),
      ),
    );
    const awaitProgress = (calls: number) => {
      const goals = sessions.map(({ receipts }) => receipts.length + calls);
      const hasProgressed = () => sessions.every(({ receipts }, at) => receipts.length >= goals[at]!);
      return Promise.race([load, until('progress in every lane', hasProgressed)]);
    };

    for (let kill = 0; kill < KILLS; kill++) {
      const site = await until('a leader that has a stream', async () => {
        for (const one of sites) if ((await one.leads()) && (await countStreams(one.url)) > 0) return one;
        return undefined;
      });
      await awaitProgress(2 * CALLERS);
      FAULTS[kill % FAULTS.length]!(site.proxy);
      // The kill meets the fault at every stage, from before the client has noticed it until after it has moved.
      await new Promise((resolve) => setTimeout(resolve, (kill % 5) ** 2 * 120));
      site.process.child.kill('SIGKILL');
      await site.process.ended;
      site.proxy.heal();
      site.proxy.cut();
      site.process = await site.start();
    }
    await awaitProgress(2 * CALLERS);
    isOver = true;
    await load;

    for (const { prefix, handle, receipts } of sessions) {
      const chain = [];
      for await (const { key, height, index } of handle.followItems({ from: 1, to: (await handle.head()).height }))
        if (key?.startsWith(prefix)) chain.push(`${key} ${height} ${index}`);
      const expected = receipts.map((receipt, at) => `${prefix}${at} ${receipt!.height} ${receipt!.index}`);
      expect(chain, `${handle.name} ${prefix}`).toEqual(expected);
    }
    console.log({ kills: KILLS, items: sessions.reduce((sum, { receipts }) => sum + receipts.length, 0) });
  },
  scaledTimeout(3_600_000),
);
