// The terms below the nodes' retained range, as the sequencers' stores show them. Every sequencer is asked, and
// the answer that covers the most blocks counts. The others may know a leader that it does not.
import { callRoute } from '../../sequencer-api/call-route.js';
import type { StoredTerm } from '../../ports/ports.js';
import type { SequencerAccess } from '../../sequencer-api/sequencer-client.js';
import type { Height } from '../../protocol/types.js';

const TIMEOUT_MS = 2000;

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
    const query = { below, limit: Math.min(1000, limit - terms.length) };
    const reply = await callRoute('listTerms', { url, query, ...access, timeoutMs: TIMEOUT_MS, sliding: true, signal });
    if (reply.outcome !== 'accepted') return terms.length === 0 ? null : terms;
    const page = reply.value;
    if (!(page.at(-1) && page.at(-1)!.heightFrom < below)) break;
    terms.push(...page);
    below = page.at(-1)!.heightFrom;
  }
  return terms;
}
