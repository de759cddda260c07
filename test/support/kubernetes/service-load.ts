// A client that submits keyed items to the ready pods, as it would through the Service, and checks its receipts.
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { keysOf } from '../../../src/core/format/chain/items.js';
import { eventually, until } from '../patience.js';

const PACE_MS = 100;

export class ServiceLoad {
  private readonly receipts: { key: string; height: number; index: number }[] = [];
  private state: 'running' | 'finishing' | 'stopped' = 'stopped';

  /** `urls` are those of the lane's routes on the ready pods. */
  constructor(
    private readonly urls: () => string[],
    private readonly token: () => string,
  ) {}

  start(): void {
    this.state = 'running';
    void this.submitAll();
  }

  abort(): void {
    this.state = 'stopped';
  }

  /** Stops after the next receipt. Every ready pod must have exactly the acknowledged items, at their positions. */
  async stopAndCheck(): Promise<number> {
    this.state = 'finishing';
    await until('one more receipt', () => this.state === 'stopped');
    await eventually(async () => {
      expect(this.urls()).not.toEqual([]);
      for (const url of this.urls()) {
        const lines = (await this.call(`${url}/blocks?from=1&to=${this.receipts.at(-1)!.height}`)).trim().split('\n');
        const found = lines
          .map((line) => JSON.parse(line) as { height: number; data: string })
          .flatMap(({ height, data }) =>
            keysOf(Buffer.from(data, 'base64')).map(({ key, index }) => ({ key, height, index })),
          );
        expect(found).toEqual(this.receipts);
      }
    });
    return this.receipts.length;
  }

  private async submitAll(): Promise<void> {
    for (let attempt = 0; this.state !== 'stopped'; attempt++) {
      await delay(PACE_MS);
      const key = `item-${this.receipts.length}`;
      const urls = this.urls();
      const reply =
        urls.length === 0 ? '' : await this.call(`${urls[attempt % urls.length]}/submit`, key).catch(() => '');
      if (reply === '') continue;
      const { height, index } = JSON.parse(reply) as { height: number; index: number };
      this.receipts.push({ key, height, index });
      if (this.state === 'finishing') this.state = 'stopped';
    }
  }

  private async call(url: string, key?: string): Promise<string> {
    const headers = { authorization: `Bearer ${this.token()}`, ...(key && { 'idempotency-key': key }) };
    const response = await fetch(url, {
      headers,
      ...(key && { method: 'POST', body: key }),
      signal: AbortSignal.timeout(10_000),
    });
    const text = await response.text();
    if (response.status !== 200) throw new Error(`${url}: ${response.status} ${text}`);
    return text;
  }
}
