// Declares what the shell offers for the value of a flag or an argument. Most flags need no declaration, because their
// choices or their placeholder already say what they take.

/** Names that are looked up when Tab is pressed. `processes` and `lab nodes` are those of the lab. */
export type NameKind = 'contexts' | 'nodes' | 'sequencers' | 'lanes' | 'groups' | 'codes' | 'processes' | 'lab nodes';

export type PathKind = 'files' | 'directories';

/** `then`: the names that continue the word, as in `follower=seq-a`. */
export type Completion = NameKind | PathKind | { word: string; then?: NameKind };

/** The parts of an oclif flag or argument that completion reads. */
export interface Completable {
  completes?: readonly Completion[];
  options?: readonly string[];
  helpValue?: string | string[];
}

const BY_PLACEHOLDER = new Map<string, Completion>([
  ['FILE', 'files'],
  ['DIR', 'directories'],
  ['TARGET', 'directories'],
  ['LANE', 'lanes'],
  ['PATTERN', 'lanes'],
  ['GROUP', 'groups'],
]);

/** Adds the declaration to an oclif flag or argument: `completes(['nodes'], Flags.string({ … }))`. */
export function completes<Input extends object>(completions: readonly Completion[], input: Input): Input {
  return { ...input, completes: completions };
}

export function completionsOf({ completes: declared, options, helpValue = '' }: Completable): readonly Completion[] {
  if (declared) return declared;
  if (options) return options.map((word) => ({ word }));
  // In a placeholder such as HEIGHT|floor|head, the lower-case alternatives stand for themselves.
  const alternatives = String(helpValue).replace(/\[,.*/, '').split('|');
  return alternatives.flatMap((word) => BY_PLACEHOLDER.get(word) ?? (/^[a-z]+$/.test(word) ? { word } : []));
}

/** Whether the value may be several names with commas between them. */
export function takesList({ helpValue = '' }: Completable): boolean {
  return helpValue.includes(',');
}
