// A sequencer's cordon, as heartbeats, nodes and stores hold it (docs/PROTOCOL.md section 5). Pure.
import { parseObject } from '../../net/http-answer.js';

/** A cordoned sequencer leads a lane only when no other sequencer can. */
export interface Cordon {
  /** user@host */
  by: string;
  reason: string;
  /** By the operator's clock. */
  atMs: number;
}

/** Every heartbeat repeats the texts. The audit record has them in full. */
const MAX_TEXT_LENGTH = 200;

export function writeCordon({ by, reason, atMs }: Cordon): string {
  return JSON.stringify({ by: by.slice(0, MAX_TEXT_LENGTH), reason: reason.slice(0, MAX_TEXT_LENGTH), atMs });
}

export function readCordon(text: string): Cordon | undefined {
  if (text === '') return undefined;
  const { by, reason, atMs } = parseObject(text) ?? {};
  const isValid = typeof by === 'string' && typeof reason === 'string' && typeof atMs === 'number';
  return isValid ? { by, reason, atMs } : undefined;
}

/** Such as `seq-a is cordoned by root@vm (kernel update)`. */
export function describeCordon(id: string, { by, reason }: Cordon): string {
  return `${id} is cordoned by ${by}${reason && ` (${reason})`}`;
}

/** An operator's latest decision about one sequencer. Wherever two marks meet, the higher version wins. */
export interface CordonMark {
  version: number;
  /** Undefined after `--undo`. */
  cordon: Cordon | undefined;
}

export function writeCordonMark({ version, cordon }: CordonMark): string {
  return `${version} ${cordon ? writeCordon(cordon) : ''}`;
}

/** Version 0 if no text is a mark. */
export function newestCordonMark(texts: readonly string[]): CordonMark {
  let newest: CordonMark = { version: 0, cordon: undefined };
  for (const text of texts.toSorted()) {
    const [, version, cordon = ''] = /^(\d{1,15}) (.*)$/s.exec(text) ?? [];
    if (Number(version) > newest.version) newest = { version: Number(version), cordon: readCordon(cordon) };
  }
  return newest;
}
