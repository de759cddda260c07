// What `seq` printed, as a reader takes it: in plain text, or in the JSON envelope.
import type { Ended } from './stage.js';

export interface Answer extends Ended {
  /** The code of the error, or of the verdict. */
  code: string | undefined;
  /** The sentence that goes with it. */
  says: string;
  changed: 'nothing' | 'some' | 'unknown' | undefined;
  /** Of the envelope. */
  data: Record<string, unknown> | undefined;
}

interface Envelope {
  data: { reasonCode?: string; reason?: string } | null;
  error: { code: string; message: string; changed: Answer['changed'] } | null;
}

export function answerOf(ended: Ended): Answer {
  const document = /^\{\n[\s\S]*^\}$/m.exec(ended.text)?.[0];
  return { ...ended, ...(document === undefined ? ofText(ended.text) : ofEnvelope(JSON.parse(document) as Envelope)) };
}

function ofEnvelope({ data, error }: Envelope): Omit<Answer, keyof Ended> {
  return {
    code: error?.code ?? data?.reasonCode,
    says: error?.message ?? data?.reason ?? '',
    changed: error?.changed,
    data: (data ?? undefined) as Answer['data'],
  };
}

function ofText(text: string): Omit<Answer, keyof Ended> {
  const [, code, says = ''] = /^([A-Z_]{4,}): (.*)/m.exec(text) ?? /^verdict\t\w+\t(\w+)\t(.*)/m.exec(text) ?? [];
  const changed = /^ {2}changed: (nothing|some|unknown)/m.exec(text)?.[1] as Answer['changed'];
  return { code, says, changed, data: undefined };
}

/** The words of a printed line, as a shell splits them. */
export function wordsOf(line: string): string[] {
  return (line.match(/(?:'[^']*'|\\'|[^\s'])+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|\\(')/g, (_, quoted?: string, quote?: string) => quoted ?? quote!),
  );
}
