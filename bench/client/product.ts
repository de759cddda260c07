// What the bench asks of each product. All of it goes through the product's own client library for Node, with the same
// bytes and a new UUID as the key of every item.
import { randomUUID } from 'node:crypto';
import type { Measuring } from '../harness/words.js';
import type { Client, LoadSide } from '../support/load.js';

export const DATA = Buffer.from('an item of two hundred bytes '.repeat(7).slice(0, 200));

export const nextKey = (): string => randomUUID();

/** `count` new items, each made when it is needed. */
export function* newItems(count: number, key = nextKey, data: Buffer = DATA): Generator<{ key: string; data: Buffer }> {
  for (let at = 0; at < count; at += 1) yield { key: key(), data };
}

/** The keys in a full de-duplication window. The full form uses the default of `--dedup-items`. */
const windowKeys = (on: Measuring): number => on.pick(1_000_000, 20_000);

/** Gives each product that de-duplicates a window of keys, as it has after a while in production. */
export async function fillWindows(on: Measuring, products: readonly Product[]): Promise<void> {
  on.say(`putting in ${windowKeys(on).toLocaleString('en-US')} keys`);
  await Promise.all(products.map(async (product) => product.fill?.(windowKeys(on))));
}

export interface Product {
  name: string;
  /** One caller. Each of its calls submits this many items, and resolves when all are acknowledged. */
  caller(items: number): () => Promise<unknown>;
  /** Puts this many items in, as fast as it can. Absent if the product has no de-duplication window. */
  fill?(items: number): Promise<void>;
  stop(): Promise<void>;
}

/** A product whose callers can also have a client each. */
export interface Connectable extends Product {
  /**
   * Returns callers of single items. Each has its own client object and its own connection to its leader. They take
   * the product's lanes or streams in turn. With `spread`, they also take its servers in turn, whoever leads.
   */
  connect(callers: number, placement?: 'spread'): Promise<Client[]>;
}

export async function using<P extends Pick<Product, 'stop'>, T>(
  starting: Promise<P>,
  work: (product: P) => Promise<T>,
): Promise<T> {
  const product = await starting;
  try {
    return await work(product);
  } finally {
    await product.stop();
  }
}

/** Callers that share the product's client. Each call has this many items. */
export function sharingSide(product: Product, callers: number, items = 1): LoadSide {
  const clients = Array.from({ length: callers }, () => {
    const call = product.caller(items);
    return { send: () => call().then(() => items), close: () => {} };
  });
  return { name: product.name, clients };
}

export const WARM_CALLS = 5000;
const warm = new WeakSet<Product>();

/**
 * V8 optimises a function only after thousands of calls. So every side gets the same number of them first: in the same
 * time, the slower side would stay colder.
 */
export async function warmUp(product: Product): Promise<void> {
  if (warm.has(product)) return;
  warm.add(product);
  const call = product.caller(1);
  for (let at = 0; at < WARM_CALLS; at += 1) await call();
}

/** A product that is also read in order. */
export interface Log extends Product {
  submit(key: string, data: Buffer): Promise<unknown>;
  fill(items: number): Promise<void>;
  /**
   * Resolves once it reads, on a connection of its own. `onItem` gets each item's key and bytes until it returns true.
   * Then `done` resolves.
   */
  read(from: 'start' | 'now', onItem: (key: string, data: Uint8Array) => boolean): Promise<{ done: Promise<void> }>;
}
