// Compares two payloads in the terms of their content: paths for JSON, lines for text, and offsets for other bytes.
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../format/chain/items.js';
import { formatSize } from '../text/units.js';
import { alignSequences, alignUnits, type DiffBudget, type Hunk } from './align.js';
import { jsonDifferences } from './json-diff.js';
import type { ContentChange, ContentDifference } from './types.js';

/** A longer value is shown only around its differences. */
const MAX_WHOLE_CHARS = 72;
const MAX_VALUE_CHARS = 240;
const MAX_VALUE_BYTES = 32;
const CONTEXT_CHARS = 24;
const CONTEXT_BYTES = 6;
const PREVIEW_CHARS = 120;
/** Text with more lines is compared by offset, because a line takes far more memory than its bytes. */
const MAX_LINES = 500_000;
// eslint-disable-next-line no-control-regex
const BINARY = /[\u0000-\u0008\u000e-\u001a\u001c-\u001f]/;

type Location = Pick<ContentChange, 'kind' | 'path' | 'line'>;

/** The payloads must differ. */
export function diffContent(
  base: Uint8Array,
  other: Uint8Array,
  maxChanges: number,
  budget: DiffBudget,
): ContentDifference {
  const changes = contentChanges(asBuffer(base), asBuffer(other), budget)
    .take(maxChanges + 1)
    .toArray();
  return { changes: changes.slice(0, maxChanges), hasMore: changes.length > maxChanges };
}

/** The beginning of a payload, as text or else as hex. */
export function previewOf(data: Uint8Array): string {
  const bytes = asBuffer(data);
  const start = bytes.toString('utf8', 0, 4 * PREVIEW_CHARS);
  const isText = isUtf8(bytes) && !BINARY.test(start);
  const preview = isText ? cut(start, PREVIEW_CHARS) : `0x${hexOf(bytes, 0, bytes.length)}`;
  const isCut = isText ? start.length > PREVIEW_CHARS : bytes.length > MAX_VALUE_BYTES;
  return isCut ? `${preview} (${formatSize(bytes.length)})` : preview;
}

function* contentChanges(base: Buffer, other: Buffer, budget: DiffBudget): Generator<ContentChange> {
  const baseText = textOf(base);
  const otherText = textOf(other);
  if (baseText === undefined || otherText === undefined) return yield* byteChanges(base, other, budget);
  let hasJsonChange = false;
  for (const { path, ...values } of jsonDifferences(baseText, otherText, budget)) {
    hasJsonChange = true;
    yield* valueChanges({ kind: 'json', path }, values.base, values.other, budget);
  }
  // Equal JSON values can still differ in white space or in the order of their members.
  if (!hasJsonChange) yield* lineChanges(baseText, otherText, budget);
}

function textOf(bytes: Buffer): string | undefined {
  const text = isUtf8(bytes) ? bytes.toString() : undefined;
  return text === undefined || BINARY.test(text) ? undefined : text;
}

function* lineChanges(base: string, other: string, budget: DiffBudget): Generator<ContentChange> {
  const baseLines = base.split('\n', MAX_LINES);
  const otherLines = other.split('\n', MAX_LINES);
  const lineCount = Math.max(baseLines.length, otherLines.length);
  if (lineCount === 1 || lineCount === MAX_LINES) return yield* valueChanges({ kind: 'text' }, base, other, budget);
  for (const { baseFrom, baseTo, otherFrom, otherTo } of alignSequences(baseLines, otherLines, budget))
    for (let step = 0; step < Math.max(baseTo - baseFrom, otherTo - otherFrom); step += 1) {
      const removed = baseFrom + step < baseTo ? baseLines[baseFrom + step]! : null;
      const added = otherFrom + step < otherTo ? otherLines[otherFrom + step]! : null;
      const line = Math.min(baseFrom + step, baseTo) + 1;
      if (removed !== added) yield* valueChanges({ kind: 'text', line }, removed, added, budget);
    }
}

function* valueChanges(
  location: Location,
  base: string | null,
  other: string | null,
  budget: DiffBudget,
): Generator<ContentChange> {
  if (base === null || other === null || Math.max(base.length, other.length) <= MAX_WHOLE_CHARS)
    return yield { ...location, base: base && cut(base), other: other && cut(other) };
  for (const found of alignUnits(base, other, budget)) {
    const { baseFrom, baseTo, otherFrom, otherTo } = widenToWords(found, base);
    yield {
      ...location,
      offset: baseFrom,
      base: cut(base.slice(baseFrom, baseTo)),
      other: cut(other.slice(otherFrom, otherTo)),
      baseLength: baseTo - baseFrom,
      otherLength: otherTo - otherFrom,
      before: base.slice(Math.max(0, baseFrom - CONTEXT_CHARS), baseFrom).toWellFormed(),
      after: base.slice(baseTo, baseTo + CONTEXT_CHARS).toWellFormed(),
    };
  }
}

/** A hunk that ends inside a number or a surrogate pair would show neither value. Hunks are 8 units apart. */
function widenToWords({ baseFrom, baseTo, otherFrom, otherTo }: Hunk, base: string): Hunk {
  const left = /[\w\ud800-\udbff]*$/.exec(base.slice(Math.max(0, baseFrom - 7), baseFrom))![0].length;
  const right = /^[\w\udc00-\udfff]*/.exec(base.slice(baseTo, baseTo + 7))![0].length;
  return { baseFrom: baseFrom - left, baseTo: baseTo + right, otherFrom: otherFrom - left, otherTo: otherTo + right };
}

function* byteChanges(base: Buffer, other: Buffer, budget: DiffBudget): Generator<ContentChange> {
  for (const { baseFrom, baseTo, otherFrom, otherTo } of alignUnits(base, other, budget))
    yield {
      kind: 'bytes',
      offset: baseFrom,
      base: hexOf(base, baseFrom, baseTo),
      other: hexOf(other, otherFrom, otherTo),
      baseLength: baseTo - baseFrom,
      otherLength: otherTo - otherFrom,
      before: base.toString('hex', Math.max(0, baseFrom - CONTEXT_BYTES), baseFrom),
      after: base.toString('hex', baseTo, baseTo + CONTEXT_BYTES),
    };
}

function hexOf(bytes: Buffer, from: number, to: number): string {
  return bytes.toString('hex', from, Math.min(to, from + MAX_VALUE_BYTES)) + (to - from > MAX_VALUE_BYTES ? '…' : '');
}

function cut(text: string, maxChars = MAX_VALUE_CHARS): string {
  return text.length > maxChars ? `${text.slice(0, maxChars).toWellFormed()}…` : text;
}
