// The difference between two versions of a block as rows, in the manner of `git diff`. Pure.
import { formatCount } from '../inspect/view/text/words.js';
import { row, type Row } from './rows.js';
import type {
  BlockDifference,
  BlockListing,
  BlockVersion,
  ContentChange,
  ContentDifference,
  ItemChange,
  PayloadDifference,
} from './types.js';

export function itemName(index: number, key: string | undefined): string {
  return `item ${index} (${key === undefined ? 'no key' : `key ${key}`})`;
}

export function listingRows({ items, data }: BlockListing, itemCount: number, maxItems: number): Row[] {
  const shown = items.slice(0, maxItems);
  return [
    ...shown.map(({ index, key, preview }) => row('plain', `${itemName(index, key)}: ${preview}`, '  ')),
    ...(itemCount > shown.length ? [row('dim', `… and ${itemCount - shown.length} more`, '  ')] : []),
    ...(data === undefined ? [] : [row('plain', `data: ${data}`, '  ')]),
  ];
}

export function differenceRows({ name, state, difference }: BlockVersion, maxItems: number): Row[] {
  if (difference === undefined) return [];
  const { base, header, payload } = difference;
  const summary = payload ? summarize(payload, base, name, state === 'damaged') : 'the payloads cannot be compared';
  return [
    row('heading', `Difference between ${base} (-) and ${name} (+): ${summary}`),
    ...header.map((field) => headerRow(field, base, name)),
    ...(payload ? payloadRows(payload, maxItems) : []),
  ];
}

function summarize(payload: PayloadDifference, base: string, other: string, isDamaged: boolean): string {
  const { counts, isReordered, isDataChanged, flippedBit } = payload;
  const ofItems = [
    [counts.removed, `only in ${base}`],
    [counts.added, `only in ${other}`],
    [counts.changed, 'changed'],
    [counts.same, 'equal'],
  ] as const;
  if (!isDataChanged && !isReordered && counts.removed + counts.added + counts.changed === 0)
    return 'the payloads are equal';
  return [
    // Two valid amounts, such as 130 and 134, may differ in one bit by chance.
    ...(flippedBit && isDamaged
      ? [`one flipped bit (bit ${flippedBit.bit} of byte ${flippedBit.offset} of the payload)`]
      : []),
    ...ofItems
      .filter(([count]) => count > 0)
      .map(([count, what], at) => `${at === 0 ? formatCount(count, 'item') : count} ${what}`),
    ...(isReordered ? ['the common items are in another order'] : []),
    ...(isDataChanged ? ['the data differs'] : []),
  ].join(', ');
}

function headerRow(
  { field, base, other }: BlockDifference['header'][number],
  baseName: string,
  otherName: string,
): Row {
  const show = (value: string): string =>
    value === '' ? '(unreadable)' : (field === 'timestamp' && new Date(Number(value)).toJSON()) || value;
  return row('plain', `${field} ${show(base)} in ${baseName}, ${show(other)} in ${otherName}`, '@ ');
}

function payloadRows({ items, counts, data }: PayloadDifference, maxItems: number): Row[] {
  const rows: Row[] = [];
  let shownItems = 0;
  for (let left = maxItems; left > 0 && shownItems < items.length; shownItems += 1) {
    const item = items[shownItems]!;
    rows.push(...itemRows(item, left));
    left -= item.content?.changes.length ?? 1;
  }
  const hidden = counts.removed + counts.added + counts.changed - shownItems;
  if (hidden > 0) rows.push(row('dim', `… and ${hidden} more`, '  '));
  return data ? [...rows, ...contentRows('data', data, maxItems)] : rows;
}

function itemRows({ kind, key, baseIndex, otherIndex, preview, content }: ItemChange, maxChanges: number): Row[] {
  const name = itemName((otherIndex ?? baseIndex)!, key);
  if (kind !== 'changed')
    return [row(kind, preview === undefined ? name : `${name}: ${preview}`, kind === 'added' ? '+ ' : '- ')];
  return content ? contentRows(name, content, maxChanges) : [row('plain', `${name} has other content`, '@ ')];
}

function contentRows(subject: string, { changes, hasMore }: ContentDifference, maxChanges: number): Row[] {
  const hidden = Math.max(0, changes.length - maxChanges);
  const more = hasMore ? `… and over ${hidden} more changes` : `… and ${formatCount(hidden, 'more change')}`;
  return [
    ...changes.slice(0, maxChanges).flatMap((change) => changeRows(subject, change)),
    ...(hasMore || hidden > 0
      ? [row('dim', `${hasMore && hidden === 0 ? '… and more changes' : more} in ${subject}`, '  ')]
      : []),
  ];
}

function changeRows(subject: string, change: ContentChange): Row[] {
  const { kind, path, line, offset, base, other, baseLength = 0, otherLength } = change;
  const unit = kind === 'bytes' ? 'byte' : 'character';
  const extent = `${formatCount(baseLength, unit)}${baseLength === otherLength ? '' : ` against ${otherLength}`}`;
  const location = [subject, path, line && `line ${line}`, offset !== undefined && `offset ${offset} (${extent})`];
  return [
    row('plain', location.filter(Boolean).join(', '), '@ '),
    ...(base === null ? [] : [row('removed', valueText(base, change), '- ')]),
    ...(other === null ? [] : [row('added', valueText(other, change), '+ ')]),
  ];
}

function valueText(value: string, { kind, offset, before = '', after = '' }: ContentChange): string {
  if (kind === 'bytes') return [spaced(before), `[${spaced(value)}]`, spaced(after)].join(' ').trim();
  if (offset !== undefined) return `${before}[${value}]${after}`;
  // Quotes show an empty line, and spaces at the end of one.
  return /(^| )$/.test(value) ? `"${value}"` : value;
}

function spaced(hex: string): string {
  return hex.replace(/..(?!$)/g, '$& ');
}
