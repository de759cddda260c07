// Tells a sequencer's reply from a proxy's. Only a sequencer's own JSON is trusted: receipts, blocks, its status, or
// its error envelope. An answer from a proxy, load balancer or login page is reported with its status and the start of
// its text, and never counts as a sequencer's decision.

/** Names are in lower case. */
type AnswerHeaders = { 'content-type'?: string; location?: string } & Record<string, string | string[] | undefined>;

/** `timedOut`: a limit has ended the call. `untrusted`: no trusted authority has signed the server's certificate. */
export type HttpAnswer =
  | { outcome: 'answered'; status: number; headers: AnswerHeaders; body: Buffer }
  | { outcome: 'not-sent'; why: string; timedOut?: true; untrusted?: true }
  | { outcome: 'unknown'; why: string; timedOut?: true };

export type Answered = Extract<HttpAnswer, { outcome: 'answered' }>;

/** The error in a sequencer's JSON envelope. */
export interface SequencerError {
  code: string;
  message: string;
  why: string;
  /** More facts, such as `line` and `head`. */
  facts: Record<string, unknown>;
}

export function parseObject(body: Buffer | string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(body.toString());
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}

/** A sequencer's envelope always has these fields. The JSON errors of gateways have others. */
export function sequencerErrorOf(value: Record<string, unknown> | undefined): SequencerError | undefined {
  const error = value?.['error'];
  if (typeof error !== 'object' || error === null) return undefined;
  const { code, message, why, retryable } = error as Record<string, unknown>;
  return typeof code === 'string' &&
    /^[A-Z][A-Z0-9_]*$/.test(code) &&
    typeof message === 'string' &&
    typeof why === 'string' &&
    typeof retryable === 'boolean'
    ? { code, message: message.slice(0, 500), why: why.slice(0, 500), facts: error as Record<string, unknown> }
    : undefined;
}

/** The item's first attempt is older than the de-duplication window, so no further retry can learn its outcome. */
export function isBeyondWindow(error: SequencerError | undefined): boolean {
  return error?.code === 'OUTCOME_UNKNOWN' && typeof error.facts['dedupWindowMs'] === 'number';
}

/**
 * True when a proxy's answer proves that the request did not reach a sequencer. A proxy refuses with 3xx and 4xx before
 * it passes a request on. With any other status it may have passed it on first.
 */
export function refusedOnTheWay({ status }: Pick<Answered, 'status'>): boolean {
  return status >= 300 && status < 500;
}

/**
 * Describes an answer that is not a sequencer's: `a proxy or another server answered 502, text/html: "Bad Gateway"`.
 */
export function describeForeignAnswer({
  status,
  headers,
  body,
}: Pick<Answered, 'status' | 'headers' | 'body'>): string {
  const type = headers['content-type']?.split(';', 1)[0]?.trim() ?? '';
  const words = excerptOf(body);
  return (
    `a proxy or another server answered ${status}` +
    (type === '' ? '' : `, ${type.slice(0, 60)}`) +
    (words === '' ? ', without any text' : `: "${words}"`) +
    (headers.location === undefined ? '' : `; Location: ${headers.location.slice(0, 200)}`)
  );
}

const MAX_EXCERPT_LENGTH = 80;

/** What a person would read first: the text of a page without its tags. */
function excerptOf(body: Buffer): string {
  const text = body
    .toString('utf8', 0, 4096)
    .replace(/<(script|style|head)\b[\s\S]*?<\/\1>/gi, ' ')
    .replace(/<[^>]*>/g, ' ')
    .replace(/[\s\p{C}]+/gu, ' ')
    .trim();
  return text.length > MAX_EXCERPT_LENGTH ? `${text.slice(0, MAX_EXCERPT_LENGTH)}…` : text;
}
