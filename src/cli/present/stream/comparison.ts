// Adds the comparison of a height to the result of `seq stream inspect`, and selects the payload for --raw. Pure.
import { isDeepStrictEqual } from 'node:util';
import { comparisonLines } from '../../../core/compare/comparison-lines.js';
import type { BlockVersion, HeightComparison, Holder } from '../../../core/compare/types.js';
import { SeqError } from '../../../core/errors/errors.js';
import { searchForKey } from '../../../core/errors/remedies.js';
import { seq, type NextStep } from '../../../core/errors/steps.js';
import { allKeys } from '../all-keys.js';
import type { Display, ResultOf } from '../result.js';

interface ComparisonDisplay {
  format: string;
  width: number;
  /** --quiet or --fields. */
  hasOnlyRows: boolean;
}

const MAX_WIDE_ITEMS = 1000;
const MAX_SUMMARY_ITEMS = 5;
/** A pipe gets long lines unbroken, so that `grep` finds a value. */
const PLAIN_WIDTH = 100_000;
const MIN_HASH_DIGITS = 4;

export function withComparison<Shown extends ResultOf<'stream.inspect' | 'fuel.inspect'>>(
  result: Shown,
  comparison: HeightComparison,
  display: ComparisonDisplay,
): Shown {
  const { format } = display;
  const steps = (result.next ?? []).filter((step) => !isDeepStrictEqual(step, inspectStep(comparison.height)));
  const next = [...steps, ...searchSteps(comparison)];
  const printed = allKeys(comparison);
  const shown: Shown = {
    ...result,
    verdict: withStoreMismatch(result.verdict, comparison),
    data: { ...result.data, next, comparison: printed },
    items: result.items?.map((row) => ({ ...row, comparison: printed })),
    next,
  };
  if (!hasText(display)) return { ...shown, text: undefined };
  const style = { width: widthOf(display), ...(format !== 'table' && { maxItems: MAX_WIDE_ITEMS }) };
  const lines = comparisonLines(comparison, style);
  const hint = lines.some(({ tone }) => tone === 'dim') ? [MORE_HINTS[format === 'table' ? 'table' : 'wide']] : [];
  const text = [...lines.map((line) => line.text), ...hint].join('\n');
  if (format !== 'table') return { ...shown, text, asIs: true };
  // The comparison names every holder. The matrix and the further remedies would push it off a small screen.
  return {
    ...shown,
    text,
    asIs: true,
    facts: [],
    tables: [],
    next: [...steps.slice(0, 1), ...searchSteps(comparison)],
  };
}

/** The verdict on the nodes knows nothing of the stores. */
function withStoreMismatch(verdict: Display['verdict'], { height, versions }: HeightComparison): Display['verdict'] {
  const isStore = ({ place }: Holder): boolean => place === 'store';
  const rivals = versions.filter(
    ({ state }) => state === 'uncommitted' || (state === 'undecided' && versions.length > 1),
  );
  const store = rivals.flatMap(({ holders }) => holders).find(isStore);
  if (store === undefined || verdict?.verdict !== 'OK') return verdict;
  return {
    verdict: 'WARN',
    reasonCode: 'CHAIN_MISMATCH',
    reason: `${store.name} holds another block at height ${height}`,
  };
}

/** For the plan of a repair. */
export function withSummaries<Shown extends ResultOf<'repair' | 'repair.plan'>>(
  result: Shown,
  comparisons: HeightComparison[],
  display: ComparisonDisplay,
): Shown {
  return {
    ...result,
    data: { ...result.data, comparisons: allKeys(comparisons) },
    next: [...(result.next ?? []), ...comparisons.map(({ height }) => inspectStep(height))],
    ...(hasText(display) && { text: summaryText(comparisons, widthOf(display)), asIs: true }),
  };
}

export function summaryText(comparisons: readonly HeightComparison[], width = PLAIN_WIDTH): string {
  const style = { width, maxItems: MAX_SUMMARY_ITEMS, isSummary: true };
  return comparisons
    .map((one) =>
      comparisonLines(one, style)
        .map(({ text }) => text)
        .join('\n'),
    )
    .join('\n\n');
}

function hasText({ format, hasOnlyRows }: ComparisonDisplay): boolean {
  return !hasOnlyRows && ['table', 'wide', 'plain'].includes(format);
}

function widthOf({ format, width }: ComparisonDisplay): number {
  return format === 'plain' ? PLAIN_WIDTH : width;
}

const MORE_HINTS = {
  table: '(-o wide shows more, and --raw LETTER writes a complete payload)',
  wide: '(-o json has the fate of every item, and --raw LETTER writes a complete payload)',
};

function inspectStep(height: number): NextStep {
  return seq('stream inspect', { height, data: true });
}

function searchSteps({ versions }: HeightComparison): NextStep[] {
  const item = versions
    .flatMap(({ state, fates }) => (state === 'damaged' ? [] : (fates?.items ?? [])))
    .find(({ fate, key }) => fate === 'unknown' && key !== undefined);
  return item ? [searchForKey(item.key!)] : [];
}

/** `choice` is the letter of a version, or the beginning of its hash. */
export function payloadOf({ height, versions }: HeightComparison, choice: string): Uint8Array {
  const isChosen = ({ name, hash }: BlockVersion): boolean =>
    name === choice.toUpperCase() || (choice.length >= MIN_HASH_DIGITS && hash.startsWith(choice.toLowerCase()));
  const [chosen, rival] = versions.filter(isChosen);
  if (chosen?.data !== undefined && rival === undefined) return chosen.data;
  const names = versions.map(({ name }) => name).join(', ');
  const [message, why] =
    chosen === undefined
      ? [`block ${height} has no such version`, names ? `its versions are ${names}` : 'no copy of the block was found']
      : rival
        ? [`both ${chosen.name} and ${rival.name} have that hash`, 'a damaged copy keeps its hash, so give a letter']
        : [`the payload of version ${chosen.name} is not available`, 'the entry or the bundle does not include it'];
  throw new SeqError({
    code: 'USAGE',
    message: `--raw: ${message}`,
    why,
    changed: 'nothing',
    next: [inspectStep(height)],
  });
}
