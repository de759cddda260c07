// What a person sees of a command on a terminal of 80 columns and 24 rows.
import type { StepLine } from '../../../src/core/errors/step-lines.js';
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

/** Each match is one cause. A story has at most one full disk and one full backup target. */
const CAUSES: Record<string, RegExp> = {
  'a full disk': /\(MISCONF/g,
  'a full backup target': /ENOSPC/g,
  'a lost node': /\b(r\d)(?: and r\d)? (?:(?:is|are) unreachable|did not return|.? ?connection failed)/g,
  'a replacement': /server of (r\d) is retired/g,
  'a cordon': /\b(\w) is down\b/g,
};
/** In a fleet, these may differ from lane to lane. */
const CAUSES_OF_LANE: Record<string, RegExp> = {
  'a hold': /seq hold|hold: |failover is paused for another \d+ s \(by/g,
  'an absence':
    /\b([a-e]) (?:was last seen|was shut down|is offline|has sent no heartbeat|runs with --group)|(?<=has lost )([a-e]) /g,
  "a child's failure":
    /child process of ([a-e])(?: and \w)? (?:failed|is unavailable)|of ([a-e]): |\b([a-e])(?: is not ready|: its child process)/g,
};

export function findRepeatedCause({ text }: Screen): string | undefined {
  // The line `recent` is about an earlier outage, which a present fault may have caused too.
  const words = text.replace(/^recent:.*(\n +.*)*/m, '').replace(/\s+/g, ' ');
  const causes = Object.entries({ ...CAUSES, ...(/\bl\d\b|\d lanes/.test(words) ? {} : CAUSES_OF_LANE) });
  return causes.find(([, pattern]) => {
    const subjects = [...words.matchAll(pattern)].map(([, ...groups]) => groups.join(''));
    return new Set(subjects).size < subjects.length;
  })?.[0];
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
