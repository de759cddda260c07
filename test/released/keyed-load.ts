// Clients that submit keyed items all the time to whichever sequencer answers, and the check of their receipts.
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { decodeBlockData } from '../../src/core/format/chain/items.js';
import { eventually } from '../support/patience.js';
import { answerOf, ndjson, routesOf, type Receipt } from './stage.js';

const KEY_PREFIX = 'client-';

export class KeyedLoad {
  private readonly receipts = new Map<string, Receipt>();
  private running = true;
  private readonly clients: Promise<void>[];

  /** `lane` is null for a sequencer of one lane. */
  constructor(
    private readonly addresses: () => string[],
    private readonly lane: string | null,
  ) {
    this.clients = [0, 1, 2].map((client) => this.submitAll(client));
  }

  /** Waits for some more receipts. */
  async goesOn(): Promise<void> {
    const goal = this.receipts.size + 10;
    await eventually(() => expect(this.receipts.size).toBeGreaterThan(goal));
  }

  /** Every item is in the chain once, where its receipt says, and a repeat gets that receipt. */
  async stopAndCheck(): Promise<void> {
    this.running = false;
    await Promise.all(this.clients);
    const to = [...this.receipts.values()].reduce((highest, { height }) => Math.max(highest, height), 0);
    const places = [...this.receipts].map(([key, { height, index }]) => `${key} ${height}.${index}`).sort();
    for (const address of this.addresses()) {
      const routes = routesOf(address, this.lane);
      await answerOf(`${routes}/blocks/${to}`);
      const blocks = ndjson<{ height: number; data: string }>(await answerOf(`${routes}/blocks?from=1&to=${to}`));
      const found = blocks.flatMap(({ height, data }) => {
        const content = decodeBlockData(Buffer.from(data, 'base64'));
        return content.format === 'items' ? content.items.map(({ key }, index) => `${key} ${height}.${index}`) : [];
      });
      expect(found.filter((place) => place.startsWith(KEY_PREFIX)).sort()).toEqual(places);
    }
    const [key, { height, index }] = [...this.receipts][0]!;
    expect(await this.submit(key, 0)).toMatchObject({ height, index });
  }

  private async submitAll(client: number): Promise<void> {
    for (let count = 0; this.running; count++) {
      const key = `${KEY_PREFIX}${client}-${count}`;
      this.receipts.set(key, await this.submit(key, client));
      await pause(30);
    }
  }

  private async submit(key: string, first: number): Promise<Receipt> {
    for (let attempt = first; ; attempt++) {
      const addresses = this.addresses();
      const url = `${routesOf(addresses[attempt % addresses.length] ?? '', this.lane)}/submit`;
      const request = { method: 'POST', body: key, headers: { 'idempotency-key': key } };
      const receipt = await fetch(url, { ...request, signal: AbortSignal.timeout(10_000) })
        .then(async (response) => (response.status === 200 ? ((await response.json()) as Receipt) : response.text()))
        .catch(() => '');
      if (typeof receipt !== 'string') return receipt;
      await pause(10, undefined, { ref: false });
    }
  }
}
