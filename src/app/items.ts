// The items of a message, as a program gets them.
import type { Item } from './types.js';

export interface EncodedItem {
  key?: string;
  /** In base64. */
  data: string;
}

export function decodeItem({ key, data }: EncodedItem): Item {
  const bytes = Buffer.from(data, 'base64');
  return { key, bytes, text: bytes.toString() };
}
