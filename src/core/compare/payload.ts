// The payload of a block as items and data, which is the form in which versions are compared.
import { decodeBlockData, itemCountOf, itemDigest } from '../format/chain/items.js';

export interface PayloadItem {
  index: number;
  key: string | undefined;
  digest: string;
  /** Undefined in the block of a producer, which keeps only the digest. */
  data: Uint8Array | undefined;
}

export interface Payload {
  /** Null if the bytes are in no format of `seq`, or hold more items than `MAX_ITEMS`. */
  items: PayloadItem[] | null;
  /** What a producer returned. Without `items`, it is all the bytes. */
  data: Uint8Array;
  bytes: Uint8Array;
}

/** A block may hold millions of tiny items, which as objects would take gigabytes. */
const MAX_ITEMS = 200_000;

export function opaquePayload(bytes: Uint8Array): Payload {
  return { items: null, data: bytes, bytes };
}

export function decodePayload(bytes: Uint8Array): Payload {
  if (itemCountOf(bytes) > MAX_ITEMS) return opaquePayload(bytes);
  const content = decodeBlockData(bytes);
  if (content.format === 'malformed') return opaquePayload(bytes);
  if (content.format === 'exec') {
    const taken = content.taken.map(({ key, digest }, index) => ({ index, key, digest, data: undefined }));
    return { items: taken, data: content.data, bytes };
  }
  const items = content.items.map(({ key, data }, index) => ({ index, key, digest: itemDigest(data), data }));
  return { items, data: new Uint8Array(), bytes };
}

/** Equal for two items that have the same key, or none, and the same bytes. */
export function identityOf({ key = '', digest }: Pick<PayloadItem, 'key' | 'digest'>): string {
  return digest + key;
}
