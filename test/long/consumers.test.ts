// 1,000 live consumers on a real leader, at 20 items a second. It
// prints the submit latency without and with the consumers, and the leader's resident memory.
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { startLab } from '../support/lab.js';
import { until } from '../support/patience.js';
import { scaled } from '../support/scale.js';

const CONSUMERS = 1000;
const ITEMS_PER_SECOND = 20;
const ITEMS = ITEMS_PER_SECOND * scaled(30, 2);

/** Counts the items, and notes whether each is the next one. */
function consume(url: string): Promise<{ count: number; isInOrder: boolean }> {
  return new Promise((resolve, reject) => {
    const request = get(url, { agent: false, headers: { accept: 'text/event-stream' } }, (response) => {
      const seen = { count: 0, isInOrder: true };
      let rest = '';
      response.setEncoding('utf8').on('error', () => undefined);
      response.on('data', (text: string) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        for (const line of lines)
          if (line.startsWith('data:')) seen.isInOrder &&= line.includes(`"key":"with-${seen.count++}"`);
      });
      resolve(seen);
    }).on('error', reject);
    onTestFinished(() => void request.destroy());
  });
}

test(
  'consumers: 1,000 each get every item once, the term goes on, and memory grows by at most 150 MB',
  { timeout: 1_800_000 },
  async () => {
    const cluster = await startLab({ nodes: 3, sequencers: 1, eager: true });
    onTestFinished(() => cluster.close());
    await cluster.waitForLeader();
    const url = cluster.url('seq-a');
    const { pid } = (await (await fetch(`${url}/livez`)).json()) as { pid: number };
    const rssMb = (field: string) =>
      Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) * 0.001024;
    const client = new SequencerClient({ urls: [url] });
    onTestFinished(() => client.close());
    const submit = async (name: string, count: number) => {
      const startedAt = performance.now();
      const calls = [];
      for (let at = 0; at < count; at++) {
        await delay(startedAt + (1000 * at) / ITEMS_PER_SECOND - performance.now());
        const sentAt = performance.now();
        calls.push(
          client
            .submit([{ key: `${name}-${at}`, data: 'x'.repeat(100) }])
            .then(([receipt]) => ({ ...receipt!, ms: performance.now() - sentAt })),
        );
      }
      const receipts = await Promise.all(calls);
      const times = receipts.map(({ ms }) => ms).sort((a, b) => a - b);
      const [median, p99] = [0.5, 0.99].map((share) => times[Math.floor(share * count)]!.toFixed(1));
      console.log(
        `${name} consumers: submit latency median ${median} ms, p99 ${p99} ms; peak RSS ${rssMb('VmHWM').toFixed(0)} MB`,
      );
      return receipts;
    };
    const last = (await submit('without', 10 * ITEMS_PER_SECOND)).at(-1)!;
    const beforeMb = rssMb('VmRSS');
    const consumers: Awaited<ReturnType<typeof consume>>[] = [];
    for (let at = 0; at < CONSUMERS; at++) consumers.push(await consume(`${url}/v1/items?from=${last.height + 1}`));
    const receipts = await submit('with', ITEMS);
    await until('the last item everywhere', () =>
      consumers.every(({ count, isInOrder }) => count >= ITEMS || !isInOrder),
    );
    expect(consumers.filter(({ count, isInOrder }) => count !== ITEMS || !isInOrder)).toEqual([]);
    expect(receipts.at(-1)!.epoch).toBe(last.epoch);
    expect(rssMb('VmHWM') - beforeMb).toBeLessThan(150);
  },
);
