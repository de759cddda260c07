// The terms below the nodes' retained range, as the sequencers' stores show them. Every sequencer is asked, and
// the answer that covers the most blocks counts. The others may know a leader that it does not.
import { parseObject } from '../../base/http-answer.js';
import { httpCall } from '../../base/http-call.js';
import type { StoredTerm } from '../../base/ports.js';
import type { SequencerAccess } from '../../nodes/sequencer-client.js';
import type { Height } from '../../protocol/types.js';

const LIMITS = { limitMs: 2000, connectMs: 2000, sliding: true, maxReplyBytes: 1024 * 1024 };
const NUMBERS = ['epoch', 'heightFrom', 'heightTo', 'firstAt', 'lastAt'] as const;

export interface Wanted {
  below: Height;
  limit: number;
  access: SequencerAccess;
  signal?: AbortSignal | undefined;
}

/** Newest first. Null: no sequencer has answered. */
export async function olderTerms(urls: readonly string[], wanted: Wanted): Promise<StoredTerm[] | null> {
  const answers = (await Promise.all(urls.map((url) => termsAt(url, wanted)))).filter((terms) => terms !== null);
  const blocksOf = (terms: StoredTerm[]): number =>
    terms.reduce((sum, one) => sum + one.heightTo - one.heightFrom + 1, 0);
  const [best] = answers.sort((a, b) => b.length - a.length || blocksOf(b) - blocksOf(a));
  const named = answers.flat().filter(({ leader }) => leader !== '');
  const leaderOf = ({ epoch, heightFrom, heightTo }: StoredTerm): string | undefined =>
    named.find((one) => one.epoch === epoch && one.heightFrom <= heightTo && one.heightTo >= heightFrom)?.leader;
  return best?.map((term) => ({ ...term, leader: leaderOf(term) ?? '' })) ?? null;
}

/** A sequencer gives a page at a time. */
async function termsAt(url: string, { below, limit, access, signal }: Wanted): Promise<StoredTerm[] | null> {
  const terms: StoredTerm[] = [];
  while (terms.length < limit && below > 1) {
    const path = `/v1/terms?below=${below}&limit=${Math.min(1000, limit - terms.length)}`;
    const answer = await httpCall({ url, path, ...access, ...LIMITS, ...(signal && { signal }) });
    const page = answer.outcome === 'answered' && answer.status === 200 && parseObject(answer.body)?.['terms'];
    if (!Array.isArray(page) || !page.every(isTerm)) return terms.length === 0 ? null : terms;
    if (!(page.at(-1) && page.at(-1)!.heightFrom < below)) break;
    terms.push(...page);
    below = page.at(-1)!.heightFrom;
  }
  return terms;
}

function isTerm(value: unknown): value is StoredTerm {
  const term = value as Partial<StoredTerm> | null;
  return typeof term?.leader === 'string' && NUMBERS.every((name) => Number.isSafeInteger(term[name]));
}
