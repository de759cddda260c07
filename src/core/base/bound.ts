// Reads the value of `--keep`, from a flag or from a sequencer's summary.
import { tryParseDuration } from '../text/time-text.js';
import type { Bound } from '../ports/trimmed.js';
import { tryParseSize } from '../text/units.js';

/** `30d`, `10GiB` or `100000`: an age, a size or a number of blocks. Invalid text yields undefined. */
export function tryParseBound(text: string): Bound | undefined {
  const unit = /^\d+$/.test(text) ? 'blocks' : /[bi]$/i.test(text) ? 'bytes' : 'ms';
  const amount = { blocks: Number, bytes: tryParseSize, ms: tryParseDuration }[unit](text);
  return amount !== undefined && Number.isSafeInteger(amount) ? { unit, amount, text } : undefined;
}
