// The watch as lines that are only appended, for screen readers and for terminals without cursor movement.
import { stepTexts } from '../core/errors/step-lines.js';
import { isWorse } from '../core/errors/verdicts.js';
import type { Reading } from './model/reading.js';
import { leaderText, marginText, summaryLines } from './model/summary.js';
import { eachReading, type Pace, type Source } from './sources/source.js';
import { clean, clockOf } from './text.js';

interface LineOptions extends Pace {
  bell: boolean;
  write(text: string): Promise<void>;
}

export async function watchLines(sources: readonly Source[], options: LineOptions): Promise<void> {
  const follow = (source: Source): Promise<void> => {
    const label = sources.length > 1 ? `[${source.scope || 'default'}] ` : '';
    let before: Reading | undefined;
    return eachReading(source, options, async (reading) => {
      const lines = changedLines(before, reading).map((line) => `${clean(label + line)}\n`);
      const bell = options.bell && before && isWorse(reading, before) ? '\u0007' : '';
      before = reading;
      if (lines.length > 0) await options.write(bell + lines.join(''));
    });
  };
  await Promise.all(sources.map(follow));
}

function changedLines(before: Reading | undefined, reading: Reading): string[] {
  const printed = before?.lane?.events[0]?.seq ?? 0;
  const events = (reading.lane?.events ?? []).filter(({ seq }) => seq > printed).reverse();
  // The verdict of the default lane alone could contradict that of the report.
  const lines = events
    .filter(({ kind }) => kind !== 'verdict' || !reading.others)
    .map(({ wall, text }) => `${clockOf(wall)} ${text}`);
  if (before && signatureOf(before) === signatureOf(reading)) return lines;
  return [...lines, `${clockOf(reading.wall)} ${verdictLine(reading)}`];
}

function signatureOf(reading: Reading): string {
  const { verdict, reasonCode, margin, fleet } = reading;
  return JSON.stringify([verdict, reasonCode, fleet ? [fleet.whole.counts, leaderText(reading)] : margin]);
}

function verdictLine(reading: Reading): string {
  const { verdict, reason, next, aim, cluster, fleet } = reading;
  if (fleet) return summaryLines(reading).join('; ');
  const margin = cluster.margin < 0 ? marginText(reading) : `${cluster.margin} of the nodes can fail`;
  return `${verdict}: ${reason}; ${margin}; next: ${stepTexts(next, aim)[0] ?? 'nothing to do'}`;
}
