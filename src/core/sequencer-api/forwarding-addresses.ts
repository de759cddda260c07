// Keeps the addresses at which a caller continues when a drained process says that its lane has moved (docs/LANES.md).
// Such an address is checked like one that was given: by the cluster and lane of its status, or by the links of its
// blocks.
import type { SequencerError } from '../net/http-answer.js';
import { targetOf } from '../net/http-call.js';
import type { StatusAnswer } from './sequencer-client.js';
import { isLoopback } from '../net/loopback.js';

const MOST_KEPT = 4;

export class ForwardingAddresses {
  #kept: { url: string; skipped: boolean }[] = [];

  noteMove(from: string, error: SequencerError): void {
    const url = movedTo(from, error);
    if (url === null) return;
    this.#kept = [{ url, skipped: false }, ...this.#kept.filter((one) => one.url !== url)].slice(0, MOST_KEPT);
  }

  besides(given: readonly string[]): string[] {
    return [...new Set([...given, ...this.#kept.flatMap(({ url, skipped }) => (skipped ? [] : url))])];
  }

  /** Behind a proxy a named address may be out of reach. While others answer, it must not delay every search. */
  skipSilent(answers: readonly StatusAnswer[]): void {
    const somebody = answers.some(({ answered }) => answered);
    for (const one of this.#kept)
      one.skipped = somebody && (one.skipped || answers.some(({ url, answered }) => url === one.url && !answered));
  }
}

/** The address in a LANE_MOVED of the sequencer at `from`. A `Location` alone may come from a proxy. */
export function movedTo(from: string, { code, facts: { url } }: SequencerError): string | null {
  if (code !== 'LANE_MOVED' || typeof url !== 'string') return null;
  return typeof targetOf(url, '') === 'string' || isLessPrivate(from, url) ? null : url;
}

/** Whether a token sent to this URL is safe from eavesdropping. Loopback may be the near end of a tunnel. */
function isPrivate(url: string): boolean {
  if (!URL.canParse(url)) return false;
  const { protocol, hostname } = new URL(url);
  return protocol === 'https:' || isLoopback(hostname.replace(/[[\]]/g, ''));
}

/** A token that is safe on its way to `from` could be read on its way to `to`. */
export function isLessPrivate(from: string, to: string): boolean {
  const isSecure = (url: string): boolean => URL.canParse(url) && new URL(url).protocol === 'https:';
  return (isSecure(from) && !isSecure(to)) || (isPrivate(from) && !isPrivate(to));
}
