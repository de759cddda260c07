// Clients that submit keyed items all the time to whichever sequencer answers, and the check of their receipts.
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { decodeBlockData } from '../../src/core/format/chain/items.js';
import { eventually } from '../support/patience.js';
import { blocksOf } from './data.js';
import { ndjson, routesOf, type Receipt } from './stage.js';

const PREFIX = 'client-';
/** The last client sends batches, whose lines get their keys from the request's Idempotency-Key. */
const ITEMS_PER_REQUEST = [1, 1, 3];

interface KeyedRequest {
  key: string;
  items: string[];
}

/** `places` has one `ITEM HEIGHT.INDEX` for each item. */
type Acknowledged = KeyedRequest & { places: string[] };

export class KeyedLoad {
  /** For each client, its requests in the order in which it sent them. A client sends one at a time. */
  private readonly acknowledged: Acknowledged[][] = ITEMS_PER_REQUEST.map(() => []);
  private highest = 0;
  private isStopping = false;
  private hasTestEnded = false;
  private readonly clients: Promise<void>[];

  /** `lane` is null for the default lane. */
  constructor(
    private readonly addresses: () => string[],
    private readonly lane: string | null,
  ) {
    onTestFinished(() => void (this.hasTestEnded = this.isStopping = true));
    this.clients = ITEMS_PER_REQUEST.map((size, client) => this.submitAll(client, size));
  }

  /** Waits until every client has more receipts, and repeats its first and its last request from before this call. */
  async goesOn(): Promise<void> {
    for (const [client, count] of this.acknowledged.map(({ length }) => length).entries()) {
      const requests = this.acknowledged[client]!;
      await eventually(() => expect(requests.length).toBeGreaterThan(count + 3));
      for (const earlier of [requests[0]!, requests[Math.max(0, count - 1)]!])
        expect(await this.submit(earlier, client), `a repeat of ${earlier.key}`).toEqual(earlier.places);
    }
  }

  /** At every sequencer, the chain has each item once, where its receipt says, and in the order of its client. */
  async stopAndCheck(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.clients);
    for (const address of this.addresses()) {
      const found = await this.readPlaces(routesOf(address, this.lane));
      for (const [client, requests] of this.acknowledged.entries())
        expect(found.filter((place) => place.startsWith(`${PREFIX}${client}-`))).toEqual(
          requests.flatMap(({ places }) => places),
        );
    }
  }

  private async readPlaces(routes: string): Promise<string[]> {
    // An item that was doubled after the last receipt would be below this one.
    await this.submit({ key: 'end', items: ['end'] }, 0);
    const blocks = await eventually(async () => {
      const read = await blocksOf(routes, this.highest);
      expect(read).toHaveLength(this.highest);
      return read;
    });
    return blocks.flatMap(({ height, data }) => {
      const content = decodeBlockData(Buffer.from(data, 'base64'));
      if (content.format !== 'items') return [];
      return content.items.map((item, index) => `${Buffer.from(item.data).toString()} ${height}.${index}`);
    });
  }

  private async submitAll(client: number, size: number): Promise<void> {
    for (let count = 0; !this.isStopping; count++) {
      const key = `${PREFIX}${client}-${count}`;
      const request = { key, items: Array.from({ length: size }, (_, line) => `${key}-${line}`) };
      this.acknowledged[client]!.push({ ...request, places: await this.submit(request, client + count) });
      await pause(50);
    }
  }

  /** Tries the sequencers in turn until every item has a receipt. */
  private async submit({ key, items }: KeyedRequest, first: number): Promise<string[]> {
    const isBatch = items.length > 1;
    const headers = { 'idempotency-key': key, ...(isBatch && { 'content-type': 'application/x-ndjson' }) };
    const body = isBatch ? items.map((data) => `${JSON.stringify({ data })}\n`).join('') : items[0]!;
    for (let attempt = first; !this.hasTestEnded; attempt++) {
      const addresses = this.addresses();
      const url = `${routesOf(addresses[attempt % addresses.length] ?? '', this.lane)}/submit`;
      const receipts = await fetch(url, { method: 'POST', body, headers, signal: AbortSignal.timeout(10_000) })
        .then(async (response) => ndjson<Receipt>(await response.text()).filter(({ height }) => height > 0))
        .catch(() => []);
      if (receipts.length === items.length) {
        this.highest = Math.max(this.highest, ...receipts.map(({ height }) => height));
        return receipts.map(({ height, index }, line) => `${items[line]} ${height}.${index}`);
      }
      await pause(10);
    }
    return [];
  }
}
