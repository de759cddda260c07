// Decides whether a run of `seq submit` would commit lines of an earlier run a second time, and how the two inputs are
// related. The relation decides what the refusal says, and whether --resume can continue.
import { keyPrefixOf, type SourceIdentity } from '../../core/submit/source.js';
import type { ResumeState } from '../../core/submit/state-files.js';
import type { JobInput } from './job-input.js';
import { findCommonStarts, findCorrected, findEdited, findPrefixes, hasLastLineGrown } from './repeated-lines.js';

/** An input, as one set of flags reads it. */
export interface Reading {
  source: SourceIdentity;
  bytes: JobInput;
  text: boolean;
  binary: boolean;
  keyPrefix: string | undefined;
  signal: AbortSignal;
}

export interface Repeat {
  earlier: ResumeState;
  /**
   * `prefix`: the input begins with all that the run committed. `other-reading`: it does so if --text is toggled.
   * `grown-line`: it does, but the last of those lines is longer now. `corrected`: lines that the application refused
   * have changed. `common-start`: the inputs begin alike, and differ later. `edited`: they differ early, but share
   * most of their first lines.
   */
  relation: 'prefix' | 'other-reading' | 'grown-line' | 'corrected' | 'common-start' | 'edited';
  /** How many items of the input are known to be committed. */
  items: number;
}

export interface RepeatSearch {
  states: readonly ResumeState[];
  /** The result of `findBegun` for `reading`. */
  begun: readonly ResumeState[];
  reading: Reading;
  /** The input with --text toggled. */
  otherBytes: JobInput;
  /** Whether this run has the keys of that one, and the sequencer remembers them. */
  isProtected: (state: ResumeState) => boolean;
}

/** The closest earlier run whose lines the keys of this run do not protect. */
export async function findRepeat(search: RepeatSearch): Promise<Repeat | undefined> {
  const { states, begun, reading, otherBytes, isProtected } = search;
  const { source, bytes, text, binary } = reading;
  const others = states.filter((one) => !begun.includes(one));
  const reread = binary ? [] : await findBegun(others, { ...reading, bytes: otherBytes, text: !text });
  const underOwnPath = others.filter(({ path }) => path === source.path);
  const corrected = await findCorrected(underOwnPath, bytes.preview);
  const commonStarts = await findCommonStarts(others, bytes.preview, binary);
  const edited = await findEdited(others, bytes.preview, { path: source.path, binary });
  const repeats = [
    ...begun.map((earlier): Repeat => ({ earlier, relation: 'prefix', items: earlier.items })),
    ...reread.map((earlier): Repeat => ({ earlier, relation: 'other-reading', items: earlier.items })),
    ...corrected.map((earlier): Repeat => ({ earlier, relation: 'corrected', items: earlier.items })),
    ...[...commonStarts].map(([earlier, items]): Repeat => ({ earlier, relation: 'common-start', items })),
    ...[...edited].map(([earlier, items]): Repeat => ({ earlier, relation: 'edited', items })),
  ];
  const safe = repeats.filter(({ earlier }) => isProtected(earlier));
  const repeat = repeats.find(({ items }) => !safe.some(({ earlier }) => earlier.items >= items));
  if (repeat?.relation !== 'prefix' && repeat?.relation !== 'other-reading') return repeat;
  const { preview } = repeat.relation === 'prefix' ? bytes : otherBytes;
  const hasGrown = await hasLastLineGrown(repeat.earlier, preview);
  return hasGrown ? { ...repeat, relation: 'grown-line', items: repeat.items - 1 } : repeat;
}

/** The runs that have or may have committed the beginning of the input, the furthest first. */
export async function findBegun(states: readonly ResumeState[], reading: Reading): Promise<ResumeState[]> {
  const { source, bytes } = reading;
  const hasSent = ({ items, unconfirmed }: ResumeState): boolean => items > 0 || unconfirmed.length > 0;
  const isNamed = reading.keyPrefix !== undefined;
  // The key prefix is all that identifies a pipe.
  if (isNamed && source.size === null) return states.filter(hasSent).sort((a, b) => b.items - a.items);
  // Different files often have the same header line.
  const candidates = states.filter(({ items, path }) => items > 1 || isNamed || (path !== '' && path === source.path));
  const begun = await findPrefixes(candidates, bytes.preview);
  for (const state of states) {
    const { items, path, size, keyPrefix } = state;
    if (items > 0 || !hasSent(state) || path !== source.path || !size || size > (source.size ?? 0)) continue;
    // Without a receipt, only the keys say what the input was.
    if (isNamed || keyPrefix === (await ownPrefix({ ...source, size }, reading))) begun.push(state);
  }
  return begun;
}

/** Other items are made of the same file with --text: they have keys of their own. */
export async function ownPrefix(
  source: SourceIdentity,
  { text, signal }: Pick<Reading, 'text' | 'signal'>,
): Promise<string> {
  const prefix = await keyPrefixOf(source, signal);
  return text ? `t-${prefix}` : prefix;
}
