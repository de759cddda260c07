// What does an optional part that hangs, is slow or fails cost the receipts? A leader and a standby take items from
// eight callers, in alternating windows with and without the fault. Readers and SIGHUP keep using the part in both.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SequencerClient } from '../src/index.js';
import { PrivateCluster } from '../src/lab/private-cluster.js';
import { FAULTS, faultyCalls } from '../test/support/faulty-calls.js';
import { quantile } from './harness/statistics.js';
import { atMost, type Bench, type Measuring } from './harness/words.js';

const CALLERS = 8;
const TOKEN = 'token-of-the-benchmark';
const USE_EVERY_MS = 250;
const CHILD = ['--apply', '--', process.execPath, resolve('test/support/children/state-child.mjs')];

interface Part {
  /** In the paths or names of its calls. */
  match: string;
  args?(dir: string): string[];
  /** A request that needs the part. */
  read?: string;
}

const PARTS: Record<string, Part> = {
  backup: {
    match: '/mounted',
    args: (dir) => [
      '--keep',
      '20',
      '--dedup-items',
      '1000',
      '--retain-uncopied=0',
      '--retain-blocks',
      '1000',
      '--backup',
      join(dir, 'mounted'),
      '--backup-every',
      '2s',
    ],
    read: '/v1/blocks/1',
  },
  snapshots: { match: '/snapshots', args: () => CHILD, read: '/v1/snapshots' },
  'token file': { match: 'secret.token' },
  log: { match: 'stdout' },
};

/** The time of each receipt. */
async function receiptsDuring(client: SequencerClient, windowMs: number): Promise<number[]> {
  const times: number[] = [];
  const endAt = performance.now() + windowMs;
  const caller = async (): Promise<void> => {
    for (let at = performance.now(); at < endAt; at = performance.now()) {
      await client.submit([{ key: crypto.randomUUID(), data: 'item' }]);
      times.push(performance.now() - at);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  return times;
}

async function isTrimmed(url: string, headers: Record<string, string>): Promise<boolean> {
  const { firstHeight } = (await (await fetch(`${url}/v1/status`, { headers })).json()) as { firstHeight: number };
  return firstHeight > 2;
}

async function measure(on: Measuring, name: string, part: Part, dir: string): Promise<void> {
  const calls = faultyCalls(dir, part.match);
  const tokenFile = join(dir, 'secret.token');
  writeFileSync(tokenFile, TOKEN);
  const runArgs = ['--http-token-file', tokenFile, ...(part.args?.(dir) ?? [])];
  const cluster = await PrivateCluster.start({ sequencers: 2, ttlMs: 10_000, eager: true, env: calls.env, runArgs });
  const headers = { authorization: `Bearer ${TOKEN}` };
  const names = cluster.sequencers.map((one) => one.name);
  const client = new SequencerClient({ urls: names.map((one) => cluster.url(one)), token: TOKEN });
  const use = setInterval(() => {
    for (const one of names) {
      process.kill(cluster.pid(one), 'SIGHUP');
      if (part.read)
        fetch(cluster.url(one) + part.read, { headers })
          .then((answer) => answer.text())
          .catch(() => undefined);
    }
  }, USE_EVERY_MS);
  try {
    const windowMs = on.pick(2000, 500);
    await receiptsDuring(client, 2 * windowMs);
    while (name === 'backup' && !(await isTrimmed(cluster.url(names[0]!), headers)))
      await receiptsDuring(client, windowMs);
    for (const fault of FAULTS) {
      on.say(`${name} ${fault}`);
      const healthy = await receiptsDuring(client, windowMs);
      calls.begin(fault);
      const faulty = await receiptsDuring(client, windowMs);
      calls.end();
      // The calls that have waited end now.
      await sleep(windowMs / 2);
      const [before, during] = [healthy, faulty].map((times) => quantile(times, 0.99)) as [number, number];
      on.figure({ what: `${name}, healthy before it ${fault}: p99`, value: before, unit: 'ms' });
      on.figure({ what: `${name} ${fault}: p99 over healthy`, value: during / before, unit: '×', goal: atMost(2) });
    }
  } finally {
    clearInterval(use);
    calls.end();
    client.close();
    await cluster.close();
  }
}

export const bench: Bench = {
  title: 'The p99 of receipts while an optional part hangs, is slow or fails',
  limitS: 120,
  async run(on) {
    for (const [name, part] of Object.entries(PARTS).filter(([one]) => on.wants(one))) {
      const dir = mkdtempSync(join(tmpdir(), 'seq-isolation-'));
      await measure(on, name, part, dir).finally(() => rmSync(dir, { recursive: true, force: true }));
    }
  },
};
