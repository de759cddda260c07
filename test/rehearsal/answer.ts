// What `seq` printed, as a reader takes it: in plain text, or in the JSON envelope.
import type { Ended } from './stage.js';

export interface Step {
  label: 'next' | 'advice';
  text: string;
}

export interface Answer extends Ended {
  /** The code of the error, or of the verdict. */
  code: string | undefined;
  /** The sentence that goes with it. */
  says: string;
  changed: 'nothing' | 'some' | 'unknown' | undefined;
  /** In the order in which they are printed. */
  steps: Step[];
  /** Of the envelope. */
  data: Record<string, unknown> | undefined;
}

interface Listed {
  next?: string[];
  advice?: string[];
}

interface Envelope {
  data: (Listed & { reasonCode?: string; reason?: string }) | null;
  error: (Listed & { code: string; message: string; changed: Answer['changed'] }) | null;
}

export function answerOf(ended: Ended): Answer {
  const document = /^\{\n[\s\S]*^\}$/m.exec(ended.text)?.[0];
  return { ...ended, ...(document === undefined ? ofText(ended.text) : ofEnvelope(JSON.parse(document) as Envelope)) };
}

function ofEnvelope({ data, error }: Envelope): Omit<Answer, keyof Ended> {
  const listed = error ?? data ?? {};
  return {
    code: error?.code ?? data?.reasonCode,
    says: error?.message ?? data?.reason ?? '',
    changed: error?.changed,
    steps: (['next', 'advice'] as const).flatMap((label) => (listed[label] ?? []).map((text) => ({ label, text }))),
    data: (data ?? undefined) as Answer['data'],
  };
}

function ofText(text: string): Omit<Answer, keyof Ended> {
  const [, code, says = ''] = /^([A-Z_]{4,}): (.*)/m.exec(text) ?? /^verdict\t\w+\t(\w+)\t(.*)/m.exec(text) ?? [];
  const steps: Step[] = [];
  for (const line of text.split('\n')) {
    // An error names a label only at the first of several steps.
    const [, label = steps.at(-1)?.label, step] = /^(?: *(next|advice):?\s+| {11})(\S.*)/.exec(line) ?? [];
    if (label !== undefined && step !== undefined) steps.push({ label: label as Step['label'], text: step });
  }
  const changed = /^ {2}changed: (nothing|some|unknown)/m.exec(text)?.[1] as Answer['changed'];
  return { code, says, changed, steps, data: undefined };
}

/** The words of a printed line, as a shell splits them. */
export function wordsOf(line: string): string[] {
  return (line.match(/(?:'[^']*'|\\'|[^\s'])+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|\\(')/g, (_, quoted?: string, quote?: string) => quoted ?? quote!),
  );
}
