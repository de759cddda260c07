// Compares two versions of a block: their headers, their items, and the data of a producer.
import { asBuffer } from '../format/chain/items.js';
import { trimCommonEnds, type DiffBudget } from './align.js';
import { diffContent, previewOf } from './content-diff.js';
import { identityOf, type Payload, type PayloadItem } from './payload.js';
import type { BlockDifference, BlockListing, ItemChange, PayloadDifference, VersionHeader } from './types.js';

export interface DiffOptions extends DiffBudget {
  /** False: the result says which items differ, but has none of their bytes. */
  withData: boolean;
}

const MAX_LISTED_ITEMS = 1000;
/** For all items of a version together. Each listed item still gets one. */
const MAX_CHANGES = 1000;

/** The line of each version shows its hash, its writer and its size. */
const HEADER_FIELDS = ['height', 'parent', 'timestamp'] as const;

export function diffHeaders(base: VersionHeader, other: VersionHeader, isCopy: boolean): BlockDifference['header'] {
  // A damaged hash may differ only after the digits that are shown.
  return [...HEADER_FIELDS, ...(isCopy ? (['hash'] as const) : [])]
    .filter((field) => base[field] !== other[field])
    .map((field) => ({ field, base: String(base[field] ?? ''), other: String(other[field] ?? '') }));
}

export function diffPayloads(base: Payload, other: Payload, options: DiffOptions): PayloadDifference {
  const hasItems = base.items !== null && other.items !== null;
  const [baseData, otherData] = hasItems ? [base.data, other.data] : [base.bytes, other.bytes];
  const isDataChanged = !asBuffer(baseData).equals(otherData);
  const data = isDataChanged && options.withData ? diffContent(baseData, otherData, MAX_CHANGES, options) : undefined;
  const items = hasItems ? diffItems(base.items!, other.items!, options) : diffItems([], [], options);
  return { ...items, isDataChanged, data, flippedBit: findFlippedBit(base.bytes, other.bytes) };
}

export function listPayload({ items, data }: Payload): BlockListing {
  return {
    items: (items ?? [])
      .slice(0, MAX_LISTED_ITEMS)
      .map((item) => ({ index: item.index, key: item.key, preview: previewOfItem(item) })),
    data: data.length === 0 ? undefined : previewOf(data),
  };
}

type ItemPair = [base: PayloadItem | undefined, other: PayloadItem | undefined];

function diffItems(
  base: readonly PayloadItem[],
  other: readonly PayloadItem[],
  options: DiffOptions,
): Pick<PayloadDifference, 'counts' | 'isReordered' | 'items'> {
  const partners = matchItems(base, other);
  const matched = other.flatMap((item) => partners.get(item) ?? []);
  const isMatched = new Set(matched);
  const pairs = [
    ...base.filter((item) => !isMatched.has(item)).map((item): ItemPair => [item, undefined]),
    ...other
      .filter((item) => partners.get(item)?.digest !== item.digest)
      .map((item): ItemPair => [partners.get(item), item]),
  ].sort((a, b) => (a[1] ?? a[0])!.index - (b[1] ?? b[0])!.index);
  const removed = base.length - matched.length;
  const added = other.length - matched.length;
  const changed = pairs.length - removed - added;
  let changesLeft = MAX_CHANGES;
  const items = pairs.slice(0, MAX_LISTED_ITEMS).map((pair) => {
    const change = describePair(pair, Math.max(1, changesLeft), options);
    changesLeft -= change.content?.changes.length ?? 0;
    return change;
  });
  return {
    counts: { removed, added, changed, same: matched.length - changed },
    isReordered: matched.some((item, at) => at > 0 && item.index < matched[at - 1]!.index),
    items,
  };
}

/** By item of `other`: the equal item of `base`, or else the one with its key, or else the keyless one in its place. */
function matchItems(base: readonly PayloadItem[], other: readonly PayloadItem[]): Map<PayloadItem, PayloadItem> {
  const partners = new Map<PayloadItem, PayloadItem>();
  const free = new Set(base);
  for (const groupOf of [identityOf, ({ key, index }: PayloadItem) => key ?? index]) {
    const groups = Map.groupBy([...free].reverse(), (item) => groupOf(item));
    for (const item of other) {
      const partner = partners.has(item) ? undefined : groups.get(groupOf(item))?.pop();
      if (partner === undefined) continue;
      partners.set(item, partner);
      free.delete(partner);
    }
  }
  return partners;
}

function describePair([base, other]: ItemPair, maxChanges: number, options: DiffOptions): ItemChange {
  const item = (other ?? base)!;
  const position = { key: item.key, baseIndex: base?.index ?? null, otherIndex: other?.index ?? null };
  if (base === undefined || other === undefined)
    return {
      kind: base ? 'removed' : 'added',
      ...position,
      preview: options.withData ? previewOfItem(item) : undefined,
    };
  const content =
    options.withData && base.data && other.data ? diffContent(base.data, other.data, maxChanges, options) : undefined;
  return { kind: 'changed', ...position, content };
}

function previewOfItem({ data, digest }: PayloadItem): string {
  return data === undefined ? `sha256 ${digest.slice(0, 16)}` : previewOf(data);
}

function findFlippedBit(base: Uint8Array, other: Uint8Array): PayloadDifference['flippedBit'] {
  if (base.length !== other.length) return undefined;
  const { baseFrom: offset, baseTo } = trimCommonEnds(base, other);
  const bit = baseTo === offset + 1 ? Math.log2(base[offset]! ^ other[offset]!) : NaN;
  return Number.isInteger(bit) ? { offset, bit } : undefined;
}
