// The lines of a comparison before and after they are fitted to a width. Payloads are other people's text, so this is
// also where every control character and invisible character becomes an escape.
import wrapAnsi from 'wrap-ansi';
import { printable } from '../text/printable.js';

export interface ComparisonLine {
  text: string;
  /** `dim` marks a line that stands for entries which were left out. */
  tone: 'plain' | 'heading' | 'dim' | 'removed' | 'added' | 'warning';
}

/** Continuation lines are indented by the width of `prefix`, so a payload cannot pass for a line of its own. */
export interface Row extends ComparisonLine {
  prefix: string;
}

export const BLANK = row('plain', '');

/** Two values that differ only in one of these would look equal. */
const INVISIBLE = /[\p{Cf}[\p{Zs}--[ ]]]/gv;

export function row(tone: Row['tone'], text: string, prefix = ''): Row {
  return { tone, text, prefix };
}

export function wrapRow({ tone, text, prefix }: Row, width: number): ComparisonLine[] {
  const visible = printable(text).replace(INVISIBLE, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`);
  const isPayload = tone === 'removed' || tone === 'added';
  const indent = ' '.repeat(prefix.length + (prefix === '  ' ? 2 : 0));
  const columns = Math.max(1, width - indent.length);
  return wrapAnsi(visible, columns, { hard: true, trim: !isPayload })
    .split('\n')
    .map((line, at) => ({ tone, text: (at === 0 ? prefix : indent) + line }));
}
