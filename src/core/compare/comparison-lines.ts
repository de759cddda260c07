// A comparison as lines of text for a given width: the versions, their differences, and the fates of their items. Pure.
import { formatCount, formatHeightRange } from '../inspect/view/text/words.js';
import { listed, shortHash } from '../protocol/describe.js';
import { formatSize } from '../text/units.js';
import { differenceRows, itemName, listingRows } from './difference-rows.js';
import { firstEpochOf } from './holders.js';
import { BLANK, row, wrapRow, type ComparisonLine, type Row } from './rows.js';
import type { BlockVersion, HeightComparison, Holder, ItemFate, ItemFates } from './types.js';

export type { ComparisonLine };

export interface ComparisonStyle {
  width: number;
  /** The maximum number of entries in each list. */
  maxItems?: number;
  /** Each difference is one sentence. */
  isSummary?: boolean;
}

const STATE_NAMES: Record<BlockVersion['state'], string> = {
  committed: 'committed',
  uncommitted: 'not committed',
  undecided: 'undecided',
  damaged: 'damaged',
};

const PLACE_NOTES: Record<Holder['place'], string> = {
  stream: '',
  store: '',
  superseded: 'superseded',
  'set-aside': 'set aside',
};

/** The fates that need attention come first. */
const FATE_NAMES: Record<ItemFate['fate'], string> = {
  absent: 'not in the chain',
  'key-reused': 'with a reused key',
  unknown: 'unknown',
  undecided: 'undecided',
  committed: 'committed',
};

/** Every line is printable, and at most `width` cells wide. */
export function comparisonLines(
  comparison: HeightComparison,
  { width, maxItems = 10, isSummary = false }: ComparisonStyle,
): ComparisonLine[] {
  const { versions, unread } = comparison;
  const sections = versions.flatMap((version) => [
    version.content ? listingRows(version.content, version.itemCount ?? 0, maxItems) : [],
    differenceRows(version, maxItems).slice(0, isSummary ? 1 : undefined),
    fateRows(version, versions, maxItems),
  ]);
  return [
    row('heading', headline(comparison)),
    ...versions.map(versionRow),
    ...unread.map(({ source, why }) => row('warning', `${source} (${why})`, 'Not read: ')),
    ...sections.flatMap((rows) => (rows.length === 0 || isSummary ? rows : [BLANK, ...rows])),
  ].flatMap((one) => wrapRow(one, width));
}

function headline({ height, versions, committed }: HeightComparison): string {
  if (versions.length === 0) return `No copy of block ${height} was found.`;
  const count = `Block ${height} has ${formatCount(versions.length, 'version')}.`;
  if (committed !== null) return `${count} ${committed} is committed.`;
  if (versions.some(({ state }) => state === 'uncommitted'))
    return `${count} Another one is committed, but no intact copy of it was found.`;
  if (versions.every(({ state }) => state === 'damaged')) return `${count} No intact copy was found.`;
  if (versions.length === 1) return `${count} It is not known to be committed.`;
  return `${count} None is known to be committed, and their order implies no preference.`;
}

function versionRow({ name, state, hash, writer, size, itemCount, holders, data }: BlockVersion): Row {
  const epoch = firstEpochOf(holders);
  const inStream = new Set(holders.filter(({ place }) => place === 'stream').map((holder) => holder.name));
  const named = holders.filter((holder) => holder.place !== 'set-aside' || !inStream.has(holder.name));
  const facts = [
    `${STATE_NAMES[state]}, hash ${shortHash(hash) || 'missing'}`,
    epoch === null ? '' : `epoch ${epoch}${writer === '' ? '' : ` by ${writer}`}`,
    itemCount === null ? '' : formatCount(itemCount, 'item'),
    formatSize(size) + (data === undefined ? ' (the payload is not available)' : ''),
    `on ${named.map(holderText).join(', ')}`,
  ];
  return row(state === 'committed' ? 'plain' : 'warning', facts.filter(Boolean).join(', '), `${name}  `);
}

function holderText({ name, place, note }: Holder): string {
  const notes = [PLACE_NOTES[place], note].filter(Boolean);
  return notes.length === 0 ? name : `${name} (${notes.join('; ')})`;
}

function fateRows(version: BlockVersion, all: readonly BlockVersion[], maxItems: number): Row[] {
  const { name, fates, acknowledged, copyOf, data } = version;
  if (copyOf !== undefined) {
    const isCommitted = all.some((one) => one.name === copyOf && one.state === 'committed');
    const effect = isCommitted ? ` No item is lost, because ${copyOf} is intact and committed.` : '';
    return [row('plain', `${name} is a damaged copy of ${copyOf}.${effect}`)];
  }
  if (acknowledged === undefined && fates === undefined) return [];
  const answers = { yes: 'was acknowledged', no: 'was never acknowledged', unknown: 'may have been acknowledged' };
  const why = data === undefined ? 'its payload is not available' : 'they could not be listed';
  return [
    ...(fates
      ? itemFateRows(name, fates, maxItems)
      : [row('warning', `The fate of the items of ${name} is unknown, because ${why}.`)]),
    ...(acknowledged ? [row('plain', `${name} ${answers[acknowledged.answer]}: ${acknowledged.why}.`)] : []),
    ...(fates?.counts.absent
      ? [row('plain', 'Send a missing item again only under the same key, which prevents a duplicate.')]
      : []),
  ];
}

function itemFateRows(name: string, { items, counts, searched }: ItemFates, maxItems: number): Row[] {
  if (items.length === 0) return [row('heading', `${name} holds no submitted items.`)];
  const order = Object.keys(FATE_NAMES) as ItemFate['fate'][];
  const totals = order.filter((fate) => counts[fate] > 0).map((fate) => `${counts[fate]} ${FATE_NAMES[fate]}`);
  const range = searched ? ` (searched ${formatHeightRange('block', searched.heightFrom, searched.heightTo)})` : '';
  const sorted = items.length <= maxItems ? items : order.flatMap((fate) => items.filter((one) => one.fate === fate));
  return [
    row('heading', `Items of ${name}${range}:${items.length > maxItems ? ` ${listed(totals)}` : ''}`),
    ...sorted
      .slice(0, maxItems)
      .map((item) =>
        row(
          item.fate === 'committed' ? 'plain' : 'warning',
          `${itemName(item.index, item.key)}: ${fateText(item, searched)}`,
          '  ',
        ),
      ),
    ...(items.length > maxItems ? [row('dim', `… and ${items.length - maxItems} more`, '  ')] : []),
  ];
}

function fateText({ fate, position, why }: ItemFate, searched: ItemFates['searched']): string {
  const at = position && `at height ${position.height}, index ${position.index}`;
  if (fate === 'committed') return `committed ${at}`;
  if (fate === 'key-reused') return `other content has this key ${at}`;
  if (fate === 'absent') return `not in the chain${searched ? ` up to height ${searched.heightTo}` : ''}`;
  return `${fate}; ${why}`;
}
