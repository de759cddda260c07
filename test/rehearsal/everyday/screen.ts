// What a person sees of a command on a terminal of 80 columns and 24 rows.
import type { StepLine } from '../../../src/core/base/step-lines.js';
import type { Site } from '../site.js';

const SIZE = { columns: 80, rows: 24 };

export interface Screen {
  text: string;
  /** Undefined if it has scrolled away, or if the command has failed. */
  verdict: string | undefined;
  /** The steps below each finding or notice that has some, from the top. */
  remedies: StepLine[][];
}

export async function readScreen(site: Site, words: readonly string[]): Promise<Screen> {
  Object.assign(process.stdout, { isTTY: true, ...SIZE });
  const { text } = await site.ask([...words, '--no-color']).finally(() => (process.stdout.isTTY = false));
  const lines = text.trimEnd().split('\n');
  const rowsOf = (line: string): number => Math.max(1, Math.ceil(line.length / SIZE.columns));
  // The prompt takes the last row.
  while (lines.reduce((rows, line) => rows + rowsOf(line), 0) >= SIZE.rows) lines.shift();
  return { text: lines.join('\n'), verdict: /^(OK|WARN|CRIT|UNKNOWN) /.exec(lines[0]!)?.[1], remedies: stepsIn(lines) };
}

function stepsIn(lines: readonly string[]): StepLine[][] {
  const remedies: StepLine[][] = [[]];
  let step: StepLine | undefined;
  for (const line of lines) {
    const [, label, text = ''] = /^ *(next|advice):(.*)/.exec(line) ?? [];
    if (label !== undefined) remedies.at(-1)!.push((step = { label: label as StepLine['label'], text: text.trim() }));
    else if (/^ *\(-o wide/.test(line)) step = undefined;
    // A command that does not fit beside its label or its sentence has a line of its own.
    else if (step !== undefined && (line.startsWith(' ') || /(^|:)$/.test(step.text)))
      step.text = `${step.text} ${line.trim()}`.trim();
    else {
      step = undefined;
      remedies.push([]);
    }
  }
  return remedies.filter((steps) => steps.length > 0);
}
